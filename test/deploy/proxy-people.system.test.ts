/** The shipped sites for users on real proxies, in front of Halos' HTTP server. */
import t, { type Test } from 'tap';
import { PAGE_STYLE } from '#http/response/html-page.js';
import { Browser } from '../fixtures/http/browser.js';
import { call, type Received } from '../fixtures/http/http-client.js';
import { type Front, freshSecret, startFront } from '../fixtures/http/http-front.js';
import { HOST, hasNginx, startNginx, visit } from '../fixtures/http/nginx.js';
import { MockUpstream } from '../fixtures/http/proxy-upstreams.js';
import { startSignIn } from '../fixtures/http/sign-in-fronts.js';
import { reportMissing } from '../fixtures/installed.js';
import { containing, matches } from '../fixtures/match.js';
import { ScriptedSessions } from '../fixtures/mocks/sessions.js';
import { freePort } from '../fixtures/postgres/server.js';
import { hasCaddy, startCaddy } from './fixtures/caddy.js';
import { hasTraefik, startTraefik } from './fixtures/traefik.js';

type Get = (path: string, headers: Record<string, string>, method?: string) => Promise<Received>;

interface Site {
  readonly front: Front;
  readonly sessions: ScriptedSessions;
  readonly application: MockUpstream;
}

async function open(t: Test): Promise<Site> {
  const sessions = new ScriptedSessions();
  const front = await startFront({ actors: { sessions } });
  t.teardown(() => front.close());
  const application = await MockUpstream.start();
  t.teardown(() => application.stop());
  return { front, sessions, application };
}

const NAVIGATING = { accept: 'text/html', 'sec-fetch-mode': 'navigate' };
const BROWSER = { accept: 'text/html,application/xhtml+xml,*/*;q=0.8' };
const GROUPS = Array.from({ length: 300 }, (_, at) => `6f9619ff-8b86-d011-b42d-00c04fc9${at}`);

/** Assertions that hold for every proxy. `origin` is the proxy's public origin. */
async function checkSite(
  t: Test,
  site: Site,
  get: Get,
  origin: string,
  hidesSession = true,
): Promise<void> {
  const { sessions, application } = site;
  const secret = sessions.signIn({ user: 'jörg', groups: GROUPS, roles: ['viewer'] });
  const own = `__Host-halo_session=${secret}; b=2; __Secure-halo_access=x`;
  const cookie = `a=1; ${own}; c=${'3'.repeat(5_000)}`;
  const spoofed = { 'x-halo-user': 'root', 'x-halo-groups': 'admins', 'x-halo-device': 'dev_1' };
  for (const method of ['GET', 'POST']) {
    const response = await get('/page?group=other', { cookie, ...spoofed }, method);
    t.equal(response.status, 200, response.text);
    matches(t, application.requests.at(-1), { method, url: '/page?group=other' });
    const identityHeaders = application.requests
      .at(-1)
      ?.headers.filter(([name]) => name.startsWith('x-halo'));
    t.strictSame(identityHeaders?.sort(), [
      ['x-halo-groups', GROUPS.join(',')],
      ['x-halo-roles', 'viewer'],
      ['x-halo-user', 'j%C3%B6rg'],
    ]);
    const [passed = ''] = application.last('cookie');
    t.match(passed, /^a=1; .*b=2; .*c=3+$/, 'the application has its own cookies');
    t.equal(passed.includes(secret), !hidesSession, 'the session passes only with Traefik');
  }
  // An application can set a cookie of the same name, which browsers then send as well.
  for (const copies of [1, 5]) {
    const access = sessions.signIn({}, 'access');
    const real = `a=1; __Host-halo_session=${secret}; __Secure-halo_access=${access}`;
    const repeated = '; __Secure-halo_access=x'.repeat(copies);
    t.equal((await get('/page', { cookie: real + repeated })).status, 200);
    const [passed = ''] = application.last('cookie');
    t.equal(passed.includes(secret) || passed.includes(access), !hidesSession, `${copies} more`);
    if (copies === 1) t.match(passed, /^a=1/);
  }
  const departments = Array.from({ length: 1_000 }, (_, at) => `/会社/営業部/第${at}課`);
  const busy = `__Host-halo_session=${sessions.signIn({ groups: departments })}`;
  t.equal((await get('/page', { cookie: busy })).status, 200, 'groups exceed the header limit');
  const some = application.last('x-halo-groups')[0]?.split(',').map(decodeURIComponent) ?? [];
  t.ok(some.length > 300, `${some.length} groups`);
  t.strictSame(some, departments.slice(0, some.length));
  const seen = application.requests.length;
  const page = `${origin}/a%20b?c=d&e=f`;
  for (const held of ['a=1', `__Host-halo_session=${freshSecret('session')}`]) {
    const sent = await get('/a%20b?c=d&e=f', { cookie: held, ...NAVIGATING });
    t.equal(sent.status, 302, sent.text);
    const { pathname, searchParams } = new URL(sent.headers['location'] ?? '', origin);
    t.equal(pathname, '/auth/login');
    t.equal(new URL(searchParams.get('return') ?? '', origin).href, page);
    const script = await get('/a', { cookie: held, accept: 'application/json' });
    t.equal(script.status, 401);
    t.equal((await get('/a', { cookie: held, ...NAVIGATING }, 'POST')).status, 401);
  }
  const posted = await get('/a', BROWSER, 'POST');
  matches(t, posted, { status: 401, text: containing(PAGE_STYLE) }, 'a browser gets an error page');
  const signIn = await get('/auth/nothing-here', { cookie, ...NAVIGATING });
  matches(t, signIn, { status: 404, json: { code: 'route_unknown' } }, 'Halos serves /auth/');
  t.equal(application.requests.length, seen, 'no other request was forwarded');
}

