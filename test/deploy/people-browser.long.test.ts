/**
 * Sign-in with Debian's Chromium, through the shipped nginx configuration, with two replicas on one
 * PostgreSQL and a real identity provider.
 */
import type { BrowserContext, Page } from 'playwright-core';
import t from 'tap';
import { type Chromium, hasChromium, startChromium } from '../fixtures/http/chromium.js';
import { IdentityProvider } from '../fixtures/http/identity-provider.js';
import { HALOS_HOST, HOST, hasNginx, startNginx } from '../fixtures/http/nginx.js';
import { MockUpstream } from '../fixtures/http/proxy-upstreams.js';
import { reportMissing } from '../fixtures/installed.js';
import { containing, matches } from '../fixtures/match.js';
import { type Replicas, startReplicas } from '../fixtures/programs/halo-cluster.js';
import type { HaloServer } from '../fixtures/programs/halo-server.js';

const HOME = `https://${HALOS_HOST}`;
const APPLICATION = `https://${HOST}`;
/** An unrelated site. */
const ELSEWHERE = 'https://other.test';
const USER = 'ann@example.com';

let halo: Replicas;
let provider: IdentityProvider;
let application: MockUpstream;
let chromium: Chromium;

/** An application whose pages show a link and the authenticated user. */
async function startApplication(): Promise<MockUpstream> {
  return MockUpstream.start((response, { headers }) => {
    response.writeHead(200, { 'content-type': 'text/html' });
    response.end(`<a href="/next">next</a><p id="user">${headers['x-halo-user']}</p>`);
  });
}

async function start(): Promise<void> {
  provider = await IdentityProvider.start({ origin: HOME });
  t.teardown(() => provider.stop());
  halo = await startReplicas(2, [
    ...provider.serverOptions(t.testdir()),
    '--cookie-domain',
    'example.com',
    '--trusted-proxies',
    '127.0.0.1/32',
  ]);
  t.teardown(() => halo.stop());
  application = await startApplication();
  t.teardown(() => application.stop());
  const replicas = halo.servers.map(({ url }) => Number(new URL(url).port));
  const sites = { replicas, application: application.port, people: true, halos: true };
  const nginx = await startNginx(sites);
  t.teardown(() => nginx.stop());
  chromium = await startChromium([HALOS_HOST, HOST], nginx.port);
  t.teardown(() => chromium.stop());
}

/** Opens a page, following the redirects through the sign-in. */
async function signedIn(context: BrowserContext, address = `${APPLICATION}/`): Promise<Page> {
  const page = await context.newPage();
  await page.goto(address);
  return page;
}

const userOn = (page: Page): Promise<string | null> => page.textContent('#user');

async function sessionsOf(server: HaloServer | undefined): Promise<number> {
  const response = await server?.admin('GET', `/api/v1/sessions?user=${USER}`);
  return response?.json.items.length ?? -1;
}

