/** The console's main journeys, run on both backends. Each verifies its effect. */
import { dirname } from 'node:path';
import type { Test } from 'tap';
import { followKillList } from '#client/gateway.js';
import type { ConsoleTab } from '../../fixtures/http/console-tab.js';
import { containing, matches } from '../../fixtures/match.js';
import { mustRun } from '../../fixtures/programs/child.js';
import { type HaloServer, newInstallation } from '../../fixtures/programs/halo-server.js';

/** One server, with an administrator (olga) and an employee without roles (emma) signed in. */
export interface Scene {
  readonly server: HaloServer;
  readonly admin: ConsoleTab;
  readonly employee: ConsoleTab;
}

const REASON = { Reason: 'a test' };
const secretIn = (text: string): string => /halo_[a-z]+_[\w-]+/.exec(text)?.[0] ?? '';

/** Requests a decision with the admin token, so that the signed-in users may approve it. */
export async function decide(
  server: HaloServer,
  agent: string,
  attrs: object,
  context = {},
): Promise<string> {
  const { json } = await server.admin('POST', '/api/v1/decisions', {
    principal: { type: 'Agent', id: agent },
    action: 'tool:call',
    resource: { type: 'Tool', id: 'pay', attrs },
    context,
  });
  return json.ref;
}

/** Reports usage in dollars. */
export async function spend(
  server: HaloServer,
  budget: string,
  subject: string,
  dollars: number,
): Promise<void> {
  const records = [{ budget, subject, amount: dollars * 1e6, at: new Date().toISOString() }];
  await server.admin('POST', '/api/v1/usage', { batchId: `${budget} ${subject}`, records });
}

async function stopAgent(t: Test, { server, admin }: Scene): Promise<void> {
  await admin.sees('Set up Halos');
  await admin.navigate('System', 'Gateways');
  const token = secretIn(await admin.act('Create gateway', { Name: 'edge' }));
  await admin.act('Create gateway', { Name: 'spare' });
  t.notMatch(await admin.page.content(), token, 'the token is shown once');
  await admin.press('Kill…');
  await admin.fill({ 'Name or ID': 'runaway' });
  await admin.sees('Halos has not seen this agent');
  await admin.submit({ ...REASON, Duration: '1 hour' });
  await admin.sees('No gateway is connected', admin.dialog);
  const gateway = followKillList({ url: server.url, token: () => token });
  t.teardown(() => gateway.close());
  await admin.sees('Confirmed by every connected gateway', admin.dialog);
  await admin.sees('Not connected: spare', admin.dialog);
  matches(t, gateway.find('agent', 'runaway'), { reason: 'a test', by: 'olga' });
  await admin.dialog.getByRole('link', { name: /^ev_/ }).click();
  await admin.sees('olga killed agent runaway');
  await admin.navigate('Kill list');
  await admin.sees(/in (1 hour|5\d minutes).*\(.*\d\d:\d\d UTC\)/, admin.row('runaway'));
  await admin.act('Lift');
  await admin.sees('Nothing is killed');
  t.strictSame((await server.admin('GET', '/api/v1/kill-list')).json.entries, []);
}

async function explainDenial(t: Test, { server, admin }: Scene): Promise<void> {
  await decide(server, 'intruder', {});
  const ref = await decide(server, 'intruder', { tier: 'restricted' });
  await admin.navigate('Audit log');
  await admin.page.getByLabel('Target').fill('intruder');
  await admin.page.waitForURL(/target=intruder/);
  await admin.page.getByLabel('Decision').selectOption('deny');
  await admin.page.getByRole('link', { name: 'intruder was denied tool:call on pay' }).click();
  const rule = await admin.page
    .getByRole('figure', { name: 'agents.cedar, line 15' })
    .textContent();
  t.match(rule, /@id\("restricted-tools"\)\nforbid/);
  t.notMatch(rule, 'not-in-prod');
  await admin.page.goBack();
  t.equal(await admin.page.getByLabel('Target').inputValue(), 'intruder', 'filters are in the URL');
  await admin.press('Export');
  await admin.sees('An excerpt cannot be verified');
  await admin.press('Close');
  await admin.navigate('Audit log');
  await admin.page.waitForURL((url) => url.search === '');
  await admin.press('Export');
  await admin.sees('halo-verify --key chain-key halos-audit.jsonl');
  const exported = await admin.download('Download');
  matches(t, exported, containing(ref));
  // A proxy can deliver a cut export as a complete response.
  const lines = exported.split('\n');
  const earlierCheckpoint = `${JSON.stringify({ kind: 'chain.checkpoint', seq: 0 })}\n`;
  for (const body of [
    `${lines.slice(0, -2).join('\n')}\n`,
    exported.slice(0, -1),
    earlierCheckpoint,
  ]) {
    await admin.page.route(/audit\/export$/, (route) => route.fulfill({ body }), { times: 1 });
    await Promise.all([admin.page.waitForResponse(/audit\/export$/), admin.press('Download')]);
    await admin.sees('The export was cut off, so nothing was saved.');
  }
  await admin.press('Close');
}

