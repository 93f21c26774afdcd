/** Unit tests of small HTTP components, such as addresses, traces, ETags and JSON. */
import * as fc from 'fast-check';
import t from 'tap';
import { ROUTES } from '#apps/server/routes.js';
import { AdminTokens, bearerCredential } from '#http/callers/authorization.js';
import { CachedClock } from '#http/front/cached-clock.js';
import { HttpProblem } from '#http/problems/problem-details.js';
import { ClientAddresses } from '#http/request/client-address.js';
import { parseJsonBody } from '#http/request/json-body.js';
import { isValidRequestId, RequestIds } from '#http/request/request-id.js';
import { traceIdOf } from '#http/request/trace-context.js';
import { entityTag, matchesEntityTag } from '#http/response/entity-tag.js';
import { headerEncoded } from '#http/response/header-encoding.js';
import { ResponseHead } from '#http/response/response.js';
import { cursorText, parseCursor } from '#http/routes/page-cursor.js';
import { Router } from '#http/routes/router.js';
import { digestOf } from '#identity/secrets.js';
import { canonicalUser } from '#policy/request/user-name.js';
import { seededRandom } from '#runtime/random.js';
import { systemClock } from '#runtime/time/clock.js';
import { throwsWith } from '../fixtures/match.js';

t.test('canonicalizing a user name is idempotent', async (t) => {
  for (const [given, canonical] of [
    ['Alice', 'alice'],
    ['  Alice\t', 'alice'],
    ['A\u030akE', 'åke'],
    ['J\u030c', 'ǰ'],
    ['ÅNGSTRÖM', 'ångström'],
    ['a  b', 'a  b'],
  ] as const) {
    t.equal(canonicalUser(given), canonical);
  }
  await fc.assert(
    fc.property(fc.string({ unit: 'binary' }), (text) => {
      const once = canonicalUser(text);
      return (
        canonicalUser(once) === once && canonicalUser(text.toUpperCase().toLowerCase()) !== '\n'
      );
    }),
    { numRuns: 2000 },
  );
});

t.test('header encoding yields visible ASCII and round-trips', async (t) => {
  await fc.assert(
    fc.property(fc.string({ unit: 'grapheme' }), (text) => {
      const encoded = headerEncoded(text);
      return /^[!-~]*$/.test(encoded) && decodeURIComponent(encoded) === text;
    }),
    { numRuns: 2000 },
  );
  t.equal(headerEncoded('a%b c'), 'a%25b%20c');
});

const bytes = (...parts: number[]): ArrayBuffer => new Uint8Array(parts).buffer;
const IPV6 = bytes(0x20, 1, 0xd, 0xb8, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1);
const MAPPED = bytes(0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff, 10, 0, 0, 1);
const PROXY = bytes(10, 0, 0, 1);
const none = { forwarded: '', xForwardedFor: '' };

t.test('without trusted proxies, the client address is the socket’s', (t) => {
  const addresses = new ClientAddresses([]);
  const forged = { forwarded: 'for=1.2.3.4', xForwardedFor: '1.2.3.4' };
  t.equal(addresses.trustsHeaders, false);
  t.equal(addresses.of(PROXY, forged), '10.0.0.1');
  t.equal(addresses.of(MAPPED, forged), '10.0.0.1', 'mapped IPv4 is IPv4');
  t.equal(addresses.of(IPV6, none), '2001:db8::1');
  t.equal(addresses.of(new ArrayBuffer(0), none), 'unknown');
  t.end();
});

