/** The page that the `type` of an error response links to. */
import t from 'tap';
import { allProblems } from '#apps/server/routes.js';
import { call } from '../fixtures/http/http-client.js';
import { startFront } from '../fixtures/http/http-front.js';
import { matches } from '../fixtures/match.js';

t.test('the type of each problem links to its anchor on the errors page', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  const rejected = await call(front.url, 'GET', '/nowhere');
  const { pathname, hash } = new URL(rejected.json.type, front.url);
  const page = await call(front.url, 'GET', pathname);
  matches(t, page, { status: 200, headers: { 'content-type': 'text/html; charset=utf-8' } });
  t.ok(page.text.includes(`<h2 id="${hash.slice(1)}">`));
  const missing = [...allProblems().keys()].filter((code) => !page.text.includes(`id="${code}"`));
  t.strictSame(missing, []);
  t.notMatch(page.text, /`|undefined/);
  const etag = page.headers['etag'] ?? '';
  const again = await call(front.url, 'GET', pathname, { headers: { 'if-none-match': etag } });
  t.equal(again.status, 304);
});
