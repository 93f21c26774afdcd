/** The table of limits, and the changes that must show in it. */

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import t from 'tap';
import { containing, matches } from '#test/fixtures/match.js';
import { budgetsAtNoon } from '#test/fixtures/noon-zone.js';
import { eventually, HaloServer, newInstallation } from '#test/fixtures/programs/halo-server.js';

const WITHIN_MS = 30_000;
const FILES = {
  'teams.yaml': 'teams:\n  - {name: red, users: [ann, bob]}\n  - {name: blue, users: [bob, cy]}\n',
  'budgets.yaml': budgetsAtNoon(`budgets:
  - {name: spend, per: user, unit: microusd, period: day, limit: $100,
     leadsMayAdd: $30, teamLimits: {blue: $40}}
  - {name: team, per: team, unit: microusd, period: month, limit: $5000, teamLimits: {red: $8000}}
  - {name: laptop, per: device, unit: requests, period: day, limit: 900}
`),
};

async function startSite(options: (directory: string) => string[]) {
  const installation = newInstallation();
  const { directory } = installation;
  const policy = join(directory, 'policy');
  mkdirSync(policy);
  for (const [name, text] of Object.entries(FILES)) writeFileSync(join(policy, name), text);
  const storage = ['--data-dir', join(directory, 'data')];
  const all = ['--policy-dir', policy, ...options(directory)];
  let server = await HaloServer.start(installation, storage, all);
  t.teardown(() => server.stop('SIGKILL'));
  const admin = async (method: string, path: string, body?: object) =>
    (await server.admin(method, `/api/v1${path}`, body)).json;
  const preview = (change: object) => admin('POST', '/policy/edits/preview', { change });
  return {
    server,
    admin,
    preview,
    restart: async (whileStopped: () => void) => {
      await server.stop('SIGKILL');
      whileStopped();
      server = await HaloServer.start(installation, storage, all);
    },
    apply: async (change: object, more = {}) =>
      admin('POST', '/policy/edits', {
        change,
        digest: (await preview(change)).digest,
        reason: 'A',
        ...more,
      }),
    override: (path: string, limit: number, more = {}) =>
      admin('PUT', `/budgets/${path}`, { limit, reason: 'A test.', ...more }),
    row: async (query: string, name: string) =>
      (await admin('GET', `/limits?${query}`)).budgets.find((one: any) => one.name === name),
    editBudgets: (change: (text: string) => string) => {
      const file = join(policy, 'budgets.yaml');
      writeFileSync(file, change(readFileSync(file, 'utf8')));
    },
  };
}

const budget = (name: string, more: object) => ({ budget: { action: 'update', name, ...more } });
const teamLimit = (team: string, limit: number) =>
  budget('team', { teamLimits: [{ team, limit }] });
const { server, admin, preview, apply, override, row, editBudgets } = await startSite(() => [
  '--policy-edits',
]);

t.test('a team’s table has its override, its usage and its members’ limit', async (t) => {
  await override('team/limits/blue', 7_000e6);
  await admin('POST', '/budgets/team/adjust', { subject: 'blue', amount: 5e6, reason: 'A test.' });
  const expected = { limit: 7_000e6, origin: 'own', used: 5e6, resetAt: /^20/ };
  matches(t, await row('team=blue', 'team'), expected);
  t.strictSame(await row('user=cy', 'team'), await row('team=blue', 'team'));
  matches(t, await row('team=blue', 'spend'), { limit: 40e6, origin: 'team' });
  t.equal((await admin('GET', '/limits?team=green')).code, 'validation_failed');
});

t.test('a user’s table has each device’s override, and /me/budgets agrees', async (t) => {
  const { id, credential } = await server.enroll('ann');
  await override(`laptop/limits/${id}`, 5);
  matches(t, await row('user=ann', 'laptop'), { subject: id, limit: 5, origin: 'own' });
  const { items, limits } = (await server.call('GET', '/api/v1/me/budgets', { token: credential }))
    .json;
  t.strictSame(
    items.map((one: any) => [one.budget.name, one.subject, one.limit]),
    limits.budgets.map((one: any) => [one.name, one.subject, one.limit]),
  );
});

t.test('a user who is deprovisioned, killed or not provisioned is shown as denied', async (t) => {
  const denial = async (user: string) => (await admin('GET', `/limits?user=${user}`)).denial;
  await admin('POST', '/users/gone/deprovision', { reason: 'Left.' });
  t.equal(await denial('gone'), 'The user gone is deprovisioned.');
  await admin('PUT', '/kill-list/user/eve', { reason: 'A test.' });
  t.equal(await denial('eve'), 'The user eve is killed.');
  t.equal(await denial('ann'), undefined);
  await admin('PUT', '/directory', { required: true });
  matches(t, await denial('ann'), /not provisioned through SCIM/);
  await admin('PUT', '/directory', { required: false });
});

