/** The proxy configurations match the modules' routes. */
import { readFileSync } from 'node:fs';
import t from 'tap';
import { ROUTES } from '#apps/server/routes.js';

/** Routes that accept a device credential, but that `halod` never calls. */
const NOT_FOR_HALOD = [
  'createRequest',
  'listRequests',
  'getRequest',
  'endRequest',
  'makeDecision',
  'evidenceByRef',
  'evidenceByRefUnderApi',
  'registerMandate',
  'revokeMandate',
  'getMandateSigner',
];
/** What a device calls without a device credential, or outside the route table. */
const OTHER_PATHS = [
  '/api/v1/halod',
  '/api/v1/enroll',
  '/api/v1/auth/device',
  '/api/v1/otlp/v1/logs',
];

/** Each file, and the syntax around a regular expression for the paths that go to Halos. */
const PROXIES = {
  'caddy/Caddyfile': /@enrollment path_regexp (\S+)/g,
  'nginx/example-site.conf': /location ~ (\^\/api\S+)/g,
  'traefik/dynamic.yaml': /PathRegexp\(`(\^\/api[^`]+)`\)/g,
  'envoy/envoy.yaml': /regex: "(\/api[^"]+)"/g,
};

t.test('each proxy configuration forwards the routes of devices, and no others', async (t) => {
  const forHalod = ROUTES.filter(
    ({ callers, operationId }) =>
      callers.includes('device') && !NOT_FOR_HALOD.includes(operationId),
  );
  const expected = [...new Set([...forHalod.map(({ path }) => path), ...OTHER_PATHS])].sort();
  const all = [...new Set([...ROUTES.map(({ path }) => path), ...OTHER_PATHS])].sort();
  for (const [file, syntax] of Object.entries(PROXIES)) {
    const found = readFileSync(`deploy/proxy/${file}`, 'utf8').matchAll(syntax);
    const patterns = [...found].map(([, pattern]) => new RegExp(`^(?:${pattern})$`));
    const forwarded = all.filter((path) => patterns.some((pattern) => pattern.test(path)));
    t.strictSame(forwarded, expected, file);
  }
});
