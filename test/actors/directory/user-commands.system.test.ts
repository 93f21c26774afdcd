/** `halo` commands that name a user, against a real server. */

import { chmodSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { runHalo } from '#apps/halo/program.js';
import { scimOf } from '../../fixtures/http/scim-client.js';
import { matches } from '../../fixtures/match.js';
import { HaloServer, newInstallation } from '../../fixtures/programs/halo-server.js';
import { type RanInProcess, runInProcess } from '../../fixtures/programs/run-in-process.js';

const SCIM_TOKEN = 'halo_scim_of-a-test-with-40-characters-0000';
const BUDGETS = `budgets:
  - {name: spend, unit: tokens, period: day, limit: 10, subjects: user}
  - {name: teams, unit: tokens, period: day, limit: 10, subjects: any}`;
const REASON = ['--reason', 'A test.'];
const installation = newInstallation();
let server: HaloServer;

t.before(async () => {
  const path = (name: string): string => join(installation.directory, name);
  chmodSync(installation.tokenFile, 0o600);
  mkdirSync(path('policy'));
  writeFileSync(path('policy/requests.yaml'), 'requests: [{kind: role, item: viewer}]');
  writeFileSync(path('policy/budgets.yaml'), BUDGETS);
  writeFileSync(path('policy/roles.yaml'), 'admin: {users: [Former]} # Not ann.');
  writeFileSync(path('policy/teams.yaml'), 'teams: [{name: ops, groups: [ops], leads: [former]}]');
  writeFileSync(path('scim'), `okta:${SCIM_TOKEN}\n`);
  const options = ['--policy-dir', path('policy'), '--scim-token-file', path('scim')];
  server = await HaloServer.start(installation, ['--data-dir', path('data')], options);
  await server.enroll('ann');
});
t.teardown(() => server.stop());

function halo(...args: string[]): Promise<RanInProcess> {
  return runInProcess(runHalo, [
    ...args,
    '--url',
    server.url,
    '--token-file',
    installation.tokenFile,
  ]);
}

const COMMANDS: readonly ((user: string) => string[])[] = [
  (user) => ['user', 'show', user],
  (user) => ['session', '--user', user],
  (user) => ['session', 'revoke', '--user', user],
  (user) => ['devices', '--user', user],
  (user) => ['enroll-token', user],
  (user) => ['request', '--user', user],
  (user) => ['request', 'create', 'role', 'viewer', '--user', user, ...REASON],
  (user) => ['budget', 'explain', 'spend', user],
  (user) => ['budget', 'limit', 'spend', user, '5', ...REASON],
  (user) => ['budget', 'adjust', 'spend', user, '5', ...REASON],
  (user) => ['user', 'deprovision', user, ...REASON],
  (user) => ['user', 'reinstate', user, ...REASON],
];

t.test('a command reports an unknown user, and runs unless it is an emergency’s', async (t) => {
  for (const command of COMMANDS) {
    const [known, unknown] = await Promise.all([halo(...command('ann')), halo(...command('anne'))]);
    t.strictSame([known.exitCode, known.err], [0, ''], command('ann').join(' '));
    matches(t, unknown, { exitCode: 0, err: /unknown user anne/ }, command('anne').join(' '));
  }
  const kill = await halo('kill', 'user', 'anne', ...REASON);
  matches(t, kill, { exitCode: 1, err: /unknown user anne/ });
  await halo('lift', 'user', 'anne');
  t.equal((await halo('budget', 'explain', 'teams', 'sales')).err, '', 'the subject is not a user');
});

t.test('a user who has only an API key is known once the key exists', async (t) => {
  t.match((await halo('key', 'create', 'ci', '--name', 'nightly')).err, /unknown user ci/);
  for (const command of [
    ['budget', 'explain', 'spend', 'ci'],
    ['kill', 'user', 'ci', ...REASON],
    ['lift', 'user', 'ci'],
    ['user', 'deprovision', 'ci', ...REASON],
  ]) {
    const { exitCode, err } = await halo(...command);
    t.strictSame([exitCode, err], [0, ''], command.join(' '));
  }
});

t.test('halo user relink relinks one user or all, and validates its arguments', async (t) => {
  const to = ['--issuer', 'https://id.example.com', '--subject', 's1'];
  t.match((await halo('user', 'relink', 'ann', ...to, ...REASON)).out, /^identity +s1 at https:/m);
  t.match((await halo('user', 'relink', '--all', ...REASON)).out, /^relinked +1$/m);
  matches(t, await halo('user', 'relink', 'anne', ...REASON), { exitCode: 1, err: /Unknown user/ });
  for (const args of [[], ['ann', '--all'], ['ann', '--subject', 's1'], ['--all', ...to]]) {
    t.equal((await halo('user', 'relink', ...args, ...REASON)).exitCode, 2, args.join(' '));
  }
});

t.test('a name that the policy lists is relinked only for the same person', async (t) => {
  await server.enroll('former');
  matches(t, await halo('user', 'relink', 'FORMER', ...REASON), {
    exitCode: 1,
    err: /former is listed in teams.yaml, roles.yaml\. .* add --same-person/,
  });
  t.match((await halo('user', 'show', 'former')).out, /devices 0/, 'nothing was ended');
  matches(t, await halo('user', 'relink', 'former', '--same-person', ...REASON), {
    exitCode: 0,
    out: /devices 1/,
  });
  t.match((await halo('user', 'relink', '--all', ...REASON)).out, /^relinked +2$/m);
});

t.test('the new name is killed before a SCIM rename returns', async (t) => {
  const scim = scimOf(server, SCIM_TOKEN);
  const { id } = (await scim('POST', '/Users', { userName: 'bob' })).json;
  await halo('kill', 'user', 'bob', ...REASON);
  await scim('PUT', `/Users/${id}`, { userName: 'rob' });
  const { entries } = (await server.admin('GET', '/api/v1/kill-list')).json;
  matches(t, entries, [{ id: 'bob' }, { id: 'rob', reason: 'A test.' }]);
});