if (!hasChromium() || !hasNginx()) {
  reportMissing(t, 'Chromium or nginx');
} else {
  t.before(start);

  t.test('a user deprovisioned on another replica is denied at the next click', async (t) => {
    const context = await chromium.fresh();
    const page = await signedIn(context, `${APPLICATION}/reports?of=may&page=2`);
    const [one, two] = halo.servers as [HaloServer, HaloServer];
    t.equal(page.url(), `${APPLICATION}/reports?of=may&page=2`, 'redirected to the original URL');
    t.equal(await userOn(page), USER);
    await page.click('a');
    t.equal(page.url(), `${APPLICATION}/next`);
    // A change acknowledged by one replica applies on both, whichever nginx picks next.
    const path = `/api/v1/users/${USER}`;
    const reason = { reason: 'as a test wants it' };
    const { json } = await two.admin('POST', `${path}/deprovision`, reason);
    matches(t, json, { active: false, ended: { sessions: 1 } });
    const callCount = application.requests.length;
    for (const _ of halo.servers) {
      await page.goto(`${APPLICATION}/next`);
      matches(t, page.url(), containing(`${HOME}/auth/callback`), 'the provider session remains');
      t.match(await page.textContent('body'), /user_inactive/);
    }
    t.equal(application.requests.length, callCount, 'the application is not called');
    provider.account = 'bob';
    await page.click('text=another account');
    await page.waitForURL(`${APPLICATION}/next`);
    t.equal(await userOn(page), 'bob@example.com', 'another account can sign in');
    provider.account = 'ann';
    await context.clearCookies();
    await one.admin('POST', `${path}/reinstate`, reason);
    await page.goto(`${APPLICATION}/`);
    t.equal(await userOn(page), USER, 'signed in again');
    await context.close();
  });

  t.test('signing out on the home page also signs out of the application', async (t) => {
    const context = await chromium.fresh();
    const page = await signedIn(context);
    const held = await sessionsOf(halo.servers[0]);
    const other = await context.newPage();
    await other.goto(`${HOME}/`);
    matches(t, await other.textContent('body'), containing(`Signed in as ${USER}`));
    const posted = other.waitForRequest(`${HOME}/auth/logout`);
    await other.click('button');
    const { origin } = await (await posted).allHeaders();
    t.equal(origin, HOME, 'older browsers send only Origin');
    await other.waitForURL(`${provider.issuer}/**`);
    t.equal(await sessionsOf(halo.servers[0]), held - 1);
    const names = (await context.cookies([HOME, APPLICATION])).map(({ name }) => name);
    t.notMatch(names.join(), /session|access/, 'the cookies are gone');
    provider.account = undefined;
    await context.clearCookies({ domain: '127.0.0.1' });
    await page.click('a');
    t.match(await page.textContent('body'), /sign_in_refused/, 'sign-in is required');
    provider.account = 'ann';
    await context.close();
  });

  t.test('pages of other sites cannot act as their visitor', async (t) => {
    const context = await chromium.fresh();
    await signedIn(context);
    const held = await sessionsOf(halo.servers[0]);
    const page = await context.newPage();
    const revoke = `${HOME}/api/v1/sessions/revoke`;
    const forms = [
      `<form method="post" action="${HOME}/auth/logout"><button>go</button></form>`,
      `<form method="post" action="${revoke}" enctype="text/plain">
        <input name='{"user":"${USER}","a":"' value='"}'><button>go</button></form>`,
    ];
    for (const site of [ELSEWHERE, `${APPLICATION}/hostile`]) {
      for (const form of forms) {
        await page.route(`${site}/**`, (route) =>
          route.fulfill({ contentType: 'text/html', body: form }),
        );
        await page.goto(`${site}/page`);
        const answered = page.waitForResponse((answer) => answer.url().startsWith(HOME));
        await page.click('button');
        t.ok(
          [401, 403].includes((await answered).status()),
          `${site} ${(await answered).status()}`,
        );
        await page.unrouteAll();
      }
    }
    t.equal(await sessionsOf(halo.servers[1]), held, 'no session ended');
    await page.goto(`${HOME}/`);
    matches(t, await page.textContent('body'), containing(`Signed in as ${USER}`));
    await context.close();
  });

  t.test('two tabs sign in concurrently, and a script can start a sign-in', async (t) => {
    const context = await chromium.fresh();
    const addresses = ['/one', '/two'].map((path) => `${APPLICATION}${path}`);
    const pages = await Promise.all(addresses.map((address) => signedIn(context, address)));
    t.strictSame(
      pages.map((page) => page.url()),
      addresses,
    );
    t.strictSame(await Promise.all(pages.map(userOn)), [USER, USER]);
    await context.clearCookies({ domain: /example/ });
    const [page] = pages as [Page];
    // A string, because it runs in the browser, whose globals have no types here.
    const status = await page.evaluate(`fetch('/data').then(({ status }) => {
      if (status === 401) location.href = '/auth/login?return=/three';
      return status;
    })`);
    t.equal(status, 401, 'a script gets 401, not a redirect');
    await page.waitForURL(`${APPLICATION}/three`);
    t.equal(await userOn(page), USER);
    await context.close();
  });
}
