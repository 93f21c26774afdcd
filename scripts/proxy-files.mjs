/**
 * Writes the lists in `deploy/proxy` that derive from the route table: the paths that each public
 * site forwards to Halos, and the headers that the handlers of those paths read.
 */
import { AUTHENTICATIONS, ROUTES } from '../dist/src/apps/server/routes.js';

/** Envoy rejects a regular expression whose compiled form is large, so it gets these few at once. */
const ENVOY_PATTERN_LENGTH_MAX = 80;

const unique = (values) => [...new Set(values)].sort();

export function routesOf(site) {
  return [...ROUTES, ...AUTHENTICATIONS].filter(({ sites = [] }) => sites.includes(site));
}

export function headersOf(site) {
  return unique(routesOf(site).flatMap(({ readsHeaders = [] }) => readsHeaders));
}

/** Regular expressions without anchors, in the syntax that all of the proxies share. */
function patternsOf(site) {
  const paths = unique(routesOf(site).map(({ path }) => path));
  return paths.map((path) => path.replaceAll('.', '[.]').replaceAll(/\{\w+\}/g, '[^/]+'));
}

/** One expression, which names the API's prefix once. */
function anyOf(patterns) {
  const inApi = patterns.flatMap((one) => /^\/api\/v1\/(.*)/.exec(one)?.[1] ?? []);
  const others = patterns.filter((one) => !one.startsWith('/api/v1/')).map((one) => one.slice(1));
  const parts = [...(inApi.length > 0 ? [`api/v1/(${inApi.join('|')})`] : []), ...others];
  return parts.length === 1 ? `/${parts[0]}` : `/(${parts.join('|')})`;
}

function inGroups(patterns) {
  const groups = [];
  for (const pattern of patterns) {
    const last = groups.at(-1);
    if (last && anyOf([...last, pattern]).length <= ENVOY_PATTERN_LENGTH_MAX) last.push(pattern);
    else groups.push([pattern]);
  }
  return groups;
}

const capitalized = (header) => header.replaceAll(/\b[a-z]/g, (letter) => letter.toUpperCase());
const variable = (header) => header.replaceAll('-', '_');

/** The lines of each list, by the name in its marker. */
const LISTS = {
  'nginx paths': (site) => [`location ~ ^${anyOf(patternsOf(site))}$ {`],
  'nginx headers': (site) =>
    headersOf(site).map((one) => `proxy_set_header ${capitalized(one)} $http_${variable(one)};`),
  'Caddy paths': (site) => [`@halos path_regexp ^${anyOf(patternsOf(site))}$`],
  'Caddy variables': (site) =>
    headersOf(site).map((one) => `${variable(one)} {header.${capitalized(one)}}`),
  'Caddy headers': (site) =>
    headersOf(site).map((one) => `request_header ${capitalized(one)} {vars.${variable(one)}}`),
  'Envoy paths': (site) =>
    inGroups(patternsOf(site)).flatMap((group) => [
      '- match:',
      '    safe_regex:',
      `      regex: "${anyOf(group)}"`,
      '  route: { cluster: halos }',
      '  typed_per_filter_config:',
      '    envoy.filters.http.ext_authz:',
      '      "@type": type.googleapis.com/envoy.extensions.filters.http.ext_authz.v3.ExtAuthzPerRoute',
      '      disabled: true',
      '    delete-identity-headers:',
      '      "@type": type.googleapis.com/envoy.config.route.v3.FilterConfig',
      '      disabled: true',
    ]),
};

/** Replaces the lines between each `# Generated: LIST of SITE` and the next `# End`. */
function withLists(text) {
  const marked = /^([ \t]*)(# Generated: (.+) of (\w+)\n)[\s\S]*?^\1# End\n/gm;
  return text.replaceAll(marked, (_, indent, marker, list, site) => {
    const lines = LISTS[list](site).map((line) => `${indent}${line}\n`);
    return `${indent}${marker}${lines.join('')}${indent}# End\n`;
  });
}

/** Traefik's lists are parts of folded texts, which can have no comments. */
function withTraefikLists(site) {
  const headers = headersOf(site).map((one) => `"${one}"`);
  return (text) =>
    text
      .replace(
        /PathRegexp\(`\^[^`]*api\/v1[^`]*`\)/,
        () => `PathRegexp(\`^${anyOf(patternsOf(site))}$\`)`,
      )
      .replace(/\$read := list[^}]*/, () => `$read := list ${headers.join(' ')} `);
}

/** The function that updates each file. */
export const PROXY_FILES = {
  'deploy/proxy/caddy/Caddyfile': withLists,
  'deploy/proxy/caddy/agents.Caddyfile': withLists,
  'deploy/proxy/envoy/envoy.yaml': withLists,
  'deploy/proxy/envoy/agents.yaml': withLists,
  'deploy/proxy/nginx/example-site.conf': withLists,
  'deploy/proxy/nginx/agent-site.conf': withLists,
  'deploy/proxy/traefik/dynamic.yaml': withTraefikLists('devices'),
  'deploy/proxy/traefik/agents.yaml': withTraefikLists('agents'),
};
