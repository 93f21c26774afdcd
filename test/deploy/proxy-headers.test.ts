/** Every bundled proxy passes the request headers that the server needs, as its files show. */

import { readdirSync, readFileSync } from 'node:fs';
import t from 'tap';
import { parse } from 'yaml';
import { ROUTES } from '#apps/server/routes.js';
import { REQUEST_HEADERS, type RequestHeader } from '#http/request/header-names.js';
import type { PublicSite } from '#http/routes/route.js';
import { LOCATIONS, type Location, TREATMENTS } from './fixtures/proxy-headers.js';

const FOLDER = new URL('../../../deploy/proxy/', import.meta.url);
const NGINX_FILES = readdirSync(new URL('nginx/', FOLDER));

function withoutComments(path: string): string {
  return readFileSync(new URL(path, FOLDER), 'utf8').replaceAll(/^\s*#.*\n/gm, '');
}

function allIn(text: string, pattern: RegExp): string[] {
  return [...text.matchAll(pattern)].map((match) => match[1]!.toLowerCase());
}

const variableOf = (header: string): string => `$http_${header.replaceAll('-', '_')}`;

const nginxMaps = [
  ...withoutComments('nginx/halos-http.conf').matchAll(/^map ([^{]+)\s(\$\w+) \{\n([\s\S]*?)^\}/gm),
].map(([, source, variable, body]) => ({ source: source!.trim(), variable, body: body! }));

/** The locations of a file that send requests to Halos, each from its pattern on. */
function nginxLocations(file: string): string[] {
  const blocks = withoutComments(`nginx/${file}`).matchAll(/^( *)location ([\s\S]*?)^\1\}/gm);
  return [...blocks].map((block) => block[2]!).filter((text) => /http:\/\/halos\b/.test(text));
}

function blockOf(location: Location): string {
  const [file, start] = LOCATIONS[location];
  return nginxLocations(file).find((text) => text.startsWith(start)) ?? '';
}

/** The value that a location sends. nginx adds three headers unless the location clears them. */
function sentValue(block: string, header: string): string {
  const value = new RegExp(`proxy_set_header ${header} (.*);`, 'i').exec(block)?.[1];
  return value ?? (['host', 'connection', 'content-length'].includes(header) ? 'default' : '""');
}

function mapOf(value: string, header: string) {
  return nginxMaps.find((one) => one.variable === value && one.source === variableOf(header));
}

function nginxTreatment(block: string, header: RequestHeader): string {
  const value = sentValue(block, header);
  if (value === '""') return 'dropped';
  // nginx validates Host, and routes by it.
  if (header === 'host') return 'set';
  return value === variableOf(header) || mapOf(value, header) ? 'passed' : 'set';
}

const SITES: Partial<Record<Location, PublicSite>> = { halod: 'devices', tokens: 'agents' };

function wantedTreatment(location: Location, header: RequestHeader): string {
  const { passed = [], set = [], dropped } = TREATMENTS[header] ?? {};
  const site = SITES[location];
  const isRead = ROUTES.some(
    ({ sites, readsHeaders }) => site && sites.includes(site) && readsHeaders?.includes(header),
  );
  if (isRead || passed.includes(location)) return 'passed';
  if (set.includes(location)) return 'set';
  return dropped === undefined ? 'unclassified' : 'dropped';
}

const locations = Object.keys(LOCATIONS) as Location[];

t.test('every nginx location that calls Halos is classified, and lists its headers', async (t) => {
  const blocks = NGINX_FILES.flatMap(nginxLocations);
  t.strictSame(blocks.toSorted(), locations.map(blockOf).toSorted());
  for (const location of locations) {
    const site = withoutComments(`nginx/${LOCATIONS[location][0]}`);
    const isOffForSite = /^server \{\n((?!location)[\s\S])*proxy_pass_request_headers off;/m.test(
      site,
    );
    t.ok(isOffForSite || blockOf(location).includes('proxy_pass_request_headers off;'), location);
  }
});

t.test('nginx passes, sets or drops each header as classified', async (t) => {
  for (const location of locations) {
    const block = blockOf(location);
    t.strictSame(
      REQUEST_HEADERS.map((header) => `${header}: ${nginxTreatment(block, header)}`),
      REQUEST_HEADERS.map((header) => `${header}: ${wantedTreatment(location, header)}`),
      location,
    );
    const unread = allIn(block, /proxy_set_header (\S+)/g).filter((name) => !(name in TREATMENTS));
    t.strictSame(unread, [], `${location} sends no header that the server ignores`);
  }
});

t.test('nginx checks every passed header for control characters', async (t) => {
  const checked = nginxMaps.find(({ variable }) => variable === '$halos_bad_headers')!.source;
  const unchecked = locations.flatMap((location) =>
    REQUEST_HEADERS.filter((header) => {
      if (wantedTreatment(location, header) !== 'passed') return false;
      // A map whose default is not the client's value passes only what its patterns allow.
      const map = mapOf(sentValue(blockOf(location), header), header);
      const isFiltered = map !== undefined && !/default +\$http_/.test(map.body);
      return !isFiltered && !checked.split(/[\s"]+/).includes(variableOf(header));
    }),
  );
  t.strictSame(unchecked, []);
  const check = /if \(\$halos_bad_headers\) \{\s+return 400;/;
  t.ok(check.test(withoutComments('nginx/halos-server.conf')), 'halos-server.conf');
  for (const file of NGINX_FILES.filter((name) => /(?<!gateway)-site/.test(name))) {
    const site = withoutComments(`nginx/${file}`);
    t.ok(check.test(site) || site.includes('include snippets/halos-server.conf;'), file);
  }
});

/** The headers that Caddy's private hop restores after it has deleted all. */
function caddyPasses(file: string): string[] {
  const text = withoutComments(`caddy/${file}`);
  const restored = [...text.matchAll(/request_header (\S+) \{vars\.(\w+)\}/g)];
  return restored
    .filter(([, header, variable]) => text.includes(`${variable} {header.${header}}`))
    .map(([, header]) => header!.toLowerCase());
}

/** Caddy's site also deletes names that contain "halo", from the requests that get that far. */
function caddyRoutes(file: string): string[] {
  const text = withoutComments(`caddy/${file}`);
  const isCleaned = text.indexOf('request_header -*halo*') < text.indexOf('reverse_proxy');
  return caddyPasses(file).filter((header) => !(isCleaned && header.includes('halo')));
}

function traefikRoutes(file: string): string[] {
  const lists = withoutComments(`traefik/${file}`).match(/\$(keep|read) := [^}]*/g) ?? [];
  return allIn(lists.join(), /"([\w-]+)"/g);
}

function traefikCheck(file: string): string[] {
  const [list = ''] = /authRequestHeaders:(\n +- .*)+/.exec(withoutComments(`traefik/${file}`))!;
  return allIn(list, /- (.*)/g);
}

function envoyListener(file: string): any {
  const { listeners } = parse(withoutComments(`envoy/${file}`)).static_resources;
  return listeners[0].filter_chains[0].filters[0].typed_config;
}

/** Envoy passes every header on the route that matches `path`, unless a filter deletes it. */
function envoyRoute(file: string, path: string): string[] {
  const { http_filters: filters, route_config: config } = envoyListener(file);
  const route = config.virtual_hosts[0].routes.find(({ match }: any) =>
    match.safe_regex
      ? new RegExp(`^(${match.safe_regex.regex})$`).test(path)
      : path.startsWith(match.prefix ?? match.path),
  );
  if (route.route.cluster !== 'halos') return [];
  const deleted: string[] = filters
    .filter(({ name }: any) => !route.typed_per_filter_config?.[name]?.disabled)
    .flatMap(({ typed_config: filter }: any) => filter.mutations?.request_mutations ?? [])
    .flatMap((mutation: any) => mutation.remove_on_match?.key_matcher.contains ?? []);
  return REQUEST_HEADERS.filter((header) => !deleted.some((part) => header.includes(part)));
}

function envoyCheck(file: string): string[] {
  const filter = envoyListener(file).http_filters.find(({ name }: any) => /ext_authz/.test(name));
  const { patterns } = filter.typed_config.allowed_headers;
  return ['authorization', ...patterns.map(({ exact }: any) => exact)];
}

t.test('the other proxies pass what nginx passes for the same purpose', async (t) => {
  const redirectingCheck = ['sessionCheck', 'signInRedirect'] as const;
  const hops: [name: string, passes: string[], purposes: readonly Location[]][] = [
    ['Caddy, devices', caddyRoutes('Caddyfile'), ['halod', 'deviceCheck']],
    ['Caddy, agents', caddyRoutes('agents.Caddyfile'), ['tokens', 'agentCheck']],
    ['Caddy, users', caddyRoutes('people.Caddyfile'), ['signIn', ...redirectingCheck]],
    ['Traefik, halod', traefikRoutes('dynamic.yaml'), ['halod']],
    ['Traefik, tokens', traefikRoutes('agents.yaml'), ['tokens']],
    ['Traefik, sign-in', traefikRoutes('people.yaml'), ['signIn']],
    ['Traefik, device check', traefikCheck('dynamic.yaml'), ['deviceCheck']],
    ['Traefik, agent check', traefikCheck('agents.yaml'), ['agentCheck']],
    ['Traefik, session check', traefikCheck('people.yaml'), redirectingCheck],
    ['Envoy, hooks', envoyRoute('envoy.yaml', '/api/v1/hooks/calls'), ['halod']],
    ['Envoy, tokens', envoyRoute('agents.yaml', '/oauth/token'), ['tokens']],
    ['Envoy, sign-in', envoyRoute('people.yaml', '/auth/login'), ['signIn']],
    ['Envoy, device check', envoyCheck('envoy.yaml'), ['deviceCheck']],
    ['Envoy, agent check', envoyCheck('agents.yaml'), ['agentCheck']],
    ['Envoy, session check', envoyCheck('people.yaml'), redirectingCheck],
  ];
  for (const [name, passes, purposes] of hops) {
    const missing = REQUEST_HEADERS.filter(
      (header) =>
        purposes.some((one) => wantedTreatment(one, header) === 'passed') &&
        !passes.includes(header),
    );
    t.strictSame(missing, [], name);
  }
});

t.test('HAProxy and the model gateway’s site have no list of headers', async (t) => {
  const haproxy = withoutComments('haproxy/haproxy.cfg');
  t.strictSame(allIn(haproxy, /(?:del|set)-header (\S+)/g), ['forwarded', 'x-forwarded-for']);
  t.notMatch(withoutComments('nginx/gateway-site.conf'), /proxy_pass_request_headers/);
});
