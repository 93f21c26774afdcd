/** The console when things change under it: two replicas behind the shipped nginx, with SSO. */
import { join } from 'node:path';
import t from 'tap';
import { hasChromium, startChromium } from '../../fixtures/http/chromium.js';
import { ConsoleTab, consolePolicy } from '../../fixtures/http/console-tab.js';
import { IdentityProvider } from '../../fixtures/http/identity-provider.js';
import { HALOS_HOST, HOST, hasNginx, startNginx } from '../../fixtures/http/nginx.js';
import { TcpProxy } from '../../fixtures/http/tcp-proxy.js';
import { requireInstalled } from '../../fixtures/installed.js';
import { matches } from '../../fixtures/match.js';
import { startReplicas } from '../../fixtures/programs/halo-cluster.js';
import {
  ADMIN_TOKEN,
  afterOutage,
  HaloServer,
  newInstallation,
} from '../../fixtures/programs/halo-server.js';

const HOME = `https://${HALOS_HOST}`;
const portOf = (url: string): number => Number(new URL(url).port);

if (requireInstalled(t, 'chromium', hasChromium()) && requireInstalled(t, 'nginx', hasNginx())) {
  const policy = consolePolicy();
  const installation = newInstallation();
  const single = await HaloServer.start(
    installation,
    ['--data-dir', join(installation.directory, 'data')],
    ['--dev', '--session-idle', '1min', ...policy],
  );
  t.teardown(() => single.stop());
  const provider = await IdentityProvider.start({ origin: HOME });
  t.teardown(() => provider.stop());
  const halo = await startReplicas(0, [
    ...provider.serverOptions(t.testdir()),
    ...policy,
    '--cookie-domain',
    'example.com',
  ]);
  t.teardown(() => halo.stop());
  const database = await TcpProxy.start({ host: '127.0.0.1', port: portOf(halo.database.url) });
  t.teardown(() => database.stop());
  const addReplica = (port = 0): Promise<HaloServer> =>
    halo.add(['--listen', `127.0.0.1:${port}`], database.urlOf(halo.database.url));
  const replicas = (await Promise.all([addReplica(), addReplica()])).map(({ url }) => portOf(url));
  const nginx = await startNginx({
    replicas,
    application: portOf(single.url),
    people: true,
    halos: true,
  });
  t.teardown(() => nginx.stop());
  const chromium = await startChromium([HALOS_HOST, HOST], nginx.port);
  t.teardown(() => chromium.stop());
  // The shortest idle timeout is a minute, so this tab polls while the other tests run.
  const idle = await ConsoleTab.signIn(chromium, single, 'ida', 'dev');
  const tab = await ConsoleTab.open(chromium, HOME);
  const { page } = tab;

  t.test('a shared link survives the sign-in, and both replicas are listed', async (t) => {
    await tab.load('/devices?status=revoked&user=a%26b');
    t.strictSame(await tab.accessibilityFindings(), []);
    await page.getByRole('link', { name: 'Sign in with SSO' }).click();
    await tab.sees('No devices match');
    t.equal(page.url(), `${HOME}/console/devices?status=revoked&user=a%26b`);
    await tab.navigate('System');
    await page
      .getByRole('table', { name: 'Replicas' })
      .getByText('Ready', { exact: true })
      .nth(1)
      .waitFor();
  });

  t.test('polls are compressed, conditional and marked as background', async (t) => {
    matches(t, (await page.reload())?.headers(), { 'content-encoding': 'br' });
    const poll = await page.waitForResponse(/\/api\/v1\/me\?background=1$/);
    t.equal(poll.status(), 304);
  });

  t.test('a change whose response is lost is retried and applied once', async (t) => {
    await tab.navigate('System', 'Gateways');
    await page.evaluate(`{
      const send = fetch;
      window.fetch = async (url, options) => {
        const response = await send(url, options);
        if (options.method !== 'POST') return response;
        window.fetch = send;
        throw new TypeError('the connection broke');
      };
    } true`);
    matches(t, await tab.act('Create gateway', { Name: 'edge' }), /Audit reference: ev_/);
    t.equal((await halo.servers[0]!.admin('GET', '/api/v1/gateways')).json.items.length, 1);
  });

  t.test('a missing asset is retried, and then a reload is offered', async (t) => {
    await page.route(/assets\/(app|style)-\w+\.\w+$/, (route) => route.fulfill({ status: 404 }));
    await tab.load('/gateways');
    t.equal(await page.evaluate('getComputedStyle(document.body).margin'), '0px');
    await page.route(/assets\/app-/, (route) => route.fulfill({ status: 404 }));
    await page.reload();
    await tab.sees('The console could not be loaded');
    await page.unrouteAll();
    await page.getByRole('link', { name: 'Reload' }).click();
    await tab.sees('edge');
  });

  t.test('a storage outage keeps the data, shows its age and never asks to sign in', async (t) => {
    database.refuse();
    await tab.sees('Gateways keep enforcing their last kill list');
    await tab.press('Kill…');
    await tab.fill({ 'Name or ID': 'runaway', Reason: 'a test' });
    await tab.dialog.locator('[type=submit]').click();
    await tab.sees('The change is not confirmed');
    await tab.sees(/^503 \w+/);
    await tab.sees(/Last updated \d+ seconds ago/);
    t.ok(await tab.row('edge').isVisible());
    database.heal();
    // The banner disappears as soon as one replica is back, but the next request may reach either.
    for (const server of halo.servers)
      await afterOutage(() => server.admin('GET', '/api/v1/kill-list'));
    await page.getByText('Halos is unavailable').waitFor({ state: 'detached' });
    await tab.submit();
    await tab.press('Done');
    matches(t, (await halo.servers[1]!.admin('GET', '/api/v1/kill-list')).json.entries, [
      { id: 'runaway' },
    ]);
  });

  t.test('an open tab recovers from a restart, while nginx shows styled error pages', async (t) => {
    await Promise.all(halo.servers.map((server) => server.stop('SIGKILL')));
    await tab.sees('Halos is unavailable');
    const other = await page.context().newPage();
    for (const [url, status] of [
      [`${HOME}/console`, 502],
      [`https://${HOST}/report.pdf`, 503],
    ] as const) {
      t.equal((await other.goto(url))?.status(), status);
      t.match(await other.textContent('main'), /Halos is unavailable[\s\S]*request \w{32}/);
      t.equal(await other.evaluate('getComputedStyle(document.body).margin'), '0px', 'styled');
    }
    await other.close();
    await Promise.all(replicas.map((port) => addReplica(port)));
    await page.getByText('Halos is unavailable').waitFor({ state: 'detached' });
    await halo.servers.at(-1)!.admin('POST', '/api/v1/gateways', { name: 'after-restart' });
    await page.mouse.move(0, 0);
    await tab.sees('after-restart');
  });

  t.test(
    'signing out reaches the provider, and an admin token is kept in memory only',
    async (t) => {
      await tab.press('Sign out');
      await page.waitForURL((url) => !url.pathname.startsWith('/console'));
      t.strictSame((await halo.servers.at(-1)!.admin('GET', '/api/v1/sessions')).json.items, []);
      await tab.load('/gateways');
      await page.getByLabel('Admin token').fill('x'.repeat(40));
      await tab.press('Use token');
      await tab.sees('Halos did not accept this token');
      await page.getByLabel('Admin token').fill(` ${ADMIN_TOKEN} `);
      await tab.press('Use token');
      await tab.sees('edge');
      t.notMatch(JSON.stringify(await page.context().storageState()), ADMIN_TOKEN);
      await page.reload();
      await tab.sees('Sign in with SSO');
      t.strictSame(tab.faults, []);
    },
  );

  t.test('a role that expires takes its data out of an open tab', async (t) => {
    const temporary = await ConsoleTab.signIn(chromium, single, 'tim', 'dev');
    const approver = await ConsoleTab.signIn(chromium, single, 'lea', 'ops');
    await single.admin('POST', '/api/v1/requests', {
      kind: 'role',
      item: 'auditor',
      user: 'tim',
      seconds: 12,
      reason: 'briefly',
    });
    await temporary.load('/audit');
    await approver.navigate('Approvals');
    await approver.act('Approve', { Reason: 'a test' });
    await temporary.sees('ida signed in');
    await temporary.sees('This screen needs the auditor role');
    t.notMatch(await temporary.page.textContent('main'), 'ida');
    await Promise.all([temporary.close(), approver.close()]);
  });

  t.test('polling does not keep an idle session alive', async (t) => {
    await idle.page.getByText('Your session has ended').waitFor({ timeout: 130_000 });
    t.equal(idle.page.url(), `${single.url}/console/me`);
  });
}
