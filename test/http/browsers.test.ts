/** Browser support: cookies, forms, HTML error pages and repeated headers. */
import { optional } from 'superstruct';
import t from 'tap';
import { prefersPage, problemPage } from '#http/problems/problem-page.js';
import { httpProblems } from '#http/problems/problems.js';
import { cookiesIn } from '#http/request/cookies.js';
import { decodedQuery } from '#http/request/url.js';
import { defineRoute } from '#http/routes/route.js';
import { fields, name } from '#http/schema/schema.js';
import { call } from '../fixtures/http/http-client.js';
import { startFront } from '../fixtures/http/http-front.js';
import { containing, matches, throwsWith } from '../fixtures/match.js';

t.test('cookies are read as browsers and proxies send them', (t) => {
  const cookies = cookiesIn(['a=1; b="x y";c=d=e; ; =z; f', 'a=2; i=']);
  t.strictSame(Object.fromEntries(cookies), { a: '1', b: '"x y"', c: 'd=e', i: '' });
  t.end();
});

t.test('HTML is served only if Accept prefers it to JSON', (t) => {
  for (const [accept, isPage] of [
    ['text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8', true],
    ['TEXT/HTML ; q=0.5, */*', true],
    ['application/json;q=0.5, text/html', true],
    ['application/json, text/html;q=0.9', false],
    ['text/html;q=0', false],
    ['*/*', false],
    ['text/*', false],
    ['', false],
  ] as const) {
    t.equal(prefersPage(accept), isPage, accept);
  }
  const odd = { type: '', title: '<b>', status: 400, code: 'c', requestId: '"&', retryable: false };
  const { text, headers } = problemPage(odd, { href: '/a?b="&c', text: "it's" });
  matches(t, text, containing('<h1>&lt;b&gt;</h1>'));
  matches(t, text, containing('<a href="/a?b=&quot;&amp;c">it&#39;s</a>'));
  matches(t, headers['content-security-policy'], containing("default-src 'none'"));
  t.end();
});

t.test('a URL in a query is read with or without encoding', (t) => {
  const read = (query: string): object => Object.fromEntries(decodedQuery(query, 'to'));
  t.strictSame(read('to=%2Fa%3Fb%3Dc%26d&e=f'), { to: '/a?b=c&d', e: 'f' });
  t.strictSame(read('to=/a&e=f'), { to: '/a', e: 'f' });
  t.strictSame(read('e=%26&to=/a?b=%26&b=d&to=e'), { e: '&', to: '/a?b=%26&b=d&to=e' });
  t.strictSame(read('auto=/a?b'), { auto: '/a?b' });
  throwsWith(t, () => read('e=1&e=2&to=/a?b'), { message: httpProblems.url_invalid.code });
  t.end();
});

const form = defineRoute({
  operationId: 'form',
  summary: 'For this test',
  method: 'POST',
  path: '/form',
  callers: ['anyone'],
  fencing: 'none',
  ignoresUnknown: true,
  body: {
    struct: fields({ a: name('A.'), b: optional(name('B.')) }),
    example: { a: 'b' },
    isForm: true,
  },
  answers: [{ status: 303, description: 'On.' }],
  handle: ({ body }) => ({
    status: 303,
    headers: { location: `/${body.a}`, 'set-cookie': ['c=1', 'd=2'] },
  }),
});

t.test('a form route parses its body and can set several cookies', async (t) => {
  const front = await startFront({ routes: [form] });
  t.teardown(() => front.close());
  const type = 'application/x-www-form-urlencoded';
  const send = (body: string, contentType = type): ReturnType<typeof call> =>
    call(front.url, 'POST', '/form', { headers: { 'content-type': contentType }, body });
  const { status, headers, text } = await send('other=1&a=x%20y', `${type};charset=UTF-8`);
  t.equal(status, 303);
  matches(t, headers, { location: '/x y', 'set-cookie': ['c=1', 'd=2'], 'content-length': '0' });
  t.notOk('content-type' in headers);
  t.equal(text, '');
  for (const [body, contentType, code] of [
    ['{"a":"b"}', 'application/json', 'media_type_unsupported'],
    ['a=1&a=2', type, 'body_invalid_form'],
    ['a=%ff', type, 'body_invalid_form'],
    ['b=1', type, 'validation_failed'],
  ] as const) {
    t.equal((await send(body, contentType)).json.code, code, body);
  }
});
