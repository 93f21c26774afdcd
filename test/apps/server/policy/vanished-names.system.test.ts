/** Renames of restricted teams and budgets on a real server, which follow the errors' advice. */
import { chmodSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { runHalo } from '#apps/halo/program.js';
import { matches } from '#test/fixtures/match.js';
import { policyFiles } from '#test/fixtures/policy-files.js';
import { eventually, HaloServer, newInstallation } from '#test/fixtures/programs/halo-server.js';
import { runInProcess } from '#test/fixtures/programs/run-in-process.js';

/** The deadline only ends a hang. */
const WITHIN_MS = 60_000;
const SPEND = '  - {name: spend, per: user, unit: microusd, period: 1d, limit: $100}\n';
const installation = newInstallation();
const directory = join(installation.directory, 'policy');
chmodSync(installation.tokenFile, 0o600);
mkdirSync(directory);
for (const { name, text } of policyFiles({
  'own.cedar': 'forbid (principal in Team::"contractors", action, resource);',
  'teams.yaml': `teams:
  - {name: contractors, users: [bob]}
  - {name: interns, users: [eve]}
  - {name: stars, users: [ann]}
`,
  'budgets.yaml': `budgets:
${SPEND}  - {name: team, per: team, unit: microusd, period: 1d, limit: $100}
  - {name: extra, per: user, unit: tokens, period: 1d, limit: 10}
  - {name: keys, per: key, unit: microusd, period: 1d, limit: $100}
`,
})) {
  writeFileSync(join(directory, name), text);
}
const data = ['--data-dir', join(installation.directory, 'data')];
const start = () =>
  HaloServer.start(installation, data, ['--policy-dir', directory, '--policy-edits']);
let server = await start();
t.teardown(() => server.stop());

const halo = (...args: string[]) =>
  runInProcess(runHalo, [...args, '--url', server.url, '--token-file', installation.tokenFile]);
const check = (...more: string[]) => halo('policy', 'check', directory, ...more);
const load = () => check('--wait', '--timeout', `${WITHIN_MS}ms`);
const get = async (path: string) => (await server.admin('GET', `/api/v1/${path}`)).json;
const setLimit = (budget: string, subject: string, limit: number, until?: string) =>
  server.admin('PUT', `/api/v1/budgets/${budget}/limits/${subject}`, {
    limit,
    until,
    reason: 'A test.',
  });
const lowestLimit = async (user: string): Promise<number> =>
  Math.min(...(await get(`limits?user=${user}`)).budgets.map(({ limit }: any) => limit));
const problems = async (wanted: string) =>
  (await get('overview')).problems.filter(({ code }: any) => code === wanted);

function edit(file: string, from: string, to: string): void {
  const path = join(directory, file);
  writeFileSync(
    path,
    readFileSync(path, 'utf8').replace(from, () => to),
  );
}

async function untilRejected(reason: RegExp): Promise<void> {
  const isRejected = async () => reason.test((await server.admin('GET', '/v1/status')).text);
  await eventually(isRejected, WITHIN_MS, 'the rejection');
}

/** The `halo` commands that a text suggests, as functions that run them. */
function commandsIn(text: string, newName = '') {
  return [...text.matchAll(/`halo ([^`]+)`/g)].map(([, line = '']) => async () => {
    const words = line.replace('NEW_NAME', newName).replaceAll("'", '').split(' ');
    const { exitCode, err } = await halo(...words);
    if (exitCode !== 0) throw new Error(err);
  });
}

t.test('a team is renamed together with the rule that restricts it', async (t) => {
  edit('teams.yaml', 'contractors', 'partners');
  matches(t, await check(), { exitCode: 1, out: /change its name in this rule too.*1 error\n$/s });
  await untilRejected(/the team contractors is gone/);
  t.strictSame((await get('limits?user=bob')).teams, ['contractors']);
  const change = { role: { action: 'grant', role: 'viewer', kind: 'user', name: 'ann' } };
  const preview = await server.admin('POST', '/api/v1/policy/edits/preview', { change });
  matches(t, preview.json, { errors: [/contractors is gone/] }, 'no edit would be loaded');
  edit('own.cedar', 'contractors', 'partners');
  matches(t, await load(), { exitCode: 0 });
});

t.test('a team keeps its limit throughout a rename', async (t) => {
  await setLimit('team', 'interns', 0);
  const change = { team: { action: 'remove', name: 'interns' } };
  matches(t, (await server.admin('POST', '/api/v1/policy/edits/preview', { change })).json, {
    errors: [/^The team interns is gone, but an override in the budget team restricts it to \$0/],
  });
  edit('teams.yaml', 'interns', 'students');
  const { exitCode, out } = await check();
  t.equal(exitCode, 1);
  await untilRejected(/the team interns is gone/);
  const [set, remove] = commandsIn(out, 'students');
  for (const step of [set, async () => matches(t, await load(), { exitCode: 0 }), remove]) {
    t.equal(await lowestLimit('eve'), 0);
    await step?.();
  }
  t.equal(await lowestLimit('eve'), 0);
  t.strictSame((await get('limits?user=eve')).teams, ['students']);
});

t.test('a user keeps a limit throughout the rename of its budget', async (t) => {
  const daily = SPEND.replace('spend', 'daily');
  await setLimit('spend', 'sam', 0, '2999-01-01T00:00:00Z');
  // A temporary raise hides the restriction, which returns after it.
  await setLimit('spend', 'kim', 0);
  await setLimit('spend', 'kim', 500e6, '2999-01-01T00:00:00Z');
  edit('budgets.yaml', SPEND, daily);
  await untilRejected(/the budget spend is gone, but its overrides restrict kim .* sam to/);
  await halo('budget', 'limit', 'spend', 'kim', '--remove');
  const [set, remove] = commandsIn((await check()).out, 'daily');
  const editTo = (from: string, to: string) => async () => {
    edit('budgets.yaml', from, to);
    matches(t, await load(), { exitCode: 0 });
  };
  for (const step of [editTo(daily, daily + SPEND), set, remove, editTo(SPEND, '')]) {
    await step?.();
    t.equal(await lowestLimit('sam'), 0);
  }
});

t.test('raises and the limits of API keys block nothing', async (t) => {
  await setLimit('team', 'stars', 500e6);
  await setLimit('extra', 'ann', 11);
  const key = await server.admin('POST', '/api/v1/api-keys', { user: 'ann', name: 'job' });
  t.equal((await setLimit('keys', key.json.id, 0)).status, 200);
  edit('teams.yaml', 'stars', 'heroes');
  edit('budgets.yaml', 'name: extra', 'name: more');
  edit('budgets.yaml', 'name: keys', 'name: jobs');
  matches(t, await load(), { exitCode: 0 });
  t.equal((await get(`budgets/jobs?explain=${key.json.id}`)).limit, 0);
  t.strictSame(await problems('override_orphaned'), []);
});

t.test('a key’s override needs a budget to which it can move', async (t) => {
  await setLimit('jobs', (await get('api-keys')).items[0].id, 0, '2999-01-01T00:00:00Z');
  edit('budgets.yaml', 'name: jobs, per: key', 'name: tasks, per: device');
  matches(t, await check(), { exitCode: 1, out: /the budget jobs is gone, .* key_\S+ to \$0/ });
  edit('budgets.yaml', 'name: tasks, per: device', 'name: jobs, per: key');
});

t.test('renames while the server was down load, and are critical until resolved', async (t) => {
  await server.stop();
  edit('teams.yaml', 'students', 'pupils');
  edit('teams.yaml', 'partners', 'vendors');
  edit('budgets.yaml', 'name: daily', 'name: own');
  server = await start();
  const found = await problems('override_orphaned');
  matches(t, found, [
    { severity: 'critical', detail: /students to \$0/ },
    { severity: 'critical', title: /daily no longer exists/, detail: /sam to \$0/ },
  ]);
  matches(t, await problems('policy_mistake'), [{ severity: 'critical', detail: /partners/ }]);
  const change = { team: { action: 'remove', name: 'heroes' } };
  const { digest } = (await server.admin('POST', '/api/v1/policy/edits/preview', { change })).json;
  const edited = await server.admin('POST', '/api/v1/policy/edits', {
    change,
    digest,
    reason: 'A test.',
  });
  matches(t, edited.json, { inEffect: true }, 'an unrelated edit loads');
  for (const { nextStep } of found) await commandsIn(nextStep.replace(' sam ', ' Sam '))[0]?.();
  t.strictSame(await problems('override_orphaned'), []);
});
