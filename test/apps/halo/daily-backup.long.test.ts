/** `halo backup --keep` beside a real `halo up`, and what the overview makes of it. */
import {
  cpSync,
  mkdirSync,
  readdirSync,
  renameSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import t, { type Test } from 'tap';
import { WITHIN_MS } from '../../fixtures/gateway/site.js';
import { matches } from '../../fixtures/match.js';
import { mustRunSync, start, succeeds } from '../../fixtures/programs/child.js';
import { eventually } from '../../fixtures/programs/halo-server.js';
import { NewSetup, programPath } from '../../fixtures/programs/new-setup.js';

const STATUS = 'halos/data/daily-backup/status.json';
const DAILY = ['backup', 'backups', '--keep', '2'];
const skip = !succeeds('unshare', ['-Urm', 'true']) && 'this user has no namespaces';

const setup = await NewSetup.init(t, ['anthropic']);
await setup.up();
const at = (...path: string[]) => join(setup.home, ...path);
const listed = () => readdirSync(at('backups')).sort();
const daily = () => setup.run('halo', ...DAILY);

async function expectProblem(t: Test, code?: string, detail = /./): Promise<void> {
  let found: any[] = [];
  const isReported = async () => {
    const { problems } = await setup.admin('GET', '/overview');
    found = problems.filter((one: any) => one.code.startsWith('backup_'));
    const codes = found.filter((one) => detail.test(one.detail)).map((one) => one.code);
    return isDeepStrictEqual(codes, code ? [code] : []);
  };
  await eventually(isReported, WITHIN_MS, code ?? 'no problem');
  t.equal(found.length, code ? 1 : 0);
}

t.test('daily backups keep the newest, and delete nothing else', async (t) => {
  await expectProblem(t);
  await daily();
  const [first = ''] = listed();
  renameSync(at('backups', first), at('backups', `${first}-kept`));
  await setup.must('halo', 'backup', 'backups/halos-2020-01-01');
  cpSync(at('halos'), at('twin'), { recursive: true, filter: (path) => !path.endsWith('.sock') });
  await setup.must('halo', ...DAILY, 'twin');
  const others = listed();
  const outputs = [await daily(), await daily(), await daily()].map(({ out }) => out);
  const [oldest, ...newer] = outputs.map((out) => /backups\/(\S+),/.exec(out)![1]!);
  t.strictSame(listed(), [...others, ...newer].sort());
  t.match(outputs[2], new RegExp(`^Deleted .*${oldest}.\nLeft alone: 1 from another`, 'm'));
  matches(t, await setup.must('halo', 'restore', '--dry-run', `backups/${newer[1]}`), /is intact/);
  for (const name of others) rmSync(at('backups', name), { recursive: true });
});

t.test('a backup that does not verify deletes none, and raises a problem', async (t) => {
  const before = listed();
  const key = setup.read('halos/secrets/signing-key.pem');
  setup.edit('halos/secrets/signing-key.pem', () => 'damaged');
  matches(t, await daily(), { code: 1 });
  setup.edit('halos/secrets/signing-key.pem', () => key);
  t.strictSame(listed(), before);
  await expectProblem(t, 'backup_failed', /no PEM block.*The last complete backup is from 2/);
  const isExported = async () =>
    (await (await fetch(setup.ready.metricsUrl)).text()).includes('{code="backup_failed"');
  await eventually(isExported, WITHIN_MS, 'the metric');
  matches(t, await daily(), { code: 0 });
  await expectProblem(t);
});

t.test('incomplete backups replace only each other', async (t) => {
  const complete = listed();
  renameSync(at('halos/prices.yaml'), at('prices.yaml'));
  for (let day = 0; day < 3; day += 1) matches(t, await daily(), { code: 1 });
  renameSync(at('prices.yaml'), at('halos/prices.yaml'));
  matches(t, listed(), [...complete, /-incomplete$/, /-incomplete$/]);
  await expectProblem(t, 'backup_failed', /prices.yaml/);
  await daily();
  matches(t, listed(), [complete[1], /-incomplete$/, /-\w{8}$/]);
});

t.test('one daily backup runs at a time, and a killed one leaves nothing behind', async (t) => {
  // The backup waits at this pipe once it has copied everything.
  mustRunSync('mkfifo', [at('pipe')]);
  const options = { cwd: setup.home, env: { HALO_SIGNING_KEY_FILE: at('pipe') } };
  const child = start(t, process.execPath, [programPath('halo'), ...DAILY], options);
  await eventually(() => listed()[0]!.endsWith('.part'), WITHIN_MS, 'the draft');
  matches(t, await daily(), { code: 3, err: /another `halo backup --keep` of this setup/ });
  await child.stop('SIGKILL');
  matches(t, JSON.parse(setup.read(STATUS)), { unfinishedSinceMs: Number });
  matches(t, await daily(), { code: 0 });
  matches(t, listed(), [/^halos-/, /^halos-/]);
  await expectProblem(t);
});

t.test('a daily backup that would fit is not made if it leaves too little', { skip }, async (t) => {
  mkdirSync(at('small'));
  mkdirSync(at('halos/data/server/activity'), { recursive: true });
  writeFileSync(at('halos/data/server/activity/ab'), Buffer.alloc(9_500_000));
  const script = 'mount -t tmpfs -o size=10m none small && "$@" --keep 1; ls -A small; "$@"/once';
  const command = [process.execPath, programPath('halo'), 'backup', 'small'];
  matches(t, await setup.spawn('unshare', ['-Urm', 'sh', '-c', script, 'sh', ...command]), {
    err: /has 11 MB free, but a backup takes 10 MB and must leave 2 MB/,
    out: /^Backed up to .*once,/,
  });
  await expectProblem(t, 'backup_failed', /must leave/);
});

t.test('an overdue backup is a problem, also after a restart, until turned off', async (t) => {
  setup.edit(STATUS, () => JSON.stringify({ succeededAtMs: Date.now() - 30 * 3_600_000 }));
  await setup.stop();
  await setup.up();
  await expectProblem(t, 'backup_overdue');
  setup.edit(STATUS, () => '');
  await expectProblem(t, 'backup_failed', /status.json is damaged/);
  rmSync(at(STATUS));
  await expectProblem(t);
});

t.test('with the key, a setup that ran two days ago needs a daily backup', async (t) => {
  rmSync(at(STATUS), { force: true });
  const firstRun = new Date(Date.now() - 49 * 3_600_000);
  utimesSync(at('halos/secrets/gateway-token'), firstRun, firstRun);
  await setup.stop();
  await setup.up();
  await expectProblem(t);
  setup.edit('halos/server.env', (text) => text.replace('# HALO_EXPECT', 'HALO_EXPECT'));
  await setup.stop();
  await setup.up();
  await expectProblem(t, 'backup_missing');
  matches(t, await daily(), { code: 0 });
  await expectProblem(t);
});

t.test('unreadable data is not reported as missing', { skip }, async (t) => {
  await setup.stop();
  mustRunSync('chmod', ['0', at('halos/data')]);
  for (const args of [
    ['up', '--listen', '127.0.0.1:0'],
    ['backup', 'once'],
    ['restore', `backups/${listed().at(-1)}`],
    ['audit', 'export', '-', '--data-dir', 'halos/data/server'],
  ]) {
    // In a new user namespace, even root has no right to read it.
    const command = ['-U', process.execPath, programPath('halo'), ...args];
    const { code, err } = await setup.spawn('unshare', command);
    matches(t, { code, err }, { code: 1, err: /permission denied/ }, args[0]);
    t.notMatch(err, /new-storage|restore a backup/);
  }
  mustRunSync('chmod', ['700', at('halos/data')]);
});