if (!hasNginx()) {
  reportMissing(t, 'nginx');
} else {
  t.test('nginx allows signed-in users and redirects the others', async (t) => {
    const site = await open(t);
    const ports = { replicas: [site.front.port], application: site.application.port };
    const nginx = await startNginx({ ...ports, people: true, isPatient: true });
    t.teardown(() => nginx.stop());
    const get: Get = (path, headers, method = 'GET') => visit(nginx, path, { method, headers });
    await checkSite(t, site, get, `https://${HOST}`);
    const many = Object.fromEntries(Array.from({ length: 120 }, (_, at) => [`x-${at}`, 'a']));
    const signIn = await visit(nginx, '/auth/nothing-here', { headers: many });
    t.equal(signIn.json.code, 'route_unknown', 'also with excess headers');
  });

  t.test('an nginx location can be restricted to groups', async (t) => {
    const site = await open(t);
    const ports = { replicas: [site.front.port], application: site.application.port };
    const location = ['set $halos_wanted "?group=ops,R%26D";'];
    const nginx = await startNginx({ ...ports, people: true, isPatient: true, location });
    t.teardown(() => nginx.stop());
    for (const [group, status] of [
      ['ops', 200],
      ['R&D', 200],
      ['staff', 403],
    ] as const) {
      const cookie = `__Host-halo_session=${site.sessions.signIn({ groups: [group] })}`;
      t.equal((await visit(nginx, '/', { headers: { cookie } })).status, status, group);
      const page = await visit(nginx, '/', { headers: { cookie, ...BROWSER } });
      t.strictSame([page.status, page.text.includes('Access denied')], [status, status === 403]);
    }
  });

  t.test('nginx keeps the stricter group, in any order and in nested locations', async (t) => {
    const site = await open(t);
    const ports = { replicas: [site.front.port], application: site.application.port };
    const only = (group: string): string => `set $halos_wanted "?group=${group}";`;
    const include = 'include snippets/people-location.conf;';
    const pass = `proxy_pass http://127.0.0.1:${site.application.port};`;
    const locations = `
      if ($uri ~ ^/rule/) { ${only('admins')} }
      location /before/ { ${only('admins')} ${include} ${pass} }
      location /after/ { ${include} ${only('admins')} ${pass} location /after/bare/ { ${pass} } }
      location /rule/ { ${include} ${pass} location /rule/inner/ { ${include} ${pass} } }
      location /typo/ { set $halos_wanted "?groups=admins"; ${include} ${pass} }`;
    for (const anchor of ['include snippets/halos-server.conf;', 'location / {']) {
      const editSite = (text: string): string =>
        text
          .replace(anchor, () => `${only('staff')} ${anchor}`)
          .replace('location / {', () => `${locations} location / {`);
      const nginx = await startNginx({ ...ports, people: true, isPatient: true, editSite });
      t.teardown(() => nginx.stop());
      for (const [path, expected] of [
        ['/', [200, 403, 200]],
        ['/before/', [403, 403, 200]],
        ['/after/', [403, 403, 200]],
        ['/after/bare/', [403, 403, 403]],
        ['/rule/inner/', [403, 403, 200]],
        ['/x/../%72ule/inner/', [403, 403, 200]],
        ['/typo/', [500, 500, 500]],
      ] as const) {
        const statuses = [['staff'], ['admins'], ['staff', 'admins']].map(async (groups) => {
          const cookie = `__Host-halo_session=${site.sessions.signIn({ groups })}`;
          return (await visit(nginx, path, { headers: { cookie } })).status;
        });
        t.strictSame(await Promise.all(statuses), expected, `${path}, site group before ${anchor}`);
      }
    }
  });
}