t.test('behind trusted proxies, the client is the rightmost untrusted hop', (t) => {
  const addresses = new ClientAddresses(['10.0.0.0/8', '2001:db8::/32', '192.0.2.7']);
  for (const [xForwardedFor, client] of [
    ['203.0.113.7', '203.0.113.7'],
    ['1.1.1.1, 203.0.113.7', '203.0.113.7'],
    ['203.0.113.7, 10.9.9.9, 192.0.2.7', '203.0.113.7'],
    ['10.9.9.9', '10.9.9.9'],
    ['203.0.113.7:4711, 10.1.1.1:80', '203.0.113.7'],
    ['[2001:db9::7]:443', '2001:db9::7'],
    ['::ffff:203.0.113.7', '203.0.113.7'],
    ['203.0.113.7, nonsense, 10.2.2.2', '10.2.2.2'],
    ['unknown', '10.0.0.1'],
    ['', '10.0.0.1'],
    ['203.0.113.7,', '10.0.0.1'],
    ['0x7f.1', '10.0.0.1'],
    ['127.1', '10.0.0.1'],
  ] as const) {
    t.equal(addresses.of(PROXY, { ...none, xForwardedFor }), client, xForwardedFor);
  }
  t.equal(addresses.of(bytes(8, 8, 8, 8), { ...none, xForwardedFor: '1.1.1.1' }), '8.8.8.8');
  for (const [forwarded, client] of [
    ['for=203.0.113.7;proto=https', '203.0.113.7'],
    ['For="[2001:db9::7]:443", for=10.1.1.1;by=x', '2001:db9::7'],
    ['for=_hidden, for=10.1.1.1', '10.1.1.1'],
    ['proto=https', '10.0.0.1'],
  ] as const) {
    t.equal(addresses.of(PROXY, { ...none, forwarded }), client, forwarded);
    const both = { forwarded, xForwardedFor: '203.0.113.7' };
    t.equal(addresses.of(PROXY, both), '10.0.0.1', `${forwarded}, and the other header too`);
  }
  const mapped = new ClientAddresses(['::ffff:10.0.0.0/104', '::ffff:192.0.2.7']);
  const xForwardedFor = '203.0.113.7, 192.0.2.7';
  t.equal(mapped.of(PROXY, { ...none, xForwardedFor }), '203.0.113.7', 'IPv4-mapped IPv6');
  const many = `203.0.113.7${', 10.1.1.1'.repeat(40)}`;
  t.equal(addresses.of(PROXY, { ...none, xForwardedFor: many }), '10.1.1.1', 'bounded');
  for (const wrong of ['x', '10.0.0.0/33', '::/129', '10.0.0.0/-1', '', '300.1.1.1']) {
    throwsWith(t, () => new ClientAddresses([wrong]), {
      message: `not an IP address or CIDR range: ${wrong}`,
    });
  }
  t.end();
});

t.test('only a valid traceparent is accepted', (t) => {
  const trace = '0af7651916cd43dd8448eb211c80319c';
  const parent = 'b7ad6b7169203331';
  t.equal(traceIdOf(`00-${trace}-${parent}-01`), trace);
  t.equal(traceIdOf(`01-${trace}-${parent}-01-more`), trace, 'a later version');
  for (const wrong of [
    '',
    `ff-${trace}-${parent}-01`,
    `00-${trace}-${parent}-01-more`,
    `00-${'0'.repeat(32)}-${parent}-01`,
    `00-${trace}-${'0'.repeat(16)}-01`,
    `00-${trace.toUpperCase()}-${parent}-01`,
    `00-${trace}-${parent}`,
    ` 00-${trace}-${parent}-01`,
    `00-${trace}-${parent}-01\r\nx: y`,
  ]) {
    t.equal(traceIdOf(wrong), undefined, JSON.stringify(wrong));
  }
  t.end();
});

t.test('a request ID is generated unless the caller’s is valid', (t) => {
  const ids = new RequestIds(seededRandom(1));
  t.equal(ids.for('edge-1'), 'edge-1');
  for (const odd of ['', 'a b', 'a\r\nb', '"', '<x>', 'é', 'x'.repeat(129)]) {
    t.equal(isValidRequestId(odd), false);
    t.match(ids.for(odd), /^[0-9a-f]{12}-[0-9a-z]+$/);
  }
  t.not(ids.next(), ids.next());
  t.not(new RequestIds(seededRandom(2)).next(), new RequestIds(seededRandom(3)).next());
  t.end();
});

t.test('a credential is what follows the bearer scheme, and nothing else', (t) => {
  t.equal(bearerCredential('Bearer abc'), 'abc');
  t.equal(bearerCredential('bEARER   abc'), 'abc');
  for (const none of ['', 'Bearer', 'bearer ']) t.equal(bearerCredential(none), undefined);
  for (const odd of ['Basic abc', 'Bearerabc', 'Bearer a b', 'abc', ' Bearer abc']) {
    t.equal(bearerCredential(odd), '', odd);
  }
  t.end();
});

t.test('an admin is identified by token, and a duplicate token gets the first name', (t) => {
  const tokens = new AdminTokens([
    { name: 'a', digest: digestOf('one') },
    { name: 'b', digest: digestOf('two') },
    { name: 'c', digest: digestOf('one') },
    { name: 'broken', digest: '' },
  ]);
  t.equal(tokens.of('one')?.name, 'a');
  t.equal(tokens.of('two')?.name, 'b');
  for (const unknown of ['', 'three', digestOf('one')]) t.equal(tokens.of(unknown), undefined);
  t.equal(new AdminTokens([]).of(''), undefined);
  t.end();
});

