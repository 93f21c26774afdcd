/** The bundled proxies forward the routes of their public site, and no others. */

import { readFileSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import t from 'tap';
import { AUTHENTICATIONS, ROUTES } from '#apps/server/routes.js';
import { HOOKS_AUDIENCE } from '#identity/job.js';

const { PROXY_FILES, routesOf } = await import(pathToFileURL('scripts/proxy-files.mjs').href);

/** The syntax around a regular expression for the paths that go to Halos. */
const PATTERN = /(?:@halos path_regexp |location ~ |PathRegexp\(`|^ +regex: ")([^\s`"]+)/gm;

t.test('the proxy files are current; `npm run docs:generate` updates them', async (t) => {
  for (const [file, update] of Object.entries<(text: string) => string>(PROXY_FILES)) {
    const text = readFileSync(file, 'utf8');
    t.equal(text, update(text), file);
  }
});

t.test('each file’s patterns match exactly the paths of its site', async (t) => {
  const all = [...new Set([...ROUTES, ...AUTHENTICATIONS].map(({ path }) => path))];
  for (const file of Object.keys(PROXY_FILES)) {
    const routes: { path: string }[] = routesOf(file.includes('agent') ? 'agents' : 'devices');
    const found = readFileSync(file, 'utf8').matchAll(PATTERN);
    const patterns = [...found].map(([, pattern]) => new RegExp(`^(?:${pattern})$`));
    const forwarded = all.filter((path) => patterns.some((pattern) => pattern.test(path)));
    t.strictSame(new Set(forwarded), new Set(routes.map(({ path }) => path)), file);
  }
});

t.test('every route that a job calls is public for agents', async (t) => {
  const forJobs = ROUTES.filter(({ agentAudience }) => agentAudience === HOOKS_AUDIENCE);
  t.ok(forJobs.length > 0);
  t.strictSame(
    forJobs.filter(({ sites }) => !sites.includes('agents')).map(({ path }) => path),
    [],
  );
});