const PLAIN_PROXIES = [
  ['Caddy', hasCaddy(), (halos, app, port) => startCaddy(halos, app, 'people.Caddyfile', port)],
  ['Traefik', hasTraefik(), (halos, app, port) => startTraefik(halos, app, 'people.yaml', port)],
] satisfies [string, boolean, (halos: number, app: number, port?: number) => unknown][];

for (const [name, isInstalled, start] of PLAIN_PROXIES) {
  if (!isInstalled) {
    reportMissing(t, name);
    continue;
  }
  t.test(`${name} allows signed-in users and redirects the others`, async (t) => {
    const site = await open(t);
    const proxy = await start(site.front.port, site.application.port, undefined);
    t.teardown(() => proxy.stop());
    const get: Get = (path, headers, method = 'GET') => call(proxy.url, method, path, { headers });
    await checkSite(t, site, get, proxy.url, name !== 'Traefik');
    if (name !== 'Caddy') return;
    const alone = await start(await freePort(), site.application.port, undefined);
    t.teardown(() => alone.stop());
    const page = await call(alone.url, 'GET', '/', { headers: BROWSER });
    matches(
      t,
      page,
      { status: 503, text: containing(PAGE_STYLE) },
      'an error page when no replica responds',
    );
  });

  t.test(`a visitor behind ${name} signs in to reach a page, and signs out`, async (t) => {
    const port = await freePort();
    const origin = `http://127.0.0.1:${port}`;
    const settings = { publicUrl: origin, origin };
    const { fronts } = await startSignIn(t, { provider: { origin }, settings });
    const application = await MockUpstream.start();
    t.teardown(() => application.stop());
    const proxy = await start(fronts[0]!.port, application.port, port);
    t.teardown(() => proxy.stop());
    const browser = new Browser({});
    const address = `${origin}/a%20page?of=x&and=y`;
    const page = await browser.open(address);
    matches(t, page, { status: 200, text: 'page', url: address });
    t.ok(page.trail.length > 3, 'via the identity provider');
    t.strictSame(application.last('x-halo-user'), ['ann@example.com']);
    matches(t, application.requests, [{ url: '/a%20page?of=x&and=y' }]);
    t.strictSame((await browser.open(address)).trail, [address], 'the next one needs no sign-in');
    await browser.open(`${origin}/auth/logout`, { method: 'POST', headers: { origin } });
    const untilLogin = { until: `${origin}/auth/login` };
    matches(t, (await browser.open(address, untilLogin)).trail, [address, /auth\/login/]);
  });
}
