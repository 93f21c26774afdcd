/** Findings of secrets, in Chromium. */
import t from 'tap';
import { hasChromium, startChromium } from '../../fixtures/http/chromium.js';
import { ConsoleTab } from '../../fixtures/http/console-tab.js';
import { requireInstalled } from '../../fixtures/installed.js';
import { startConsoleServer } from './screens.js';

if (requireInstalled(t, 'chromium', hasChromium())) {
  const chromium = await startChromium([], 0);
  t.teardown(() => chromium.stop());

  t.test('a user closes their finding, and an administrator sees the others', async (t) => {
    const server = await startConsoleServer(t);
    const { token } = await server.createGateway('one');
    for (const [user, kind] of [
      ['bob', 'GitHub token'],
      ['cy', 'private key'],
    ]) {
      const origin = { agent: 'codex', session: '<b>1</b>', tool: 'exec', provider: 'openai' };
      const body = { user, kind, ...origin, digest: 'a'.repeat(64) };
      await server.call('POST', '/api/v1/secret-findings', { token, body });
    }
    const own = await ConsoleTab.signIn(chromium, server, 'bob', 'staff');
    await own.load('/me');
    await own.sees('Secrets to rotate');
    await own.sees('<b>1</b>');
    t.equal(await own.page.getByText('private key').count(), 0);
    await own.page.getByRole('button', { name: 'Close finding' }).click();
    await own.page.getByLabel('Resolution').selectOption('rotated');
    await own.page.getByRole('dialog').getByRole('button', { name: 'Close finding' }).click();
    await own.sees('Closed the finding as rotated');
    await own.close();

    const admin = await ConsoleTab.signIn(chromium, server, 'olga', 'ops');
    await admin.load('/');
    await admin.sees('A secret has reached a model provider');
    await admin.page.getByRole('link', { name: 'Open findings' }).click();
    await admin.sees('private key');
    t.equal(await admin.page.getByText('GitHub token').count(), 0);
    await admin.close();
  });

  t.test(
    'a user marks a hidden value as harmless, and an administrator for everyone',
    async (t) => {
      const server = await startConsoleServer(t);
      const { token } = await server.createGateway('one');
      const origin = { user: 'bob', tool: 'Read', place: '<b>fixture.js', provider: 'openai' };
      const body = { ...origin, kind: 'npm token', hidden: true };
      const report = (digit = 'a') =>
        server.call('POST', '/api/v1/secret-findings', {
          token,
          body: { ...body, digest: digit.repeat(64) },
        });
      const confirm = async ({ page }: ConsoleTab, name: string, scope?: string) => {
        await page.getByRole('button', { name }).click();
        if (scope !== undefined) await page.getByLabel('Harmless in').selectOption(scope);
        await page.getByRole('dialog').getByRole('button', { name }).click();
        await page.getByRole('button', { name: 'Done' }).click();
      };
      await report();
      const own = await ConsoleTab.signIn(chromium, server, 'bob', 'staff');
      await own.load('/me?tab=secrets');
      await own.sees('<b>fixture.js');
      await confirm(own, 'Mark as harmless');
      await own.sees('This user’s calls');
      await confirm(own, 'Remove mark');
      await own.sees('Secrets to rotate');

      await report('b');
      const admin = await ConsoleTab.signIn(chromium, server, 'olga', 'ops');
      await admin.load('/findings');
      await confirm(admin, 'Mark as harmless', 'everyone');
      await admin.close();
      await own.load('/me?tab=secrets');
      await own.sees('Everyone’s calls');
      t.equal(await own.page.getByRole('button', { name: 'Remove mark' }).count(), 0);
      await own.close();
    },
  );
}