async function offboard(t: Test, { server, admin }: Scene): Promise<void> {
  const { credential } = await server.enroll('leaver');
  await admin.page.keyboard.press('Control+k');
  await admin.dialog.locator('input:focus').waitFor();
  await admin.page.keyboard.type('leav');
  await admin.page.getByRole('option', { name: /leaver.*User/ }).waitFor();
  await admin.page.keyboard.press('Enter');
  await admin.press('Deprovision');
  await admin.fill({ ...REASON, 'to confirm': 'leave' });
  t.ok(await admin.dialog.locator('[type=submit]').isDisabled(), 'the name must be exact');
  await admin.submit({ 'to confirm': 'leaver' });
  matches(t, JSON.parse(await admin.download('Download receipt', admin.dialog)), {
    ended: { devices: 1 },
  });
  await admin.press('Done');
  t.not(await server.authenticate(credential), 'in');
  await admin.act('Reinstate', REASON);
  matches(t, (await server.admin('GET', '/api/v1/users/leaver')).json, { active: true });
}

async function requestAccess(t: Test, { server, admin, employee }: Scene): Promise<void> {
  t.match(employee.page.url(), /\/console\/me$/, 'without a role, the console opens the portal');
  await employee.openTab('Requests');
  await employee.act('Request', { Reason: 'by mistake' });
  await employee.act('Withdraw', REASON);
  await employee.act('Request', { Reason: 'curious' });
  await admin.navigate('Approvals');
  await admin.act('Deny', REASON, admin.row('curious'));
  await employee.sees('Denied');
  await employee.act('Request', { Reason: 'an audit', Duration: '15 minutes' });
  await admin.page.mouse.move(0, 0);
  await admin.act('Approve', REASON, admin.row('an audit'));
  await employee.sees('auditor (temporary)');
  await admin.page.getByRole('link', { name: 'Active access' }).click();
  await admin.act('End access', REASON);
  const { items } = (await server.admin('GET', '/api/v1/requests?user=emma')).json;
  t.strictSame(items.map((one: any) => one.status).sort(), ['denied', 'ended', 'ended']);
}

async function enrollDevice(t: Test, { server, admin, employee }: Scene): Promise<void> {
  const enroll = async (instructions: string): Promise<string> => {
    const home = newInstallation().directory;
    const env = { HOME: home, PATH: `${dirname(process.execPath)}:${process.env['PATH']}` };
    const shell = (command: string) => mustRun('sh', ['-c', command], { env });
    await shell(/^mkdir .*/m.exec(instructions)![0]);
    return (await shell('~/.local/bin/halod token')).trim();
  };
  const own = await enroll(
    await employee.act('Enroll a device', { 'Device name': "emma's laptop" }),
  );
  t.equal(await server.authenticate(own), 'in');
  await employee.sees('You have reached the limit of 1 device');
  await employee.act('Revoke', REASON, employee.row("emma's laptop"));
  t.equal(await server.authenticate(own), 'device_revoked');

  await admin.navigate('Devices');
  const first = await enroll(
    await admin.act('Enroll a device', { User: 'bob', 'Device name': 'runner', Platform: 'Linux' }),
  );
  await admin.page.getByLabel('Status').selectOption('active');
  await admin.page.getByRole('link', { name: 'runner' }).click();
  const second = secretIn(await admin.act('Rotate', { 'stops working': 'Immediately' }));
  t.not(await server.authenticate(first), 'in');
  await admin.act('Kill device', REASON);
  t.equal(await server.authenticate(second), 'device_killed');
  await admin.act('Lift kill');
  t.equal(await server.authenticate(second), 'in');
  await admin.act('Revoke', REASON);
  t.equal(await server.authenticate(second), 'device_revoked');
}