t.test('a preview adds a raise to the new limit, and says when it ends', async (t) => {
  const { credential: token } = await server.enroll('cy');
  const request = { token, body: { amount: 20e6, reason: 'A test.' } };
  const { id } = (await server.call('POST', '/api/v1/me/budgets/spend/requests', request)).json;
  await admin('POST', `/requests/${id}/approve`, { reason: 'A test.' });
  matches(t, await row('user=cy', 'spend'), {
    limit: 60e6,
    raises: [{ request: id, until: /^20/ }],
  });
  const higher = await preview(budget('spend', { teamLimits: [{ team: 'blue', limit: 50e6 }] }));
  matches(t, higher.changes, [{ names: ['cy'], change: /^\$60.00 per day → \$70.00/ }]);
  const weekly = await preview(budget('spend', { period: 'week' }));
  t.ok(weekly.remarks.includes('One granted raise ends.'));
  await admin('POST', `/requests/${id}/end`, { reason: 'A test.' });
});

t.test('a team’s new limit ends its override, and no other', async (t) => {
  await override('team/limits/red', 9_000e6);
  const change = teamLimit('blue', 2_000e6);
  matches(t, await preview(change), {
    changes: [{ group: 'blue', names: ['cy'], change: /^\$7,000.00 per month → \$2,000.00/ }],
    remarks: [containing('end when the change is loaded: blue ($7,000.00)')],
  });
  matches(t, await apply(change), { inEffect: true });
  matches(t, await row('team=blue', 'team'), { limit: 2_000e6, origin: 'team' });
  t.equal((await row('team=red', 'team')).limit, 9_000e6);
});

t.test('a change that an override hides from everyone says that it affects no one', async (t) => {
  t.equal((await preview(budget('team', { limit: 1e6 }))).affectsNoOne, true);
  t.equal((await preview(budget('spend', { limit: 1e6 }))).affectsNoOne, false);
  await admin('DELETE', '/budgets/team/limits/red');
});

t.test('a large rise comes first, and unconverted amounts get a warning', async (t) => {
  const teamLimits = [{ team: 'blue', limit: 467e6 }];
  const { changes, warnings } = await preview(
    budget('team', { period: 'week', limit: 1e9, teamLimits }),
  );
  matches(t, changes, [
    { mark: 'rise', group: 'red', change: '$8,000.00 per month → per week, 4.3 times as much' },
    { group: 'blue', change: /about as much$/ },
  ]);
  matches(t, warnings.at(-1), containing('amounts do not: the limit of the team red ($8,000.00).'));
});

t.test('an amount that is only converted to a new period keeps the team’s override', async (t) => {
  await override('team/limits/red', 0);
  const weekly = (limit: number) =>
    preview(budget('team', { period: 'week', teamLimits: [{ team: 'red', limit }] }));
  const converted = await weekly(1_870e6);
  t.equal(converted.endsOverrides, false);
  t.notOk(
    converted.changes.some(({ group }: any) => group === 'red'),
    'it stays blocked',
  );
  t.equal((await weekly(1_000e6)).endsOverrides, true);
  await admin('DELETE', '/budgets/team/limits/red');
});

t.test('of two concurrent edits, only the one that is written ends an override', async (t) => {
  const teams = ['red', 'blue'];
  for (const team of teams) await override(`team/limits/${team}`, 7_000e6);
  const { digest } = await preview(teamLimit('red', 1e6));
  const results = await Promise.all(
    teams.map((team) =>
      admin('POST', '/policy/edits', { change: teamLimit(team, 1e6), digest, reason: 'A' }),
    ),
  );
  t.equal(results.filter(({ inEffect }) => inEffect).length, 1);
  for (const [at, team] of teams.entries()) {
    t.equal((await row(`team=${team}`, 'team')).limit, results[at].inEffect ? 1e6 : 7_000e6);
    await admin('DELETE', `/budgets/team/limits/${team}`);
  }
});

t.test('a preview has every name that its sentences leave out', async (t) => {
  const users = Array.from({ length: 39 }, (_, at) => `user${at}`);
  const { remarks, nameLists } = await preview({ team: { action: 'create', name: 'new', users } });
  matches(t, remarks[0], /^Joining the team: .* and 29 more\.$/);
  t.strictSame(nameLists, [
    { remark: remarks[0], lead: 'Joining the team', total: 39, names: users },
  ]);
});

t.test('a team that moves up pays for the members of both', async (t) => {
  const change = { team: { action: 'update', name: 'blue', before: 'red' } };
  const { changes } = await preview(change);
  t.ok(changes.some((one: any) => one.change === 'Paying team: red → blue'));
  t.strictSame([...new Set(changes.flatMap((one: any) => one.names))], ['bob']);
  await apply(change);
  t.equal((await admin('GET', '/limits?user=bob')).payingTeam, 'blue');
});

