/** The layout of the console's widest table, in Chromium. */
import t from 'tap';
import { hasChromium, startChromium } from '../../fixtures/http/chromium.js';
import { ConsoleTab } from '../../fixtures/http/console-tab.js';
import { requireInstalled } from '../../fixtures/installed.js';
import { seedMarkup, startConsoleServer } from './screens.js';

const OVERFLOW =
  "document.querySelector('.rows table').offsetWidth - document.querySelector('.rows').offsetWidth";

if (requireInstalled(t, 'chromium', hasChromium())) {
  const chromium = await startChromium([], 0);
  t.teardown(() => chromium.stop());

  t.test('spend by tier stays inside its card at every width', async (t) => {
    const server = await startConsoleServer(t);
    await seedMarkup(server);
    const tab = await ConsoleTab.signIn(chromium, server, 'olga', 'ops');
    await tab.load('/spend?by=tier');
    await tab.sees('1-hour writes');
    for (const width of [800, 1024, 1100, 1200, 1280]) {
      await tab.page.setViewportSize({ width, height: 800 });
      t.equal(await tab.page.evaluate(OVERFLOW), 0, `at ${width} pixels`);
    }
    await tab.close();
  });
}
