/** The enrollment dialog, in Chromium. */
import t from 'tap';
import { hasChromium, startChromium } from '../../fixtures/http/chromium.js';
import { ConsoleTab } from '../../fixtures/http/console-tab.js';
import { requireInstalled } from '../../fixtures/installed.js';
import { containing, matches } from '../../fixtures/match.js';
import { pause } from '../../fixtures/programs/halo-server.js';
import { startConsoleServer } from './screens.js';

if (requireInstalled(t, 'chromium', hasChromium())) {
  const chromium = await startChromium([], 0);
  t.teardown(() => chromium.stop());

  t.test(
    'the first command that it shows has the agents, however slow their list is',
    async (t) => {
      const tab = await ConsoleTab.signIn(chromium, await startConsoleServer(t), 'olga', 'ops');
      await tab.page.route(/\/api\/v1\/catalog$/, async (route) => {
        await pause(1_500);
        await route.fulfill({ json: { items: [{ models: [{ dialect: 'anthropic' }] }] } });
      });
      await tab.load('/devices');
      const fields = { User: 'bob', 'Device name': 'laptop', Platform: 'Linux' };
      matches(t, await tab.act('Enroll a device', fields), containing('setup claude-code'));
      await tab.close();
    },
  );
}
