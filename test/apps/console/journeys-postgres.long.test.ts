/** The web console's main journeys, in Chromium, with PostgreSQL and an identity provider. */
import t from 'tap';
import { hasChromium, startChromium } from '../../fixtures/http/chromium.js';
import { ConsoleTab, consolePolicy } from '../../fixtures/http/console-tab.js';
import { IdentityProvider } from '../../fixtures/http/identity-provider.js';
import { requireInstalled } from '../../fixtures/installed.js';
import { freePort } from '../../fixtures/postgres/server.js';
import { startReplicas } from '../../fixtures/programs/halo-cluster.js';
import { runJourneys } from './journeys.js';

if (requireInstalled(t, 'chromium', hasChromium())) {
  const chromium = await startChromium([], 0);
  t.teardown(() => chromium.stop());

  t.test('the console works with PostgreSQL', async (t) => {
    // Login links exist only with the file backend, so these users come from an identity provider.
    const listen = `127.0.0.1:${await freePort()}`;
    const origin = `http://${listen}`;
    const groups = new Map<string, string[]>();
    const provider = await IdentityProvider.start({
      origin,
      claims: (email) => ({ email, email_verified: true, groups: groups.get(email) }),
    });
    t.teardown(() => provider.stop());
    const halo = await startReplicas(1, [
      ...provider.serverOptions(t.testdir()),
      ...consolePolicy(),
      '--listen',
      listen,
    ]);
    t.teardown(() => halo.stop());
    await runJourneys(t, halo.servers[0]!, async (user, group) => {
      groups.set(user, [group]);
      provider.account = user;
      const tab = await ConsoleTab.open(chromium, origin);
      await tab.page.goto(`${origin}/auth/login?return=/console`);
      await tab.settled();
      return tab;
    });
  });
}
