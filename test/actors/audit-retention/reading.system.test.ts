/** Searches and exports of a year whose records are in archives. */
import { chmodSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { archiveName } from '#actors/audit-retention/state.js';
import { runHalo } from '#apps/halo/program.js';
import { writeArchivedLog } from '../../fixtures/audit/archived-log.js';
import { publicHexOf, TEST_KEYS } from '../../fixtures/audit/chains.js';
import { containing, matches } from '../../fixtures/match.js';
import { start } from '../../fixtures/programs/child.js';
import { HaloServer, newInstallation } from '../../fixtures/programs/halo-server.js';
import { runInProcess } from '../../fixtures/programs/run-in-process.js';

const installation = newInstallation();
chmodSync(installation.tokenFile, 0o600);
const log = await writeArchivedLog(installation, {
  archives: 6,
  recordsEach: 100,
  days: 360,
  leaverEvery: 1,
});
const server = await HaloServer.start(installation, [
  '--data-dir',
  log.dataDir,
  '--audit-archive-after',
  '7d',
]);
t.teardown(() => server.stop('SIGKILL'));
await server.admin('POST', '/api/v1/users/recent/deprovision', { reason: 'Has left' });

const FILE = join(installation.directory, 'export.jsonl');
const OTHER_KEY = join(installation.directory, 'other-key');
writeFileSync(OTHER_KEY, publicHexOf(TEST_KEYS[1]));
const LEAVERS = ['tail', '--kind', 'user.deprovisioned'];
const get = async (path: string) => (await server.admin('GET', `/api/v1${path}`)).json;
const halo = (...words: string[]) =>
  runInProcess(runHalo, [
    'audit',
    ...words,
    '--url',
    server.url,
    '--token-file',
    installation.tokenFile,
  ]);
const verify = (...more: string[]) =>
  runInProcess(runHalo, ['audit', 'verify', FILE, '--key', log.publicKeyFile, ...more]);
const period = (from: number, to: number) => [
  '--since',
  log.timeOf(from),
  '--until',
  log.timeOf(to),
];
const pathOf = (from: number) => join(log.dataDir, 'archive', archiveName(from));

/** Removes an archive until the end of the test, and returns its bytes. */
function takeAway(t: Test, from: number): Buffer {
  const kept = `${pathOf(from)}.kept`;
  renameSync(pathOf(from), kept);
  t.teardown(() => renameSync(kept, pathOf(from)));
  return readFileSync(kept);
}

t.test('a request without archives keeps its content, and names what it omits', async (t) => {
  const { items, omitted } = await get('/audit?kind=user.deprovisioned');
  t.equal(items.length, 1);
  t.strictSame(omitted, [{ from: 0, to: 599, lastAt: log.timeOf(600), cause: 'archived' }]);
  t.equal((await get(`/audit?since=${new Date().toISOString()}`)).omitted, undefined);
  const exported = await server.admin('GET', '/api/v1/audit/export?live=true');
  t.equal(exported.headers.get('x-halo-omitted'), '0-599 archived');
  matches(t, await halo('export', FILE, '--live'), {
    exitCode: 0,
    err: /records 0 to 599 .* are archived/,
  });
});

t.test('pages with archives have every record once, in both directions', async (t) => {
  for (const [size, cursor] of [
    ['tail=50', 'before'],
    ['limit=70', 'after'],
  ]) {
    const seqs: number[] = [];
    for (let next: string | undefined = ''; next !== undefined;) {
      const page = await get(`/audit?archives=true&${size}${next}`);
      seqs.push(...page.items.map(({ seq }: { seq: number }) => seq));
      next = page.next === undefined ? undefined : `&${cursor}=${page.next}`;
    }
    t.ok(seqs.length > 600);
    t.strictSame(cursor === 'before' ? seqs.reverse() : seqs, [...seqs.keys()]);
  }
});

t.test('a search finds archived records by kind, time, name and ref', async (t) => {
  const { out, err } = await halo(...LEAVERS, '--since', log.timeOf(451));
  t.strictSame(out.match(/leaver-\d|recent/g), ['leaver-4', 'leaver-5', 'recent']);
  t.equal(err, '');
  const { items } = await get('/audit?archives=true&tail=5&target=Leaver-2');
  t.strictSame(
    items.map(({ seq }: { seq: number }) => seq),
    [251],
  );
  for (const name of [items[0].ref, 251]) {
    t.strictSame((await get(`/evidence/by-ref/${name}?archives=true`)).record, items[0]);
  }
});

t.test('the export of a period verifies, and no longer does if it is changed', async (t) => {
  t.equal((await halo('export', FILE, '--since', log.timeOf(555))).exitCode, 0);
  matches(t, await verify('--period'), { exitCode: 0 }, 'up to now');
  matches(t, await halo('export', FILE, ...period(155, 355)), { exitCode: 0, err: /^$/ });
  const covered = containing(`period    ${log.timeOf(150)} to ${log.timeOf(360)}`);
  matches(t, await verify('--period'), { exitCode: 0, out: covered });
  matches(t, await verify(), { exitCode: 11, out: /--period/ });
  const otherKey = await verify('--period', '--key', OTHER_KEY);
  t.equal(otherKey.exitCode, 11, 'another key proves nothing');
  const text = readFileSync(FILE, 'utf8');
  writeFileSync(FILE, text.replace(/.*leaver-2.*\n/, ''));
  t.equal((await verify('--period')).exitCode, 10);
  writeFileSync(FILE, text.replace(/.*\n$/, ''));
  t.equal((await verify('--period')).exitCode, 11);
});

t.test(
  'a damaged or missing archive is named, and fails only the exports that need it',
  async (t) => {
    const bytes = takeAway(t, 200);
    // The time in the gzip header, which only the file's hash covers.
    writeFileSync(pathOf(200), bytes.fill(1, 4, 5));
    takeAway(t, 400);
    const { out, err } = await halo(...LEAVERS);
    t.strictSame(out.match(/leaver-\d/g), ['leaver-0', 'leaver-1', 'leaver-3', 'leaver-5']);
    const damaged = containing(
      `200 to 299 (${log.timeOf(200)} to ${log.timeOf(299)}) are in damaged`,
    );
    matches(t, err, damaged);
    t.match(err, /400 to 499 .* cannot find/);
    matches(t, await halo('export', FILE, ...period(155, 355)), { exitCode: 1, err: damaged });
    matches(t, await halo('export', FILE, ...period(355, 555)), { exitCode: 1, err: /400 to 499/ });
    t.equal((await halo('export', FILE, ...period(300, 355))).exitCode, 0);
  },
);

t.test('an export starts after the archives that were moved, and names them', async (t) => {
  rmSync(pathOf(0));
  await halo('accept-moved', '--reason', 'In cold storage');
  const moved = /records 0 to 99 .* moved elsewhere/;
  matches(t, (await halo(...LEAVERS)).err, moved);
  matches(t, await halo('export', FILE, ...period(50, 155)), { exitCode: 0, err: moved });
  t.match((await verify('--period')).out, containing(`period    ${log.timeOf(100)} to`));
  matches(t, await halo('export', FILE, ...period(20, 50)), { exitCode: 1, err: moved });
});

t.test('Ctrl-C ends an export without an error message, and leaves no file', async (t) => {
  const script = `
    const { exportAudit } = await import(process.argv[1]);
    async function* pieces() {
      process.kill(process.pid, 'SIGINT');
      for (;;) yield Buffer.from('{}\\n');
    }
    await exportAudit({ exported: () => ({ pieces: pieces() }) }, 'export.jsonl', {});`;
  const command = import.meta.resolve('#actors/audit-chain/cli/export-command.js');
  const options = { cwd: t.testdir(), timeout: 30_000 };
  const args = ['--input-type=module', '--eval', script, command];
  const child = start(t, process.execPath, args, options);
  const { err } = await child.ended();
  t.strictSame([child.status, err, readdirSync(options.cwd)], ['SIGINT', '', []]);
});
