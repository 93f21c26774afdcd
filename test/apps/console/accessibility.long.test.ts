/** Accessibility and phone width of the web console's screens, in Chromium. */
import t from 'tap';
import { hasChromium, startChromium } from '../../fixtures/http/chromium.js';
import { ConsoleTab } from '../../fixtures/http/console-tab.js';
import { requireInstalled } from '../../fixtures/installed.js';
import { runJourneys } from './journeys.js';
import { OTHER_SCREENS, seedMarkup, startConsoleServer } from './screens.js';

if (requireInstalled(t, 'chromium', hasChromium())) {
  const chromium = await startChromium([], 0);
  t.teardown(() => chromium.stop());

  t.test('every screen is accessible and fits a phone', async (t) => {
    const server = await startConsoleServer(t);
    // The journeys fill the screens with records in every state.
    await runJourneys(t, server, (user, group) => ConsoleTab.signIn(chromium, server, user, group));
    const paths = [...(await seedMarkup(server)), ...OTHER_SCREENS];
    const tab = await ConsoleTab.signIn(chromium, server, 'olga', 'ops');
    const { page } = tab;
    for (const [at, path] of paths.entries()) {
      // The screens share their components, so alternating covers each component in both themes.
      await page.emulateMedia({ colorScheme: at % 2 === 0 ? 'light' : 'dark' });
      await page.setViewportSize({ width: 1280, height: 800 });
      await tab.load(path);
      if (!OTHER_SCREENS.includes(path)) await tab.sees('‹U+202E›');
      t.strictSame(await tab.accessibilityFindings(), [], `${path} is accessible`);
      await page.setViewportSize({ width: 320, height: 640 });
      await tab.fitsWidth(320);
    }
    for (const button of ['Kill…', 'Menu', 'Search']) {
      await tab.press(button);
      await tab.dialog.waitFor();
      t.strictSame(await tab.accessibilityFindings(), [], `the dialog of ${button} is accessible`);
      await page.keyboard.press('Escape');
      await tab.dialog.waitFor({ state: 'hidden' });
      t.match(await page.evaluate('document.activeElement.outerHTML'), /^<button/, 'focus returns');
    }
    t.strictSame(tab.faults, []);
    await tab.close();
  });
}