t.test('a cursor is read back as it was written', async (t) => {
  for (const after of [1, 7, 500, Number.MAX_SAFE_INTEGER]) {
    const cursor = { epoch: '0123456789abcdef', after };
    t.strictSame(parseCursor(cursorText(cursor)), cursor);
  }
  await fc.assert(
    fc.property(fc.string(), (text) => {
      try {
        return cursorText(parseCursor(text)) === text;
      } catch (error) {
        return error instanceof HttpProblem && error.problem.code === 'cursor_invalid';
      }
    }),
  );
});

t.test('equal bodies have equal tags, and If-None-Match is a list', (t) => {
  const tag = entityTag('body');
  t.equal(entityTag('body'), tag);
  t.not(entityTag('body '), tag);
  for (const match of [tag, ` ${tag} `, `W/${tag}`, `"a", W/${tag}`, '*']) {
    t.ok(matchesEntityTag(match, tag), match);
  }
  for (const other of ['', '"a"', tag.slice(1, -1), `"${tag}"`, 'W/*']) {
    t.notOk(matchesEntityTag(other, tag), other);
  }
  t.end();
});

t.test('JSON that is valid and unambiguous is read as JSON.parse reads it', async (t) => {
  await fc.assert(
    fc.property(fc.json(), (text) => {
      try {
        return (
          JSON.stringify(parseJsonBody(Buffer.from(text))) === JSON.stringify(JSON.parse(text))
        );
      } catch (error) {
        return error instanceof HttpProblem && text.includes('__proto__');
      }
    }),
    { numRuns: 2000 },
  );
  for (const text of [
    '{"a":{"b":1},"b":{"b":2}}',
    '[{"a":1},{"a":1}]',
    '{"a":"a","b":"\\"a\\":"}',
  ]) {
    t.strictSame(parseJsonBody(Buffer.from(text)), JSON.parse(text));
    t.strictSame(
      parseJsonBody(Buffer.from(`\ufeff${text}\r\n`)),
      JSON.parse(text),
      'with BOM and CRLF',
    );
  }
  for (const text of ['{"a":1,"a":1}', '[[{"x":[],"x":[]}]]', '{"a":1 , "\\u0061" : 2}']) {
    throwsWith(t, () => parseJsonBody(Buffer.from(text)), { message: 'body_invalid_json' }, text);
  }
});

t.test('a header value with a line break is never written', (t) => {
  for (const value of ['a\r\nb: c', 'a\nb', 'a\rb', 'ä', '\u0000']) {
    t.throws(() => new ResponseHead(200, { x: value }), /header value/);
    t.throws(() => new ResponseHead(200, { x: ['a', value] }), /header value/);
  }
  const { fields } = new ResponseHead(200, { x: 'a' }, { y: ['b', 'c'] });
  t.strictSame(fields, ['x', 'a', 'y', 'b', 'y', 'c']);
  t.end();
});

t.test('two routes for one method and path fail at startup', (t) => {
  t.throws(() => new Router([...ROUTES, ...ROUTES.slice(0, 1)]), /two routes/);
  const router = new Router(ROUTES);
  t.equal(
    router.match('POST', '/api/v1/enrollment-tokens/void')?.template.text.includes('{'),
    false,
  );
  t.strictSame(router.match('GET', '/api/v1/devices/a%2Fb')?.parameters, { id: 'a%2Fb' });
  t.equal(router.match('HEAD', '/healthz')?.route?.operationId, 'health');
  t.equal(router.match('get', '/healthz')?.route, undefined);
  t.end();
});

t.test('the cached clock is read once per iteration, or on demand', async (t) => {
  let reads = 0;
  const clock = new CachedClock({
    ...systemClock,
    monotonicMs: () => {
      reads += 1;
      return reads;
    },
  });
  t.equal(clock.nowMs(), clock.nowMs());
  t.equal(reads, 1);
  const precise = clock.preciselyMs();
  t.equal(precise, 2);
  t.equal(clock.nowMs(), 2, 'never goes backward');
  await new Promise((resolve) => setImmediate(() => setImmediate(resolve)));
  t.equal(clock.nowMs(), 3);
});
