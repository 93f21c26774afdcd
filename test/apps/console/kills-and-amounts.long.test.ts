/** Kills and limits do what was meant, in `halo` and in the console, on a real server. */

import { appendFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { runHalo } from '#apps/halo/program.js';
import { hasChromium, startChromium } from '../../fixtures/http/chromium.js';
import { ConsoleTab, consolePolicy } from '../../fixtures/http/console-tab.js';
import { scimOf } from '../../fixtures/http/scim-client.js';
import { requireInstalled } from '../../fixtures/installed.js';
import { containing, matches } from '../../fixtures/match.js';
import { eventually, HaloServer, newInstallation } from '../../fixtures/programs/halo-server.js';
import { runInProcess } from '../../fixtures/programs/run-in-process.js';

const WITHIN_MS = 20_000;
const REASON = ['--reason', 'stolen'];

const installation = newInstallation();
const policy = consolePolicy();
appendFileSync(
  join(policy[1]!, 'budgets.yaml'),
  '  - {name: laptops, per: device, unit: microusd, period: day, limit: $5}\n' +
    '  - {name: prompt, per: prompt, unit: microusd, limit: $1}\n',
);
const storage = ['--data-dir', join(installation.directory, 'data')];
const SCIM_TOKEN = 'halo_scim_of-a-test-with-40-characters-0000';
const scimFile = join(installation.directory, 'scim-token');
writeFileSync(scimFile, `okta:${SCIM_TOKEN}`, { mode: 0o600 });
const options = ['--dev', '--scim-token-file', scimFile, ...policy];
const server = await HaloServer.start(installation, storage, options);
t.teardown(() => server.stop());

const access = ['--url', server.url, '--token-file', installation.tokenFile];
const halo = (...args: string[]) => runInProcess(runHalo, [...args, ...access]);
const get = async (path: string): Promise<any> =>
  (await server.admin('GET', `/api/v1${path}`)).json;
const killed = async (): Promise<string[]> =>
  (await get('/kill-list')).entries.map(({ id }: any) => id);
const putKill = (target: string) =>
  server.admin('PUT', `/api/v1/kill-list/${target}`, { reason: 'r' });

async function enroll(user: string, name: string): Promise<{ id: string; credential: string }> {
  const { token } = (await server.admin('POST', '/api/v1/enrollment-tokens', { user })).json;
  const body = { token, name, platform: 'linux' };
  const { device, credential } = (await server.call('POST', '/api/v1/enroll', { body })).json;
  return { id: device.id, credential };
}

async function liftAll(): Promise<void> {
  for (const { kind, id } of (await get('/kill-list')).entries) await halo('lift', kind, id);
}

const former = await enroll('ann', 'ann-laptop');
await halo('devices', 'revoke', former.id, ...REASON);
const laptop = await enroll('ann', 'Ann-Laptop');
await enroll('ann', 'ann-laptop-2');
const twins = [await enroll('bob', 'macbook'), await enroll('cy', 'MacBook')];
const impostor = await enroll('eve', laptop.id);

t.test('a device is killed and lifted by its name, and its ID is stored', async (t) => {
  const err = containing(`ann-laptop is the device ${laptop.id} of ann\n`);
  matches(t, await halo('kill', 'device', 'ann-laptop', ...REASON), { exitCode: 0, err });
  t.strictSame(await killed(), [laptop.id]);
  t.equal(await server.authenticate(laptop.credential), 'device_killed');
  await putKill('device/ann-laptop');
  await halo('lift', 'device', 'ann-laptop');
  t.strictSame(await killed(), [laptop.id], 'the literal entry is lifted first');
  await halo('lift', 'device', 'ann-laptop');
  t.equal(await server.authenticate(laptop.credential), 'in');
});

t.test('an ID wins over a name, and a shared name changes nothing', async (t) => {
  matches(t, await get(`/device-names/${laptop.id}`), { items: [{ id: laptop.id }] });
  for (const command of [
    ['kill', 'device'],
    ['devices', 'revoke'],
  ]) {
    const { exitCode, err } = await halo(...command, 'macbook', ...REASON);
    t.equal(exitCode, 1);
    t.match(
      err,
      new RegExp(`${twins[0]?.id} +bob.*\n${twins[1]?.id} +cy.*\n.*nothing was changed`),
    );
  }
  for (const { credential } of [...twins, impostor])
    t.equal(await server.authenticate(credential), 'in');
  t.strictSame(await killed(), []);
});

t.test('the other commands that take a device accept its name', async (t) => {
  for (const command of ['devices', 'fleet']) {
    matches(t, await halo(command, 'show', 'ann-laptop'), {
      exitCode: 0,
      out: containing(laptop.id),
    });
  }
  matches(t, await halo('devices', 'show', 'nothing'), { exitCode: 1, err: /device_not_found/ });
  const setLimit = (amount: string) =>
    halo('budget', 'limit', 'laptops', 'ann-laptop', amount, ...REASON);
  matches(t, await setLimit('$2.000'), { exitCode: 2, err: /\$2\.000 is ambiguous/ });
  matches(t, await setLimit('$2'), { exitCode: 0 });
  t.equal((await get(`/budgets/laptops?explain=${laptop.id}`)).limit, 2_000_000);
  await halo('check', 'Device::ann-laptop', 'tool:call', 'Tool::pay');
  const tail = await halo('audit', 'tail', '--principal', 'Device::ann-laptop', '--json');
  matches(t, tail.out, containing(laptop.id));
  t.match((await halo('user', 'list', '--search', 'an')).out, /^USER .*\nann +active +2 +0 +-\n$/);
});

t.test('a kill that matches nothing is marked, and one in advance raises no alert', async (t) => {
  const wait = [...REASON, '--wait', '--connected-only'];
  matches(t, await halo('kill', 'agents', 'coder', ...wait), {
    exitCode: 1,
    err: /the kill is stored, but stops nothing now/,
    out: /\nmatches +nothing\. The kind agents is not built in\. Did you mean agent\?\n$/,
  });
  const unmatched = ['device/next-laptop', 'user/newcomer', 'model/a*', 'mandate/none'];
  const matching = ['user/bob', `device/${former.id}`, 'pool/blue', 'region/eu'];
  for (const target of [...unmatched, ...matching]) await putKill(target);
  const { entries } = JSON.parse((await halo('kill', 'list', '--json')).out);
  t.strictSame(
    entries.filter((one: any) => one.unmatched).map(({ kind, id }: any) => `${kind}/${id}`),
    ['agents/coder', ...unmatched],
  );
  t.match((await halo('kill', 'list')).out, /^user +newcomer .* matches nothing\./m);
  const shown = async () => (await halo('status')).out.match(/^warning: .*kill/gm)?.length;
  await eventually(async () => (await shown()) === 5, WITHIN_MS, 'five problems');
  const alerts = async () =>
    /^halo_problems\{code="name_unmatched".* (\d+)$/m.exec(
      await (await fetch(`${server.metricsUrl}/metrics`)).text(),
    )?.[1];
  t.equal(await alerts(), undefined);
  await putKill('device/ann-laptop');
  await eventually(async () => (await alerts()) === '1', WITHIN_MS, 'an alert for a device name');
  // A killed user cannot enroll, but a gateway can still report their earlier usage.
  const { items: budgets } = await get('/budgets');
  const { name: budget } = budgets.find(({ subjects }: any) => subjects === 'user');
  const records = [{ budget, subject: 'newcomer', amount: 1, at: new Date().toISOString() }];
  t.equal((await server.admin('POST', '/api/v1/usage', { batchId: 'late', records })).status, 200);
  t.strictSame((await get('/names/kills?kind=user&id=newcomer')).items, [], 'it has appeared');
  await liftAll();
});

t.test('a device that is killed as an agent is marked', async (t) => {
  await putKill('agent/ann-laptop');
  matches(t, (await get('/names/kills')).items, [{ kind: 'agent', detail: /use the kind device/ }]);
  await liftAll();
});

async function killForm(t: Test, tab: ConsoleTab): Promise<void> {
  const { dialog } = tab;
  await tab.navigate('Kill list');
  await tab.press('Add a kill');
  await tab.fill({ 'Name or ID': 'macbook', Reason: 'stolen' });
  await tab.sees('macbook is a device', dialog);
  t.equal(await dialog.getByText('Check the spelling').count(), 0);
  await tab.fill({ Kind: 'Device' });
  await tab.sees('2 devices are named macbook', dialog);
  await dialog.locator('[type=submit]').click();
  await tab.sees('Nothing was changed', dialog);
  t.strictSame(await killed(), []);
  await tab.fill({ 'Name or ID': 'ann-laptop' });
  await tab.sees('Ann-Laptop, a device of ann', dialog);
  await tab.submit();
  await tab.sees('Killed device Ann-Laptop of ann', dialog);
  t.strictSame(await killed(), [laptop.id]);
  await tab.press('Done');
  await tab.press('Add a kill');
  await tab.submit({ Kind: 'Device', 'Name or ID': 'ghost', Reason: 'in advance' });
  await tab.sees('This kill matches nothing', dialog);
  t.equal(await dialog.getByText('Killed device').count(), 0);
  await tab.press('Done');
  await tab.sees('Matches nothing', tab.row('ghost'));
  t.equal(await tab.page.getByText('Matches nothing').count(), 1);
  await tab.navigate('Overview');
  await tab.row('unknown device ghost').getByRole('link', { name: 'Open kill' }).click();
  await tab.sees('This kill matches nothing');
}

async function earlierKills(t: Test, tab: ConsoleTab): Promise<void> {
  const { dialog } = tab;
  const shorten = dialog.getByLabel('Shorten it');
  const killOfAnn = async () =>
    (await get('/kill-list')).entries.find(({ id }: any) => id === 'ann');
  const brief = { Kind: 'User', 'Name or ID': 'ann', Reason: 'cost', Duration: '15 minutes' };
  await liftAll();
  await halo('kill', 'user', 'ann', ...REASON);
  await halo('kill', 'user', 'bob', '--reason', 'leaver');
  await tab.load('/kill-list');
  await tab.press('Add a kill');
  await tab.fill({ ...brief, 'Name or ID': 'bob' });
  await shorten.check();
  await tab.fill(brief);
  await tab.sees('Reason: stolen', dialog);
  t.notOk(await shorten.isChecked(), 'the choice applies to one target');
  await tab.submit();
  await tab.sees(/The earlier kill by .* stays/, dialog);
  t.equal((await killOfAnn()).expiresAt, undefined);
  await tab.press('Done');

  await tab.press('Add a kill');
  await tab.fill(brief);
  await shorten.check();
  await halo('kill', 'user', 'ann', '--reason', 'still stolen');
  await halo('kill', 'user', 'cy', '--reason', 'marks the reload');
  await tab.sees('marks the reload');
  await dialog.locator('[type=submit]').click();
  await tab.sees('The target has been killed again', dialog);
  t.equal((await killOfAnn()).expiresAt, undefined, 'a kill after the choice is not shortened');
  await tab.press('Cancel');
  await halo('lift', 'user', 'cy');

  await tab.press('Add a kill');
  await tab.fill(brief);
  await shorten.check();
  await tab.submit();
  await tab.sees('was shortened', dialog);
  t.ok((await killOfAnn()).expiresAt);
  await tab.press('Done');

  await tab.sees('cost', tab.row('ann'));
  await tab.press('Lift', tab.row('ann'));
  await halo('kill', 'user', 'ann', '--reason', 'once more');
  await tab.sees('once more', tab.row('ann'));
  await dialog.locator('[type=submit]').click();
  await tab.sees('The target has been killed again', dialog);
  t.ok(await killOfAnn(), 'the dialog keeps its kill, although the page behind it has reloaded');
  await tab.press('Cancel');
  await tab.act('Lift', {}, tab.row('ann'));
  t.strictSame(await killed(), ['bob']);
  await liftAll();
}

async function killCauses(t: Test, tab: ConsoleTab): Promise<void> {
  const address = 'lou@example.com';
  const scim = scimOf(server, SCIM_TOKEN);
  const person = { userName: 'lou', emails: [{ value: address, primary: true }] };
  const { id } = (await scim('POST', '/Users', person)).json;
  await halo('kill', 'user', address, '--reason', 'Last day', '--expires-in', '2d', '--yes');
  await scim('PUT', `/Users/${id}`, { ...person, active: false });
  await tab.load('/kill-list');
  for (const cause of ['Last day', 'deactivated by okta']) await tab.sees(cause, tab.row(address));
  await tab.press('Lift', tab.row(address));
  await tab.sees('The user stays killed, because SCIM', tab.dialog);
  await tab.submit();
  await tab.sees('reactivate the user at the identity provider', tab.dialog);
  t.strictSame(await tab.accessibilityFindings(), []);
  await tab.press('Done');
  t.strictSame(await killed(), [address]);
  await tab.page.getByText('Last day').waitFor({ state: 'detached' });
  await tab.act('Lift', {}, tab.row(address));
  t.strictSame(await killed(), [], 'the only cause can be lifted');
  t.match((await halo('lift', 'user', 'lou')).err, /because they are deprovisioned/);
}

async function amountForms(t: Test, tab: ConsoleTab): Promise<void> {
  const { dialog } = tab;
  const limit = async (): Promise<number> =>
    (await get(`/budgets/laptops?explain=${laptop.id}`)).limit;
  await tab.load('/budgets/laptops');
  await tab.page.getByRole('button', { name: /limit/i }).first().click();
  await tab.fill({ Device: 'ann-laptop', Reason: 'a test' });
  const rejected = {
    '750,50': 'with a point before the cents',
    '2.000': 'ambiguous',
    '-1': 'zero or more',
  };
  for (const [typed, error] of Object.entries(rejected)) {
    await tab.fill({ 'New limit': typed });
    await tab.sees(error, dialog);
    t.equal(await dialog.locator('input:invalid').count(), 1, `${typed} cannot be saved`);
  }
  await tab.fill({ 'New limit': '$1,750.25' });
  await tab.sees('one thousand seven hundred fifty dollars and twenty-five cents per day', dialog);
  t.strictSame(await tab.accessibilityFindings(), []);
  await tab.submit();
  t.equal(await limit(), 1_750_250_000);
  await tab.load(`/budgets/laptops/${laptop.id}`);
  await tab.press('Adjust');
  await tab.fill({ Amount: '-0.5' });
  await tab.sees('Usage per day will fall by fifty cents.', dialog);
  await tab.load('/me');
  await tab.press('Ask for more');
  await tab.fill({ 'Amount to add': '20' });
  await tab.sees('The limit would rise by twenty dollars per month.', dialog);
  await tab.press('Cancel');
  await tab.press('Change cap');
  await tab.fill({ 'Cap per prompt': '1.01' });
  await tab.sees('The cap will be one dollar and one cent per prompt.', dialog);
}

async function namesInUrls(t: Test, tab: ConsoleTab): Promise<void> {
  const { page } = tab;
  const twin = twins[1]!.id;
  const screens = ['/devices', '/kill-list/device', '/budgets/laptops'];
  for (const screen of screens) {
    await tab.load(`${screen}/ann-laptop`);
    await page.waitForURL(`**${screen}/${laptop.id}`);
    await page.getByRole('heading', { name: 'Ann-Laptop', exact: true }).waitFor();
    await tab.load(`${screen}/macbook`);
    await tab.sees('2 devices are named macbook');
    await page.getByRole('link', { name: twin }).click();
    await page.waitForURL(`**${screen}/${twin}`);
  }
  await tab.load('/devices/nothing');
  await tab.sees('device_not_found');
  await tab.load('/budgets/laptops?q=ann-lap');
  await tab.sees('Ann-Laptop of ann');
  await tab.load('/budgets/agents/ann-laptop');
  await tab.sees('Current period');
  t.match(page.url(), /ann-laptop$/, 'the subjects of other budgets are not devices');
  await putKill('device/ann-laptop');
  await tab.load('/kill-list/device/ann-laptop');
  await tab.sees('This kill matches nothing');
  t.match(page.url(), /ann-laptop$/, 'a literal entry can still be opened and lifted');
}

async function namesInAuditLog(t: Test, tab: ConsoleTab): Promise<void> {
  const namesake = await enroll('eve', 'rogue');
  await putKill('agent/rogue');
  await putKill(`device/${namesake.id}`);
  await tab.load('/audit?kind=kill-list.killed');
  await tab.page.getByLabel('Target').fill('rogue');
  await tab.sees('Includes the records of rogue, a device of eve');
  const records = tab.page.locator('tbody tr');
  await eventually(async () => (await records.count()) === 2, WITHIN_MS, 'both kills');
  await tab.page.getByLabel('Target').fill('macbook');
  await tab.sees('2 devices are named macbook');
  t.strictSame(await tab.accessibilityFindings(), []);
  await tab.page.getByRole('link', { name: twins[0]!.id }).click();
  await tab.page.waitForURL(new RegExp(`target=${twins[0]!.id}`));
}

if (requireInstalled(t, 'chromium', hasChromium())) {
  t.test('in the console', async (t) => {
    const chromium = await startChromium([], 0);
    t.teardown(() => chromium.stop());
    const tab = await ConsoleTab.signIn(chromium, server, 'olga', 'ops');
    await t.test('the kill form resolves names, and marks the rest', (t) => killForm(t, tab));
    await t.test('no dialog undoes a kill by accident', (t) => earlierKills(t, tab));
    await t.test('a lift ends one cause, and shows what remains', (t) => killCauses(t, tab));
    await t.test('forms reject ambiguous amounts, and repeat others', (t) => amountForms(t, tab));
    await t.test('URLs take the name of a device', (t) => namesInUrls(t, tab));
    await t.test('a device’s name adds its records to a target’s', (t) => namesInAuditLog(t, tab));
    t.strictSame(tab.faults, []);
    await tab.close();
  });
}