t.test('the overview names the amounts that a hand edit left, until they change', async (t) => {
  const details = async (): Promise<string[]> =>
    (await admin('GET', '/overview')).problems
      .filter(({ code }: any) => code === 'amounts_unconverted')
      .map(({ detail }: any) => detail);
  await apply(budget('laptop', { period: 'week' }));
  editBudgets((text) => text.replace('period: day, limit: $100', 'period: week, limit: $700'));
  await eventually(async () => (await details()).length > 0, WITHIN_MS);
  matches(t, await details(), [
    /week: what leads may add \(was \$30.00 per day\), the limit of the team blue \(was \$40/,
  ]);
  editBudgets((text) => text.replace('$30', '$210').replace('$40', '$280'));
  await eventually(async () => (await details()).length === 0, WITHIN_MS);
});

t.test('an awaited hand edit ends its override, also after a restart', async (t) => {
  const site = await startSite(() => []);
  const limitOf = async (team: string) => (await site.row(`team=${team}`, 'team')).limit;
  await site.override('team/limits/red', 7_000e6);
  await site.override('team/limits/blue', 6_000e6);
  const change = teamLimit('red', 2_000e6);
  matches(t, await site.preview(change), { method: 'manual', endsOverrides: true });
  matches(t, await site.apply(change), { code: 'policy_edit_manual' });
  for (const one of [change, teamLimit('blue', 1_000e6)]) {
    matches(t, await site.apply(one, { awaitHandEdit: true }), { state: 'pending' });
  }

  site.editBudgets((text) => text.replace('$8000', '$2000'));
  await eventually(async () => (await limitOf('red')) === 2_000e6, WITHIN_MS);
  t.equal(await limitOf('blue'), 6_000e6, 'the other change is not loaded');

  await site.restart(() => site.editBudgets((text) => text.replace('$2000', '$2000, blue: $1000')));
  await eventually(async () => (await limitOf('blue')) === 1_000e6, WITHIN_MS);
  // A lowered limit ends the override by itself, possibly before the edit's next review.
  const states = async (): Promise<string[]> =>
    (await site.admin('GET', '/policy/edits')).items.map(({ state }: any) => state);
  await eventually(async () => !(await states()).includes('pending'), WITHIN_MS);
  t.strictSame(await states(), ['applied', 'applied']);
});

t.test('an override that follows a lowered limit survives an edit and a crash', async (t) => {
  const site = await startSite(() => ['--policy-edits']);
  const limitOf = async (team: string) => (await site.row(`team=${team}`, 'team')).limit;
  const lowerRed = (from: string, to: string) => site.editBudgets((text) => text.replace(from, to));
  // The end of red's override shows that the server has compared the file's amounts.
  const compared = async (limit: number) => {
    await eventually(async () => (await limitOf('red')) === limit, WITHIN_MS);
    await site.override('team/limits/red', 9_000e6);
  };
  await site.apply(teamLimit('red', 7_000e6));
  await site.override('team/limits/red', 9_000e6);

  await site.apply(teamLimit('blue', 2_000e6));
  await site.override('team/limits/blue', 6_000e6);
  await site.apply(budget('laptop', { limit: 800 }));
  lowerRed('$7000', '$4000');
  await compared(4_000e6);
  t.equal(await limitOf('blue'), 6_000e6, 'after an edit of another budget');

  await site.apply(teamLimit('blue', 1_000e6));
  await site.override('team/limits/blue', 6_000e6);
  await site.restart(() => lowerRed('$4000', '$3000'));
  await compared(3_000e6);
  t.equal(await limitOf('blue'), 6_000e6, 'after a crash');
});

t.test('with a pull request, an override ends only when the change is loaded', async (t) => {
  // The pull request stays pending, because this forge is always unavailable.
  const forge = createServer((_, response) => response.writeHead(503).end());
  await new Promise<void>((resolve) => forge.listen(0, '127.0.0.1', resolve));
  t.teardown(() => forge.close().closeAllConnections());
  const url = `http://127.0.0.1:${(forge.address() as { port: number }).port}`;
  const site = await startSite((directory) => {
    const settings = { type: 'gitea', url, repository: 'ops/policy', tokenFile: 'token' };
    writeFileSync(join(directory, 'token'), 'a-token', { mode: 0o600 });
    writeFileSync(join(directory, 'forge.yaml'), JSON.stringify(settings));
    return ['--forge-file', join(directory, 'forge.yaml')];
  });
  const limitOf = async (team: string) => (await site.row(`team=${team}`, 'team')).limit;
  await site.override('team/limits/red', 7_000e6);
  await site.override('team/limits/blue', 6_000e6);
  const change = teamLimit('blue', 1_000e6);
  matches(t, await site.apply(teamLimit('red', 2_000e6)), { state: 'pending' });
  matches(t, await site.apply(change), { state: 'pending' });
  const until = new Date(Date.now() + 86_400_000).toISOString();
  // It is below the new limit, because a lowered limit ends every higher override that precedes it.
  await site.override('team/limits/blue', 500e6, { until });

  site.editBudgets((text) => text.replace('{red: $8000}', '{red: $8000, blue: $1000}'));
  const reverts = async () =>
    (await site.admin('GET', '/budgets/team?explain=blue')).ownLimit.revertsTo;
  await eventually(async () => (await reverts()) === undefined, WITHIN_MS);
  t.equal(await limitOf('blue'), 500e6, 'an override that is newer than the request stays');
  t.equal(await limitOf('red'), 7_000e6, 'the other change is not loaded');

  site.editBudgets((text) => text.replace('$8000', '$2000'));
  await eventually(async () => (await limitOf('red')) === 2_000e6, WITHIN_MS);
});