async function settleDecisions(t: Test, { server, admin }: Scene): Promise<void> {
  const refs = [
    await decide(server, 'buyer', {}, { amount: 500 }),
    await decide(server, 'seller', {}, { amount: 900 }),
  ];
  const statuses = (): Promise<string[]> =>
    Promise.all(
      refs.map(
        async (ref) => (await server.admin('GET', `/api/v1/decisions/${ref}`)).json.approval.status,
      ),
    );
  await admin.navigate('Approvals');
  await admin.act('Deny', REASON, admin.row('amount: 900'));
  await admin.act('Approve', REASON, admin.row('amount: 500'));
  t.strictSame(await statuses(), ['approved', 'denied']);
  await admin.load(`/approvals/actions/${refs[0]}`);
  await admin.act('Withdraw', REASON);
  t.strictSame(await statuses(), ['withdrawn', 'denied']);
}

async function manageBudgets(t: Test, { server, admin }: Scene): Promise<void> {
  await spend(server, 'agents', '=cmd()', 12.5);
  const budgetState = async (): Promise<object> =>
    (await server.admin('GET', '/api/v1/budgets/agents?explain=%3Dcmd()')).json;
  await admin.load('/budgets/agents');
  await admin.sees('$12.50 reported in 30 days');
  const card = (name: string): ReturnType<ConsoleTab['row']> =>
    admin.page.getByRole('region', { name });
  matches(
    t,
    await admin.download('Export CSV', card('Current period')),
    containing(`"'=cmd()",100,12.5,0,87.5\r\n`),
  );
  matches(t, await admin.download('Export CSV', card('Daily usage')), containing(',12.5,0\r\n'));
  await admin.page.getByRole('link', { name: '=cmd()' }).click();
  await admin.page.getByRole('heading', { name: '=cmd()' }).waitFor();
  await admin.act('Set limit', { 'New limit': '20.07', ...REASON });
  await admin.act('Adjust', { Amount: '-2.5', ...REASON });
  matches(t, await budgetState(), { limit: 20_070_000, used: 10_000_000 });
  await admin.act('Remove override');
  matches(t, await budgetState(), { limit: 100_000_000 });
  const items = [{ budget: 'agents', subject: '=cmd()', amount: 3_000_000 }];
  await server.admin('POST', '/api/v1/holds', { id: 'stuck', items });
  await admin.load('/budgets/agents');
  await admin.page.getByRole('link', { name: '$3.00' }).click();
  await admin.act('Release', REASON, admin.row('stuck'));
  await admin.sees('No open holds');
  matches(t, await budgetState(), { used: 10_000_000, held: 0 });
}

async function manageGateways(t: Test, { server, admin }: Scene): Promise<void> {
  await admin.navigate('System', 'Gateways');
  const token = secretIn(await admin.act('Rotate', {}, admin.row('spare')));
  const status = async (): Promise<number> =>
    (await server.call('GET', '/api/v1/kill-list', { token })).status;
  t.equal(await status(), 200);
  await admin.act('Remove', { 'to confirm': 'spare' }, admin.row('spare'));
  t.equal(await status(), 401);
}

async function endSessions(t: Test, { server, admin, employee }: Scene): Promise<void> {
  await admin.load('/people/emma?tab=access');
  matches(t, await admin.act('Sign out everywhere'), containing('Ended 1 session'));
  await employee.sees('Your session has ended');
  await admin.navigate('My access', 'Devices and keys');
  await admin.press('End session');
  await admin.dialog.locator('[type=submit]').click();
  await admin.sees('Your session has ended');
  t.strictSame((await server.admin('GET', '/api/v1/sessions')).json.items, []);
}

/** In order: later ones use what earlier ones created, and the last signs everyone out. */
const JOURNEYS: Readonly<Record<string, (t: Test, scene: Scene) => Promise<void>>> = {
  'an administrator stops an agent and sees which gateways know': stopAgent,
  'an auditor finds the policy behind a denial': explainDenial,
  'an administrator offboards a user and gets a receipt': offboard,
  'an employee requests access and an approver decides': requestAccess,
  'devices are enrolled, rotated, killed and revoked': enrollDevice,
  'agent actions are approved, denied and withdrawn': settleDecisions,
  'budgets are charted, exported, overridden and adjusted': manageBudgets,
  'a gateway is rotated and removed': manageGateways,
  'sessions are ended': endSessions,
};

type SignIn = (user: string, group: string) => Promise<ConsoleTab>;

/** Runs every journey as a subtest. */
export async function runJourneys(t: Test, server: HaloServer, signIn: SignIn): Promise<void> {
  const admin = await signIn('olga', 'ops');
  const employee = await signIn('emma', 'dev');
  for (const [name, journey] of Object.entries(JOURNEYS)) {
    await t.test(name, async (t) => {
      await admin.page.keyboard.press('Escape');
      await journey(t, { server, admin, employee });
    });
  }
  t.strictSame([...admin.faults, ...employee.faults], []);
  await Promise.all([admin.close(), employee.close()]);
}
