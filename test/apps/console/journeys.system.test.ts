/** The web console's main journeys and screens, in Chromium, with the file backend. */
import t, { type Test } from 'tap';
import { type Chromium, hasChromium, startChromium } from '../../fixtures/http/chromium.js';
import { ConsoleTab } from '../../fixtures/http/console-tab.js';
import { requireInstalled } from '../../fixtures/installed.js';
import type { HaloServer } from '../../fixtures/programs/halo-server.js';
import { runJourneys } from './journeys.js';
import { MARKUP, OTHER_SCREENS, seedMarkup, startConsoleServer } from './screens.js';

async function screens(t: Test, chromium: Chromium, server: HaloServer): Promise<void> {
  const withMarkup = await seedMarkup(server);
  const tab = await ConsoleTab.signIn(chromium, server, 'olga', 'ops');
  t.teardown(() => tab.close());
  for (const path of [...withMarkup, ...OTHER_SCREENS]) {
    await tab.load(path);
    if (withMarkup.includes(path)) await tab.sees(MARKUP.replace('\u202e', '‹U+202E›'));
    const text = await tab.page.textContent('body');
    t.notMatch(text, '\u202e', `${path} has no bidirectional control`);
  }
  t.strictSame(tab.faults, []);
}

async function steadyRows(t: Test, chromium: Chromium, server: HaloServer): Promise<void> {
  const tab = await ConsoleTab.signIn(chromium, server, 'vera', 'staff');
  t.teardown(() => tab.close());
  await tab.navigate('Kill list');
  const lift = tab.page.getByRole('button', { name: 'Lift' });
  await lift.waitFor();
  // The row moves while the parts above it load.
  await tab.settled();
  await lift.focus();
  const before = await lift.boundingBox();
  await server.admin('PUT', '/api/v1/kill-list/agent/newer', { reason: 'a test' });
  await tab.sees('Show updates');
  t.strictSame(await lift.boundingBox(), before);
  await tab.page.keyboard.press('Enter');
  await tab.sees('This needs the admin role.', tab.dialog);
}

async function lazyScreens(t: Test, chromium: Chromium, server: HaloServer): Promise<void> {
  const tab = await ConsoleTab.signIn(chromium, server, 'newcomer', 'dev');
  t.teardown(() => tab.close());
  const { page } = tab;
  t.equal(await page.locator('main button').first().textContent(), 'Enroll a device');
  // As from a replica of another version: each script is missing on the first attempt.
  const seen = new Set<string>();
  await page.route(/assets\/(chunk|my-access)-/, (route) => {
    const { pathname } = new URL(route.request().url());
    if (seen.has(pathname)) return route.continue();
    seen.add(pathname);
    return route.fulfill({ status: 404 });
  });
  await tab.load('/me');
  await tab.sees('No devices yet');
  await page.route(/assets\/models-/, (route) => route.fulfill({ status: 404 }));
  await page.goto(`${server.url}/console/models`);
  await tab.sees('The screen could not be loaded');
  await tab.navigate('My access');
  await tab.sees('No devices yet');
}

if (requireInstalled(t, 'chromium', hasChromium())) {
  const chromium = await startChromium([], 0);
  t.teardown(() => chromium.stop());

  t.test('the console works with the file backend', async (t) => {
    const server = await startConsoleServer(t);
    await runJourneys(t, server, (user, group) => ConsoleTab.signIn(chromium, server, user, group));
    await t.test('every screen shows markup as text', (t) => screens(t, chromium, server));
    await t.test('a new user is offered enrollment first; missing scripts are retried', (t) =>
      lazyScreens(t, chromium, server),
    );
    await t.test('a poll keeps the focused row in place; a locked action shows why', (t) =>
      steadyRows(t, chromium, server),
    );
  });
}
