/** The console's static files, and the error pages that browsers get. */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { PAGE_HEADERS, PAGE_STYLE } from '#http/response/html-page.js';
import { containing, matches } from '../../fixtures/match.js';
import { HaloServer, newInstallation } from '../../fixtures/programs/halo-server.js';

const BUILT = new URL('../../../src/apps/console/', import.meta.url);
const BROWSER = { headers: { accept: 'text/html,application/xhtml+xml,*/*;q=0.8' } };

/** The default of Java's `HttpURLConnection`. */
const JAVA = { headers: { accept: 'text/html, image/gif, image/jpeg, *; q=.2, */*; q=.2' } };

const installation = newInstallation();
const server = await HaloServer.start(installation, [
  '--data-dir',
  join(installation.directory, 'data'),
]);
t.teardown(() => server.stop());
const page = await server.call('GET', '/console');
const app = /\/console\/assets\/app-[^"]+/.exec(page.text)![0];

t.test('every console URL returns the page, with a strict policy', async (t) => {
  for (const path of ['/console/', '/console/people/a%2Fb/c?x=1']) {
    t.equal((await server.call('GET', path)).text, page.text, path);
  }
  t.match(page.headers.get('content-security-policy'), /^default-src 'none'; script-src 'self';/);
  t.equal(page.headers.get('cache-control'), 'no-cache');
  const headers = { 'if-none-match': page.headers.get('etag')! };
  t.equal((await server.call('GET', '/console', { headers })).status, 304);
  t.equal((await server.call('POST', '/console/people')).status, 405);
  t.equal((await server.call('GET', '/consoles')).status, 404);
});

t.test('assets are immutable and use the best encoding that the client accepts', async (t) => {
  const source = readFileSync(new URL(app.split('/').at(-1)!, BUILT), 'utf8');
  for (const [accepted, used] of [
    ['gzip, br', 'br'],
    ['br;q=0, gzip', 'gzip'],
    ['identity', null],
  ]) {
    const { headers, text } = await server.call('GET', app, {
      headers: { 'accept-encoding': accepted! },
    });
    t.equal(headers.get('content-encoding'), used);
    matches(t, headers.get('cache-control'), containing('immutable'));
    t.ok(text === source);
  }
});

t.test('an unknown asset is a 404 that nothing caches', async (t) => {
  for (const name of ['app-AAAAAAAA.js', '..%2Fcli%2Fhalo.js', 'boot.js.br']) {
    const { status, headers } = await server.call('GET', `/console/assets/${name}`);
    t.strictSame([status, headers.get('cache-control')], [404, 'no-store'], name);
  }
});

t.test(
  'the first download of any screen is under 60 KB, and all assets under 200 KB',
  async (t) => {
    const names = readdirSync(BUILT).filter((name) => !/\.(gz|br)$/.test(name));
    const bytes = (some: string[]): number =>
      some.reduce((sum, name) => sum + statSync(new URL(`${name}.gz`, BUILT)).size, 0);
    const bundles: Record<string, string[]> = JSON.parse(/bundles='(.*)'/.exec(page.text)![1]!);
    const { app: shell = [], chart = [], ...screens } = bundles;
    const lazy = [...chart, ...Object.values(screens).flat()];
    const always = names.filter((name) => !lazy.includes(name));
    t.ok(shell.every((name) => always.includes(name)) && 'overview' in screens);
    for (const [feature, own] of Object.entries(screens)) {
      const total = bytes([...always, ...own]);
      t.ok(total < 60_000, `${feature}: ${total} bytes`);
    }
    t.ok(bytes(names) < 200_000);
  },
);

t.test('browsers get an error page, and API clients get problem details', async (t) => {
  for (const path of ['/missing', '/api/v1/devices', '/api/v1/auth/session']) {
    const html = await server.call('GET', path, BROWSER);
    const json = await server.call('GET', path, JAVA);
    t.equal(html.status, json.status, path);
    matches(
      t,
      html.text,
      containing(`${json.json.code}, request ${html.headers.get('x-request-id')}`),
    );
    matches(t, html.headers.get('content-security-policy'), containing("style-src 'sha256-"));
  }
  matches(t, (await server.call('GET', '/', BROWSER)).text, containing('<a href="/console">'));
});

t.test('the error pages of the shipped proxies have the same style and its hash', async (t) => {
  for (const name of ['nginx/halos-http.conf', 'caddy/people.Caddyfile']) {
    const text = readFileSync(new URL(`../../../../deploy/proxy/${name}`, import.meta.url), 'utf8');
    matches(t, text, containing(`<style>${PAGE_STYLE}</style>`), name);
    matches(t, text, containing(PAGE_HEADERS['content-security-policy']), name);
  }
});
