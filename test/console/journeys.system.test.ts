/** The web console's main journeys and screens, in Chromium, with the file backend. */
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { type Chromium, hasChromium, startChromium } from '../fixtures/http/chromium.js';
import { ConsoleTab, consolePolicy } from '../fixtures/http/console-tab.js';
import { requireInstalled } from '../fixtures/installed.js';
import { HaloServer, newInstallation } from '../fixtures/programs/halo-server.js';
import { decide, runJourneys, spend } from './journeys.js';

const MARKUP = '<img src=x onerror=alert(1)>/?#%\u202egpj';
const POLICY = consolePolicy();

/** Gives many kinds of records the same hostile name, and returns the screens that show it. */
async function seedMarkup(server: HaloServer): Promise<string[]> {
  const name = encodeURIComponent(MARKUP);
  const post = async (path: string, body: object): Promise<any> =>
    (await server.admin('POST', `/api/v1${path}`, body)).json;
  const { token } = await post('/enrollment-tokens', { user: MARKUP });
  const enrolled = await server.call('POST', '/api/v1/enroll', {
    body: { token, name: MARKUP, platform: MARKUP },
  });
  const report = { kind: 'device', at: new Date().toISOString(), data: { [MARKUP]: MARKUP } };
  await server.call('POST', '/api/v1/fleet/reports', {
    token: enrolled.json.credential,
    body: report,
  });
  const gateway = await post('/gateways', { name: MARKUP });
  const request = await post('/requests', {
    kind: 'role',
    item: 'auditor',
    user: MARKUP,
    reason: MARKUP,
  });
  const ref = await decide(server, MARKUP, { owner: MARKUP }, { amount: 500 });
  await spend(server, 'agents', MARKUP, 99);
  await server.admin('PUT', `/api/v1/kill-list/agent/${name}`, { reason: MARKUP });
  const names = ['user', 'team', 'agent', 'model', 'session', 'reason'].map((key) => [key, MARKUP]);
  const call = { requestId: 'req_1', at: report.at, kind: 'model', outcome: 'killed', microusd: 5 };
  const records = [{ ...call, ...Object.fromEntries(names), kill: `agent:${MARKUP}` }];
  await server.call('POST', '/api/v1/calls', {
    token: gateway.token,
    body: { batchId: 'markup', records },
  });
  return [
    ...[`/spend?model=${name}`, `/activity?requestId=req_1&session=${name}`, `/agents/${name}`],
    ...['', '/kill-list', '/approvals', '/budgets', '/people', '/devices', '/gateways', '/audit'],
    ...[`/kill-list/agent/${name}`, `/approvals/requests/${request.id}`, `/audit/${ref}`],
    ...['/budgets/agents', `/budgets/agents/${name}`, `/people/${name}`],
    ...[`/devices/${enrolled.json.device.id}`, `/gateways/${gateway.id}`, '/fleet'],
  ];
}

async function screens(t: Test, chromium: Chromium, server: HaloServer): Promise<void> {
  const withMarkup = await seedMarkup(server);
  const tab = await ConsoleTab.signIn(chromium, server, 'olga', 'ops');
  t.teardown(() => tab.close());
  const { page } = tab;
  for (const [at, path] of [...withMarkup, '/system', '/me', '/missing/page'].entries()) {
    // The screens share their components, so alternating covers each component in both themes.
    await page.emulateMedia({ colorScheme: at % 2 === 0 ? 'light' : 'dark' });
    await page.setViewportSize({ width: 1280, height: 800 });
    await tab.load(path);
    if (withMarkup.includes(path)) await tab.sees(MARKUP.replace('\u202e', '‹U+202E›'));
    t.notMatch(await page.textContent('body'), '\u202e', `${path} has no bidirectional control`);
    t.same(await tab.accessibilityFindings(), [], `${path} is accessible`);
    await page.setViewportSize({ width: 320, height: 640 });
    await page.waitForFunction('document.documentElement.scrollWidth <= 320');
  }
  for (const button of ['Kill…', 'Menu', 'Search']) {
    await tab.press(button);
    t.same(await tab.accessibilityFindings(), [], `the dialog of ${button} is accessible`);
    await page.keyboard.press('Escape');
    t.match(await page.evaluate('document.activeElement.outerHTML'), /^<button/, 'focus returns');
  }
  t.same(tab.faults, []);
}

async function steadyRows(t: Test, chromium: Chromium, server: HaloServer): Promise<void> {
  const tab = await ConsoleTab.signIn(chromium, server, 'vera', 'staff');
  t.teardown(() => tab.close());
  await tab.navigate('Kill list');
  const lift = tab.page.getByRole('button', { name: 'Lift' });
  await lift.focus();
  const before = await lift.boundingBox();
  await server.admin('PUT', '/api/v1/kill-list/agent/newer', { reason: 'a test' });
  await tab.sees('Show updates');
  t.same(await lift.boundingBox(), before);
  await tab.page.keyboard.press('Enter');
  await tab.sees('This needs the admin role.', tab.dialog);
}

if (requireInstalled(t, 'chromium', hasChromium())) {
  const chromium = await startChromium([], 0);
  t.teardown(() => chromium.stop());

  t.test('the console works with the file backend', async (t) => {
    const installation = newInstallation();
    const server = await HaloServer.start(
      installation,
      ['--data-dir', join(installation.directory, 'data')],
      ['--dev', ...POLICY],
    );
    t.teardown(() => server.stop());
    await runJourneys(t, server, (user, group) => ConsoleTab.signIn(chromium, server, user, group));
    await t.test('every screen shows markup as text, is accessible and fits a phone', (t) =>
      screens(t, chromium, server),
    );
    await t.test('a poll keeps the focused row in place; a locked action shows why', (t) =>
      steadyRows(t, chromium, server),
    );
  });
}
