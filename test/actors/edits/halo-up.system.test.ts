/** Changes of the policy's files through the API, in a setup from `halo init`. */
import { hash } from 'node:crypto';
import { chmodSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { call, PATHS, requestFor } from '../../fixtures/gateway/client.js';
import { containing, matches } from '../../fixtures/match.js';
import { NewSetup } from '../../fixtures/programs/new-setup.js';

const SCIM_TOKEN = 'a-scim-token-for-tests-of-40-characters0';
const TEAMS = 'halos/policy/teams.yaml';
const setup = await NewSetup.init(t, ['anthropic']);
setup.moveToNoon();
const directory = join(setup.home, 'halos/policy');
// A small policy loads faster, and these tests load many.
for (const name of readdirSync(directory)) {
  if (/^(hooks.*\.cedar|requests\.yaml)$/.test(name)) rmSync(join(directory, name));
}
const example = (user: string, expect: string) => ({
  principal: `User::${user}`,
  action: 'model:call',
  resource: 'Model::claude-opus-4-6',
  expect,
});
setup.edit('halos/policy/tests.yaml', () =>
  JSON.stringify({ tests: [example('ann', 'allow'), example('already-failing', 'deny')] }),
);
setup.edit(
  'halos/policy/gateway.cedar',
  (text) =>
    `${text}@id("no-tools") forbid (principal in Team::"outside", action, resource is Tool);`,
);
writeFileSync(join(setup.home, 'scim'), `okta:${SCIM_TOKEN}`, { mode: 0o600 });
setup.edit('halos/server.env', (text) => `${text}HALO_SCIM_TOKEN_FILE=../scim\n`);
await setup.up();

const preview = (change: object) => setup.admin('POST', '/policy/edits/preview', { change });
const send = (change: object, digest: string) =>
  setup.admin('POST', '/policy/edits', { change, digest, reason: 'A new contract.' });
const apply = async (change: object) => send(change, (await preview(change)).digest);
const consequences = async (change: object) => (await preview(change)).consequences.join('\n');
const team = (action: string, name: string, more = {}) => ({ team: { action, name, ...more } });
const role = (action: string, kind: string, name: string) => ({
  role: { action, role: 'admin', kind, name },
});
const events = async (kind: string) =>
  (await setup.admin('GET', `/audit?kind=policy.edit-${kind}`)).items;

for (const userName of ['ann', 'bob', 'gone']) {
  const headers = { authorization: `Bearer ${SCIM_TOKEN}`, 'content-type': 'application/json' };
  await fetch(`${setup.ready.url}/scim/v2/Users`, {
    method: 'POST',
    headers,
    body: JSON.stringify({ userName }),
  });
}

t.test('a new team is in effect with the response, and its file keeps its form', async (t) => {
  const before = setup.read(TEAMS);
  setup.edit(TEAMS, (text) => text.replaceAll('\n', '\r\n'));
  chmodSync(join(setup.home, TEAMS), 0o664);
  const { key } = await setup.admin('POST', '/api-keys', { user: 'cy', name: 'job' });
  const change = team('create', 'outside', { users: ['Cy'], models: ['claude-sonnet-*'] });
  const line = '  - name: outside\n    users:\n      - cy\n    models: [claude-sonnet-*]\n';
  matches(t, await preview(change), {
    method: 'write',
    errors: [],
    diff: containing('+      - cy\n'),
  });
  matches(t, await apply(change), { state: 'applied', inEffect: true });
  for (const [model, status] of [
    ['claude-opus-4-6', 403],
    ['claude-sonnet-4-6', 200],
  ] as const) {
    const sent = { path: PATHS.messages, body: requestFor('messages', { model }) };
    t.equal((await call(setup.ready.gatewayUrl, key, sent)).status, status);
  }
  t.match(await setup.must('halo', 'teams'), /MODELS\n.* any\noutside .* claude-sonnet-\*\n/);
  t.equal(setup.read(TEAMS), (before + line).replaceAll('\n', '\r\n'));
  t.equal(statSync(join(setup.home, TEAMS)).mode & 0o777, 0o664);
  const data = {
    reason: 'A new contract.',
    before: hash('sha256', before),
    after: hash('sha256', before + line),
  };
  matches(t, await events('requested'), [{ by: { type: 'admin' }, data }]);
  matches(t, await events('ended'), [{ data: { outcome: 'applied' } }]);
});

t.test('a preview names the consequences', async (t) => {
  await setup.spent('cy');
  const spend = (more: object) =>
    consequences({ budget: { action: 'update', name: 'spend', ...more } });
  matches(
    t,
    await spend({ teamLimits: [{ team: 'outside', limit: 1 }] }),
    /over the new limit.*: cy/,
  );
  matches(t, await spend({ period: 'month' }), /start again/);
  await apply({
    budget: { action: 'update', name: 'spend', teamLimits: [{ team: 'engineering', limit: 1 }] },
  });
  matches(
    t,
    await consequences(team('update', 'engineering', { users: ['ann', 'cy'] })),
    /over the new limit in spend.*: cy/,
  );
  await setup.admin('PUT', '/kill-list/team/outside', { reason: 'A test.' });
  matches(
    t,
    await consequences(team('update', 'outside', { users: ['dee'] })),
    /this stops: dee\.\nLeaving the killed team.*: cy\./,
  );
  matches(t, await consequences(team('remove', 'outside')), /Still stopped.*: cy.*no-tools/s);
  matches(t, await consequences({ hooks: { mode: 'enforce' } }), /hooks will deny/);
});

t.test('a budget’s preview names misspelled models and the new limits of teams', async (t) => {
  const teamLimits = [
    { team: 'engineering', limit: null },
    { team: 'outside', limit: 5_000_000 },
  ];
  const models = ['Opus', 'claude-haiku-*'];
  const text = await consequences({
    budget: { action: 'update', name: 'spend', teamLimits, models },
  });
  matches(
    t,
    text,
    /spend changes from .* to \$5.00 per day on Opus, claude-haiku-\*: cy, the key job of cy\./,
  );
  matches(t, text, containing('No gateway lists a model that matches: Opus.'));
});

t.test('removing a team with a limit of its own says what to do first', async (t) => {
  matches(t, await apply(team('remove', 'engineering')), { detail: /First clear.*: spend/ });
});

t.test('an invalid policy and a newly failing test block a change', async (t) => {
  const before = setup.read(TEAMS);
  for (const [change, detail] of [
    [team('update', 'engineering', { models: ['claude-haiku-*'] }), /Test 1.*allow.*may not use/],
    [team('create', 'OUTSIDE'), /Duplicate team name\.$/],
  ] as const) {
    matches(t, await apply(change), { code: 'policy_edit_rejected', detail });
  }
  t.equal(setup.read(TEAMS), before);
});

t.test('the last administrator stays, even beside unknown and departed ones', async (t) => {
  setup.edit(
    'halos/policy/roles.yaml',
    () => 'admin: {users: [ann, gone, typo], groups: [typo]}\n',
  );
  await setup.admin('POST', '/users/gone/deprovision', { reason: 'Left.' });
  matches(t, await apply(role('remove', 'user', 'ANN')), { detail: /would be an administrator/ });
});

t.test('of two administrators who remove each other at once, one stays', async (t) => {
  setup.edit('halos/policy/roles.yaml', () => 'admin: {users: [ann, bob]}\n');
  const changes = ['ann', 'bob'].map((user) => role('remove', 'user', user));
  const { digest } = await preview(changes[0]!);
  const results = await Promise.all(changes.map((change) => send(change, digest)));
  t.strictSame(results.map(({ status = 200 }) => status).sort(), [200, 409]);
  t.equal((await setup.admin('GET', '/roles')).items.length, 1);
});

t.test('a file that changed since the preview is a conflict', async (t) => {
  const change = team('create', 'late');
  const { digest } = await preview(change);
  setup.edit(TEAMS, (text) => `${text}# By hand.\n`);
  matches(t, await send(change, digest), { code: 'policy_edit_conflict' });
});

t.test('a repeated request returns its edit', async (t) => {
  const change = team('create', 'once', { users: ['olga'] });
  const token = readFileSync(setup.ready.adminTokenFile, 'utf8').trim();
  const headers = {
    authorization: `Bearer ${token}`,
    'content-type': 'application/json',
    'idempotency-key': 'one-team-named-once',
  };
  const body = JSON.stringify({ change, digest: (await preview(change)).digest, reason: 'Once.' });
  const post = async () =>
    (
      await fetch(`${setup.ready.url}/api/v1/policy/edits`, { method: 'POST', headers, body })
    ).json();
  const first = await post();
  matches(t, first, { inEffect: true });
  t.strictSame(await post(), first);
});

t.test('a read-only file and a synchronized directory get text to copy', async (t) => {
  const change = team('create', 'manual');
  chmodSync(join(setup.home, TEAMS), 0o444);
  matches(t, await preview(change), { method: 'manual', text: /name: manual/ });
  chmodSync(join(setup.home, TEAMS), 0o644);
  writeFileSync(join(directory, '.origin'), '');
  matches(t, await apply(change), { code: 'policy_edit_manual', detail: /deployed from/ });
  rmSync(join(directory, '.origin'));
});
