/** A setup of `halo init` whose files change, and whose first administrator leaves. */
import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { matches } from '../../fixtures/match.js';
import { mustRunSync } from '../../fixtures/programs/child.js';
import { eventually } from '../../fixtures/programs/halo-server.js';
import { NewSetup } from '../../fixtures/programs/new-setup.js';

const WITHIN_MS = 30_000;
const CAROL = 'the-token-of-carol-which-has-40-letters0';

const setup = await NewSetup.init(t, ['anthropic']);
// The starter rules for hooks take seconds to validate at each start.
for (const name of readdirSync(join(setup.home, 'halos/policy'))) {
  if (/^hooks-.*\.cedar$|^tests/.test(name)) rmSync(join(setup.home, 'halos/policy', name));
}
const KEY_FILE = /keyFile: "?([^\s",}]+)/.exec(setup.read('halos/gateway.yaml'))![1];
setup.edit('halos/secrets/admin-token', (token) => `ann:${token}carol:${CAROL}\n`);
await setup.up();

async function get(path: string): Promise<any> {
  const headers = { authorization: `Bearer ${CAROL}` };
  return (await fetch(`${setup.ready.url}/api/v1${path}`, { headers })).json();
}

function commitFiles(): string {
  const options = { cwd: join(setup.home, 'halos'), env: { PATH: process.env['PATH'] } };
  const git = (...args: string[]) => mustRunSync('git', args, options).trim();
  git('init', '--quiet');
  git('add', 'policy', 'gateway.yaml', 'prices.yaml');
  git('-c', 'user.name=Ann', '-c', 'user.email=ann@example.com', 'commit', '-m', 'Edit');
  return git('rev-parse', 'HEAD');
}

/** Waits for a change to a setting that already had a value. */
async function changeTo(name: string): Promise<unknown> {
  let found: unknown;
  const isRecorded = async (): Promise<boolean> => {
    const { items } = await get('/audit?kind=config.changed');
    found = items
      .flatMap(({ data }: any) =>
        data.changes.map((one: object) => ({ ...one, commit: data.commit })),
      )
      .find(({ setting, before }: any) => setting.includes(name) && before !== null);
    return found !== undefined;
  };
  await eventually(isRecorded, WITHIN_MS, `the change to ${name}`);
  return found;
}

t.test('a gateway’s rejected key is a problem, and its changes are recorded', async (t) => {
  commitFiles();
  setup.edit('halos/policy/roles.yaml', (text) => text.replace(/^admin: .*\[/m, '$&eve, '));
  setup.edit(`halos/${KEY_FILE}`, () => '');
  const isReported = async () =>
    (await get('/overview')).problems.some(({ detail }: any) => /contains no key/.test(detail));
  await eventually(isReported, WITHIN_MS, 'the problem');
  setup.edit(`halos/${KEY_FILE}`, () => 'hunter2');
  setup.edit('halos/gateway.yaml', (text) =>
    text.replace(`${setup.provider.url}/v1`, `${setup.provider.url}/hunter3`),
  );
  matches(t, await changeTo('keys: '), { after: '(secret) (changed)', commit: null });
  matches(t, await changeTo('providers[anthropic].url'), {
    after: `${setup.provider.url}/…`,
    commit: null,
  });
  matches(t, await changeTo('roles.yaml'), { commit: null }, 'the edit is not committed');
  t.notMatch(JSON.stringify(await get('/audit')), /hunter/);
  await eventually(async () => !(await isReported()), WITHIN_MS, 'the end of the problem');
});

t.test('a restore and a start outlive their token, and later edits are recorded', async (t) => {
  await setup.must('halo', 'backup', 'backup');
  await setup.must('halo', 'user', 'deprovision', 'ann', '--reason', 'Has left');
  matches(t, await setup.run('halo', 'user'), { code: 1, err: /--admin-token-file/ });
  await fetch(`${setup.ready.url}/api/v1/users/bob/deprovision`, {
    method: 'POST',
    headers: { authorization: `Bearer ${CAROL}`, 'content-type': 'application/json' },
    body: JSON.stringify({ reason: 'Has left' }),
  });
  await setup.stop();
  t.match(await setup.must('halo', 'restore', 'backup'), /ann: done.*bob: done/s);
  setup.edit('halos/gateway.yaml', (text) => text.replace('likelyHolds: 64', 'likelyHolds: 32'));
  setup.edit('halos/policy/budgets.yaml', (text) =>
    text.replace(/^([^#\n]*limit: )"?\$\d+"?/m, '$1$$777'),
  );
  setup.edit('halos/secrets/admin-token', (text) => text.replace('carol:', 'carol:auditor:'));
  // Without its token, the gateway has to be registered again.
  rmSync(join(setup.home, 'halos/secrets/gateway-token'));
  setup.edit('halos/policy/budgets.yaml', (text) => text.replaceAll('\n', '\r\n'));
  const commit = commitFiles();
  await setup.up();
  matches(t, await changeTo('gateway.yaml: likelyHolds'), { before: '64', after: '32', commit });
  matches(t, await changeTo('budgets.yaml'), { after: '$777', commit });
  matches(t, await changeTo('admin access: carol'), { after: 'a token with the role auditor' });
});

t.test('a restore and a start also outlive a kill of their token’s holder', async (t) => {
  const dan = 'the-token-of-dan-which-has-40-letters000';
  await setup.stop();
  setup.edit('halos/secrets/admin-token', (text) => `dan:${dan}\n${text}`);
  await setup.up();
  await setup.must('halo', 'backup', 'before-kill');
  await setup.must('halo', 'kill', 'user', 'dan', '--reason', 'Stolen laptop');
  await setup.stop();
  t.match(await setup.must('halo', 'restore', 'before-kill'), /kill user\/dan: done/);
  rmSync(join(setup.home, 'halos/secrets/gateway-token'));
  await setup.up();
  matches(t, await setup.run('halo', 'lift', 'user', 'dan'), { code: 1, err: /holder is killed/ });
});
