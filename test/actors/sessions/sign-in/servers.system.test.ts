/** Real servers: two replicas with one identity provider, and one in dev mode without any. */
import { once } from 'node:events';
import { appendFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import t from 'tap';
import { openLink } from '#test/apps/server/fixtures/portal.js';
import { Browser } from '#test/fixtures/http/browser.js';
import { CLIENT_SECRET, IdentityProvider } from '#test/fixtures/http/identity-provider.js';
import { containing, matches } from '#test/fixtures/match.js';
import { startHaloCluster } from '#test/fixtures/programs/halo-cluster.js';
import { runCommand } from '#test/fixtures/programs/halo-program.js';
import {
  eventually,
  HaloServer,
  newInstallation,
  pause,
} from '#test/fixtures/programs/halo-server.js';

const HOME = 'https://halo.example.com';
/** Far longer than a server needs to notice a database outage or recovery. */
const SOON_MS = 30_000;
const TEAMS_POLICY = {
  'teams.yaml': 'signInGroups: true\nsignInMaxAge: 30d\nteams: [{name: shop, groups: [dev]}]',
  'budgets.yaml': `budgets:
    - {name: spend, per: user, unit: tokens, period: 1d, limit: 10, teamLimits: {shop: 20}}`,
};

/** The signed-in users, from the admin API. */
async function signedIn(server: HaloServer | undefined): Promise<string[]> {
  const response = await server?.admin('GET', '/api/v1/sessions');
  return (response?.json.items ?? []).map(({ user }: { user: string }) => user);
}

/** The response to 15 KB of headers that arrive in two separate reads. */
async function responseToHalves(port: number): Promise<string> {
  const socket = connect(port, '127.0.0.1').setNoDelay(true);
  const head = `GET /healthz HTTP/1.1\r\nHost: a\r\nCookie: ${'x'.repeat(15_000)}\r\n\r\n`;
  socket.write(head.slice(0, 7_500));
  await pause(100);
  socket.write(head.slice(7_500));
  const [answer] = (await once(socket, 'data')) as [Buffer];
  socket.destroy();
  return answer.toString('latin1');
}

t.test('a sign-in can span replicas, and a sign-out applies on all of them', async (t) => {
  let groups: string[] | undefined = ['ops', 'dev'];
  const claims = (account: string) => ({
    email: `${account}@Example.com`,
    email_verified: true,
    groups,
  });
  const provider = await IdentityProvider.start({ origin: HOME, claims });
  t.teardown(() => provider.stop());
  const folder = t.testdir({ policy: TEAMS_POLICY });
  const options = [...provider.serverOptions(folder), '--policy-dir', join(folder, 'policy')];
  const cluster = await startHaloCluster(2, {}, options);
  t.teardown(() => cluster.stop());
  const [one, two] = cluster.servers;
  let at = one;
  const ann = new Browser({ [HOME]: () => at?.url ?? '' });
  const { url } = await ann.open(`${HOME}/auth/login?return=/healthz`, {
    until: `${HOME}/auth/callback`,
  });
  at = two;
  const page = await ann.open(url);
  t.equal(page.url, `${HOME}/healthz`);
  t.strictSame(await signedIn(one), ['ann@example.com']);
  at = one;
  t.equal((await ann.open(url)).url, `${HOME}/healthz`, 'the first replica sees it as used');
  const result = await ann.open(`${HOME}/api/v1/auth/session`);
  matches(t, result.headers, { 'x-halo-user': 'ann@example.com', 'x-halo-groups': 'ops,dev' });
  t.match(await responseToHalves(Number(new URL(one?.url ?? '').port)), /^HTTP\/1.1 200 /);
  const out = { method: 'POST', headers: { origin: HOME }, until: provider.issuer };
  matches(
    t,
    new URL((await ann.open(`${HOME}/auth/logout`, out)).url).search,
    containing('id_token_hint=ey'),
  );
  t.strictSame(await signedIn(two), []);
  const proxied = { 'x-forwarded-uri': '/healthz?a=b&c' };
  const forwardAuthUrl = `${HOME}/api/v1/auth/session?login=redirect`;
  const sent = await ann.open(forwardAuthUrl, { headers: proxied, until: provider.issuer });
  t.equal(sent.trail[1], `${HOME}/auth/login?return=%2Fhealthz%3Fa%3Db%26c`);
  t.equal((await ann.open(sent.trail[1] ?? '')).url, `${HOME}/healthz?a=b&c`);
  t.notMatch(one?.output, CLIENT_SECRET);

  await t.test('its groups decide teams, and it renews devices', async (t) => {
    const get = async (path: string) => (await two!.admin('GET', `/api/v1${path}`)).json;
    const signIn = async (claimed: string[] | undefined) => {
      groups = claimed;
      await ann.open(`${HOME}/auth/login?return=/healthz`);
      const { items } = await get('/teams?user=ann@example.com');
      const { limit } = await get('/budgets/spend?explain=ann@example.com');
      return { teams: items.map(({ name }: { name: string }) => name), limit };
    };
    t.strictSame(await signIn(['dev']), { teams: ['shop'], limit: 20 });
    t.strictSame(await signIn(undefined), { teams: ['shop'], limit: 10 }, 'no claim: unconfirmed');
    t.strictSame(await signIn([]), { teams: [], limit: 10 });

    const { credential } = await two!.enroll('bob@example.com');
    await one!.admin('POST', '/api/v1/sessions/extend', { seconds: 0, reason: 'No grace period' });
    t.equal(await two!.authenticate(credential), 'device_sign_in_required');
    provider.account = 'bob';
    await new Browser({ [HOME]: () => one!.url }).open(`${HOME}/auth/login?return=/healthz`);
    t.equal(await two!.authenticate(credential), 'in');
  });
});

t.test('a stopped database signs no user out', async (t) => {
  const provider = await IdentityProvider.start({ origin: HOME });
  t.teardown(() => provider.stop());
  const halo = await startHaloCluster(1, {}, provider.serverOptions(t.testdir()));
  t.teardown(() => halo.stop());
  const here = (): string => halo.servers[0]?.url ?? '';
  const users = ['ann', 'bob'].map((name) => ({
    name,
    browser: new Browser({ [HOME]: here }),
  }));
  for (const { name, browser } of users) {
    provider.account = name;
    t.equal((await browser.open(`${HOME}/auth/login`)).status, 200);
  }
  const late = new Browser({ [HOME]: here });
  const callback = `${HOME}/auth/callback`;
  const { url: unfinished } = await late.open(`${HOME}/auth/login`, { until: callback });

  await halo.cluster.server.halt();
  const post = { method: 'POST', headers: { origin: HOME } };
  for (const { browser } of users) {
    const before = browser.cookiesFor(HOME);
    for (const [path, visit] of [
      ['/api/v1/auth/session', {}],
      ['/', {}],
      ['/api/v1/sessions', {}],
      ['/auth/logout', post],
    ] as const) {
      // A cached authentication stays valid until its read lease expires.
      await eventually(async () => {
        const { status, headers } = await browser.open(`${HOME}${path}`, visit);
        t.ok([200, 503].includes(status), `${path}: ${status}`);
        t.equal(headers['set-cookie'], undefined);
        return status === 503;
      }, SOON_MS);
    }
    t.equal(browser.cookiesFor(HOME), before);
  }
  t.equal((await late.open(unfinished)).status, 503);

  await halo.cluster.server.start();
  for (const { name, browser } of users) {
    const forwardAuth = `${HOME}/api/v1/auth/session`;
    let headers: object = {};
    await eventually(async () => {
      const page = await browser.open(forwardAuth);
      ({ headers } = page);
      return page.status !== 503;
    }, SOON_MS);
    matches(t, headers, { 'x-halo-user': `${name}@example.com` });
  }
  const again = await late.open(unfinished);
  t.comment(`the sign-in that the outage interrupted: ${again.status}`);
  // Only reads have been retried so far: the connections for writes may still be recovering.
  let status = 0;
  await eventually(async () => {
    ({ status } = await late.open(`${HOME}/auth/login`));
    return status !== 503;
  }, SOON_MS);
  t.equal(status, 200);
});

t.test('sign-in links', async (t) => {
  const installation = newInstallation();
  const holderToken = `halo_admin_${'2'.repeat(48)}`;
  appendFileSync(installation.tokenFile, `holder:${holderToken}\n`);
  const policy = t.testdir({ 'roles.yaml': 'admin: {groups: [admins]}\n' });
  const data = ['--data-dir', join(installation.directory, 'data')];
  const server = await HaloServer.start(installation, data, ['--dev', '--policy-dir', policy]);
  t.teardown(() => server.stop());

  t.test('in dev mode, a printed URL signs a user in once', async (t) => {
    const browser = new Browser({});
    const login = await browser.open(`${server.url}/auth/login`);
    t.equal(login.status, 404);
    matches(t, login.text, containing('halo login-link'));
    const args = ['login-link', 'Ann', '--group', 'ops', '--group', 'dev <team>'];
    const to = ['--url', server.url, '--token-file', installation.tokenFile];
    const { code, out } = await runCommand('halo', ...args, ...to);
    t.equal(code, 0);
    const address = out.trim();
    t.ok(address.startsWith(`${server.url}/auth/link?secret=halo_login_`));
    t.equal((await new Browser({}).open(`${address.slice(0, -1)}`)).status, 400, 'truncated');
    const preview = await fetch(address, { redirect: 'manual' });
    t.strictSame(
      [preview.status, preview.headers.getSetCookie()],
      [200, []],
      'a preview gets no session',
    );
    const foreign = await fetch(address, {
      method: 'POST',
      headers: { origin: 'https://x.example' },
    });
    t.equal(foreign.status, 403, 'another site cannot sign a browser in');
    t.equal((await browser.open(address, { method: 'POST' })).url, `${server.url}/console`);
    const home = await browser.open(`${server.url}/`);
    t.match(home.text, /Signed in as <b>ann<\/b>[\s\S]*Groups: ops, dev &lt;team&gt;/);
    t.match(browser.cookie('halo_session'), /^halo_session_/);
    const forwardAuth = await browser.open(`${server.url}/api/v1/auth/session`);
    matches(t, forwardAuth.headers, { 'x-halo-user': 'ann', 'x-halo-groups': 'ops,dev%20<team>' });
    const { json } = await server.admin('GET', '/api/v1/sessions');
    matches(t, json.items, [{ user: 'ann', groups: ['ops', 'dev <team>'] }]);
    t.equal((await new Browser({}).open(address, { method: 'POST' })).status, 400, 'single use');
    let events: Record<string, any> = {};
    await eventually(async () => {
      const { items } = (await server.admin('GET', '/api/v1/audit?limit=100')).json;
      const found = items.filter(({ kind }: any) => kind.startsWith('login-link.'));
      events = Object.fromEntries(found.map((one: any) => [one.kind, one]));
      return found.length === 2;
    }, 10_000);
    const created = events['login-link.created'];
    matches(t, created, {
      by: { type: 'admin' },
      data: { user: 'ann', groups: ['ops', 'dev <team>'] },
    });
    matches(t, events['login-link.used'].data, { link: created.ref, session: json.items[0].id });
    t.notMatch(server.output, 'halo_login_');
  });

  t.test('a sign-in link ends with the access of its creator', async (t) => {
    const use = async (url: string) =>
      (await fetch(url, { method: 'POST', redirect: 'manual' })).status;
    const byToken = async (user: string): Promise<string> =>
      (await server.admin('POST', '/api/v1/login-links', { user, groups: ['admins'] })).json.url;
    for (const [user, end] of [
      ['stays', undefined],
      ['killed', ['PUT', '/api/v1/kill-list/user/killed']],
      ['left', ['POST', '/api/v1/users/left/deprovision']],
    ] as const) {
      const creator = await openLink(server, await byToken(user));
      const { json } = await creator('POST', '/login-links', { user: 'accomplice' });
      if (end) t.equal((await server.admin(end[0], end[1], { reason: 'a test' })).status, 200);
      t.equal(await use(json.url), end ? 400 : 303, user);
    }
    const byHolder = { token: holderToken, body: { user: 'accomplice' } };
    const { url } = (await server.call('POST', '/api/v1/login-links', byHolder)).json;
    await server.admin('PUT', '/api/v1/kill-list/user/holder', { reason: 'a test' });
    t.equal(await use(url), 400, 'the admin token of a killed user');
    const pending = await byToken('accomplice');
    writeFileSync(installation.tokenFile, `root:halo_admin_${'1'.repeat(48)}\n`);
    await eventually(async () => (await server.admin('GET', '/v1/status')).status === 401, 10_000);
    t.equal(await use(pending), 400, 'a replaced admin token');
  });
});
