/** Every route against wrong methods, types, shapes, sizes, encodings, headers and credentials. */

import type { Struct } from 'superstruct';
import t, { type Test } from 'tap';
import { ROUTES } from '#apps/server/routes.js';
import { needsCredential } from '#http/callers/caller-kinds.js';
import type { Route } from '#http/routes/route.js';
import { problemsOf } from '#http/routes/route-problems.js';
import { isOptional } from '#http/schema/json-schema.js';
import { call, type Received, rawRequest, type Sent } from '../fixtures/http/http-client.js';
import {
  ADMIN_TOKEN,
  CREDENTIAL,
  type Front,
  freshSecret,
  secretsIn,
  startFront,
} from '../fixtures/http/http-front.js';
import { credentialFor, credentialNeeded } from '../fixtures/http/route-credentials.js';
import { IS_PORTABLE } from '../fixtures/http/tested-front.js';
import { containing, matches } from '../fixtures/match.js';
import { goodBody, pathOf } from './fixtures/http-bodies.js';

const needsToken = (route: Route): boolean => needsCredential(route.callers);
/** Node's parser itself responds to an unknown method with 400. */
const METHODS = ['GET', 'POST', 'PUT', 'PATCH', 'DELETE', 'OPTIONS', 'TRACE'].concat(
  IS_PORTABLE ? [] : ['FOO'],
);
/** Routes with a dialect have another error format, which their own tests check. */
const STANDARD = ROUTES.filter(({ dialect }) => dialect === undefined);
/** The routes that read a body of JSON. */
const withBody = STANDARD.filter(({ body }) => body && !body.isForm && !body.isUnparsed);

function send(front: Front, route: Route, sent: Sent = {}): Promise<Received> {
  const headers = { ...credentialFor(route), ...sent.headers };
  return call(front.url, route.method, pathOf(route), { ...sent, headers });
}

/** Asserts that the response is an error that the route documents, and contains no secret. */
function assertDocumented(t: Test, route: Route, response: Received, code: string): void {
  const documented = problemsOf(route).find((problem) => problem.code === code);
  const { status, headers, json, text } = response;
  t.strictSame(
    [json?.code, status, headers['content-type'], headers['x-request-id'], secretsIn(text)],
    [code, documented?.status, 'application/problem+json', json?.requestId, []],
    `${route.operationId} documents ${code}: ${text.slice(0, 200)}`,
  );
}

t.test('an unsupported method gets 405 with the allowed methods', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  for (const path of new Set(ROUTES.map(({ path }) => path))) {
    const have = ROUTES.filter((route) => route.path === path).map(({ method }) => method);
    const allow = have.flatMap((method) => (method === 'GET' ? ['GET', 'HEAD'] : [method]));
    for (const method of METHODS) {
      if ((allow as string[]).includes(method)) continue;
      const response = await call(front.url, method, pathOf({ path }), {
        bearer: ADMIN_TOKEN,
      });
      matches(
        t,
        response,
        {
          status: 405,
          json: { [path.includes('/otlp/') ? 'reason' : 'code']: 'method_not_allowed' },
        },
        `${method} ${path}`,
      );
      t.equal(response.headers['allow'], allow.join(', '));
    }
  }
});

t.test('an unknown path gets 404, with or without a credential', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  const paths = [
    '/api',
    '/api/v1/devices/',
    '/api/v1/devices//revoke/x',
    '//healthz',
    '/healthz/',
    '/HEALTHZ',
    '/api/v1/enroll%6C',
    '/api/v1/auth/devices',
    '/../healthz',
    '/api/v2/devices',
    `/${'x/'.repeat(200)}`,
    '/%ff',
    '/__proto__',
    '/constructor',
  ];
  for (const path of paths) {
    for (const sent of [{}, { bearer: ADMIN_TOKEN }]) {
      const response = await call(front.url, 'GET', path, sent);
      matches(t, response, { status: 404, json: { code: 'route_unknown' } }, path);
    }
  }
});

t.test('authenticated routes distinguish missing from wrong credentials', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  const admin = ADMIN_TOKEN;
  for (const route of ROUTES.filter(needsToken)) {
    // OAuth errors have another format: see `agents/server.system.test.ts`.
    if (route.dialect !== undefined) continue;
    const body = goodBody(route);
    const withHeader = (authorization: string): Promise<Received> =>
      call(front.url, route.method, pathOf(route), { body, headers: { authorization } });
    const none = await call(front.url, route.method, pathOf(route), { body });
    assertDocumented(t, route, none, 'credential_missing');
    assertDocumented(t, route, await withHeader('Bearer'), 'credential_missing');
    t.equal(none.headers['www-authenticate'], 'Bearer');
    const wrong = [
      freshSecret('admin'),
      freshSecret('enroll'),
      freshSecret('gateway'),
      admin.slice(0, -1),
      `${admin}x`,
      admin.toLowerCase(),
      ...(route.callers.includes('device') ? [] : [CREDENTIAL]),
    ];
    for (const token of wrong) {
      assertDocumented(t, route, await withHeader(`Bearer ${token}`), 'token_unknown');
    }
    assertDocumented(t, route, await withHeader(`Basic ${admin}`), 'token_unknown');
    assertDocumented(t, route, await withHeader(`Bearer ${admin} ${admin}`), 'token_unknown');
  }
  t.equal(front.actor.calls.length, 0, 'no actor was called');
});

t.test('a duplicate of a single-valued header is rejected', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  for (const route of ROUTES) {
    const text = JSON.stringify(goodBody(route) ?? '');
    for (const twice of [
      `Authorization: Bearer ${ADMIN_TOKEN}\r\nAuthorization: Bearer x`,
      'Content-Type: application/json\r\ncontent-type: text/plain',
      'Idempotency-Key: a\r\nIdempotency-Key: b',
      'If-None-Match: a\r\nIf-None-Match: b',
      'Host: b',
    ]) {
      const response = await rawRequest(
        front.port,
        `${route.method} ${pathOf(route)} HTTP/1.1\r\nHost: a\r\n${twice}\r\n` +
          `Content-Length: ${text.length}\r\n\r\n${text}`,
      );
      if (credentialNeeded(route) === 'hook' && response.text.startsWith('HTTP/1.1 200 ')) {
        matches(t, response.text, /"deny".*headers_invalid/, 'a hook gets a denial instead');
        continue;
      }
      t.match(response.text, /^HTTP\/1\.1 400 /, `${route.operationId}: ${twice.slice(0, 20)}`);
      const isFromLibrary = twice === 'Host: b' && !IS_PORTABLE;
      matches(t, response.text, containing(isFromLibrary ? '<h1>' : '"headers_invalid"'));
    }
  }
  t.equal(front.actor.calls.length, 0);
});

t.test('a body of another media type is 415', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  for (const route of withBody) {
    const body = JSON.stringify(goodBody(route));
    for (const type of [
      'text/plain',
      'application/x-www-form-urlencoded',
      'application/jsonp',
      'application/json; charset=utf-16',
      'application/json, text/plain',
      '',
    ]) {
      const response = await send(front, route, { body, headers: { 'content-type': type } });
      assertDocumented(t, route, response, 'media_type_unsupported');
    }
    assertDocumented(t, route, await send(front, route, { body }), 'media_type_unsupported');
    for (const type of ['application/json;charset=UTF-8', 'Application/JSON; charset="utf-8"']) {
      const response = await send(front, route, { body, headers: { 'content-type': type } });
      // That error comes from the handler, so the body was accepted.
      const isOff = response.json?.code === 'agent_sign_in_off';
      t.ok(response.status < 300 || isOff, `${route.operationId} takes ${type}`);
    }
  }
});

const JSON_TYPE = { headers: { 'content-type': 'application/json' } };
const NOT_JSON: readonly (string | Buffer)[] = [
  '{',
  '{}}',
  "{'user':'ann'}",
  '{"user":"ann",}',
  'user=ann',
  'NaN',
  Buffer.from('{"user":"\xff"}', 'latin1'),
  Buffer.from([0xed, 0xa0, 0x80]),
  Buffer.alloc(10),
  '{"user":"ann","user":"bob"}',
  '{"user":"ann","us\\u0065r":"bob"}',
  '{"user":"ann","x":{"a":1,"b":[{"a":1,"a":2}]}}',
  '{"__proto__":{"user":"ann"},"user":"ann"}',
  '{"user":"ann","\\u005f_proto__":1}',
];

t.test('a body that is not unambiguous JSON in UTF-8 is 400', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  for (const route of withBody) {
    for (const body of NOT_JSON) {
      const response = await send(front, route, { body, ...JSON_TYPE });
      assertDocumented(t, route, response, 'body_invalid_json');
    }
    if (route.body?.optional === true) continue;
    assertDocumented(t, route, await send(front, route), 'body_invalid_json');
    assertDocumented(t, route, await send(front, route, { body: '' }), 'body_invalid_json');
  }
});

const MAY_BE_EMPTY: Readonly<Record<string, readonly string[]>> = {
  addRunObservations: ['worked', 'failed', 'gaps'],
  publishCatalog: ['models', 'mcp'],
  decideHookCall: ['actions'],
  reportGatewayProcess: ['ended'],
  reportGatewayStatus: ['rejected'],
};

t.test('JSON of the wrong shape gets 422, naming the field but not the value', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  for (const route of withBody) {
    const depth = Math.min(30_000, (route.body?.bytesMax ?? Infinity) / 2);
    const deep = '['.repeat(depth) + ']'.repeat(depth);
    for (const body of ['null', 'true', '7', '"halo"', '[]', '[{}]', deep]) {
      const response = await send(front, route, { body, ...JSON_TYPE });
      assertDocumented(t, route, response, 'validation_failed');
      matches(t, response.json.errors, [{ in: 'body', pointer: '' }]);
    }
    const good = goodBody(route) as Record<string, unknown>;
    const unknown = await send(front, route, { body: { ...good, evil: CREDENTIAL } });
    assertDocumented(t, route, unknown, 'validation_failed');
    matches(t, unknown.json.errors, [{ in: 'body', pointer: '/evil' }]);
    const odd = await send(front, route, { body: { ...good, [CREDENTIAL]: 1 } });
    assertDocumented(t, route, odd, 'validation_failed');
    const shape = route.body?.struct.schema as Readonly<Record<string, Struct<unknown, unknown>>>;
    for (const key of Object.keys(good)) {
      // A decision's context, a report's facts and a tool's arguments may have any names.
      const objects: object[] = ['context', 'data', 'arguments'].includes(key)
        ? []
        : [{}, { toString: 1 }];
      for (const value of [null, [], true, '', 1.5, -1, 1e300, ...objects]) {
        if (value === -1 && route.operationId === 'adjustBudget') continue;
        if (Array.isArray(value) && MAY_BE_EMPTY[route.operationId]?.includes(key)) continue;
        if (value === true && route.operationId === 'requireDirectory') continue;
        const response = await send(front, route, { body: { ...good, [key]: value } });
        assertDocumented(t, route, response, 'validation_failed');
        // An object is reported at its first wrong field.
        const pointer = new RegExp(`^/${key}(/|$)`);
        matches(t, response.json.errors[0], { in: 'body', pointer }, key);
      }
      const { [key]: _, ...rest } = good;
      if (isOptional(shape[key] as Struct<unknown, unknown>)) continue;
      const missing = await send(front, route, { body: rest });
      assertDocumented(t, route, missing, 'validation_failed');
      matches(t, missing.json.errors, [{ pointer: `/${key}`, detail: /^is missing/ }]);
    }
  }
  t.equal(front.actor.calls.length, 0);
});

t.test('names are 1 to 256 characters without control characters or surrogates', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  const tokens = '/api/v1/enrollment-tokens';
  const status = async (text: string): Promise<number> =>
    (await call(front.url, 'POST', tokens, { bearer: ADMIN_TOKEN, body: text, ...JSON_TYPE }))
      .status;
  const user = (name: string): Promise<number> => status(JSON.stringify({ user: name }));
  for (const good of ['x', 'x'.repeat(256), '😀'.repeat(256), 'a b', 'İ', '<script>']) {
    t.equal(await user(good), 201, encodeURI(good.slice(0, 10)));
  }
  for (const bad of [
    '',
    ' ',
    '\t\n',
    'x'.repeat(257),
    '😀'.repeat(257),
    'a\u0000b',
    'a\nb',
    'a\u007fb',
    'a\u0085b',
    'a\u2028b',
    'a\u2029b',
    'İ'.repeat(256),
  ]) {
    t.equal(await user(bad), 422, encodeURI(bad.slice(0, 20)));
  }
  for (const lone of ['\\ud800', 'x\\udc00', '\\udc00\\ud800']) {
    t.equal(await status(`{"user":"${lone}"}`), 422, lone);
  }
  for (const ttl of ['0', '86401', '1.5', '"60"', '-1', '1e99']) {
    t.equal(await status(`{"user":"x","ttlSeconds":${ttl}}`), 422, ttl);
  }
});

t.test('a body over the limit gets 413, however its length is declared', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  for (const route of withBody) {
    const limit = route.body?.bytesMax ?? 64 * 1024;
    const headers = credentialFor(route);
    const credential = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`);
    const head =
      `${route.method} ${pathOf(route)} HTTP/1.1\r\nHost: a\r\n` +
      `${credential.join('')}Content-Type: application/json\r\n`;
    const padded = (length: number): string => `{${' '.repeat(length - 2)}}`;
    const chunk = `${(limit + 1).toString(16)}\r\n${padded(limit + 1)}\r\n0\r\n\r\n`;
    for (const rest of [
      `Content-Length: ${limit + 1}\r\n\r\n${padded(limit + 1)}`,
      `Content-Length: ${limit + 1}\r\n\r\n`,
      `Content-Length: 99999999999999\r\n\r\n`,
      `Transfer-Encoding: chunked\r\n\r\n${chunk}`,
    ]) {
      const response = await rawRequest(front.port, head + rest);
      t.match(response.text, /^HTTP\/1\.1 413 /, `${route.operationId} ${rest.slice(0, 40)}`);
      matches(t, response.text, containing('"body_too_large"'));
    }
    const fits = await send(front, route, { body: padded(limit), ...JSON_TYPE });
    t.not(fits.status, 413, 'exactly the limit is read');
  }
});

t.test('badly encoded paths and queries get 400', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  for (const route of STANDARD.filter(({ pathParameters }) => pathParameters !== undefined)) {
    const [, parameter = ''] = /\{(\w+)\}/.exec(route.path) ?? [];
    for (const id of ['%', '%2', '%zz', '%ff', '%C3', '%ed%a0%80']) {
      const path = pathOf(route, { [parameter]: id });
      const body = goodBody(route);
      const response = await call(front.url, route.method, path, {
        headers: credentialFor(route),
        body,
      });
      assertDocumented(t, route, response, 'url_invalid');
    }
    // The console's routes take any path: it names a screen or an asset, never a stored record.
    if (route.path.startsWith('/console/')) continue;
    for (const id of ['%00', 'a%0Ab', 'x'.repeat(257)]) {
      const path = pathOf(route, { [parameter]: id });
      const body = goodBody(route);
      const response = await call(front.url, route.method, path, {
        headers: credentialFor(route),
        body,
      });
      assertDocumented(t, route, response, 'validation_failed');
      const pointer = `/${parameter}`;
      matches(t, response.json.errors[0], { in: 'path', pointer });
    }
  }
  const list = ROUTES.find(({ operationId }) => operationId === 'listDevices') as Route;
  const query = (text: string): Promise<Received> =>
    call(front.url, 'GET', `/api/v1/devices?${text}`, { bearer: ADMIN_TOKEN });
  for (const text of ['user=%ff', 'user=%', '%=1', 'limit=1&limit=2']) {
    assertDocumented(t, list, await query(text), 'url_invalid');
  }
  for (const text of [
    'limit=0',
    'limit=501',
    'limit=1.5',
    'limit=1e2',
    'limit=',
    'limit=0x10',
    'limit=+1',
    'user=',
    'user=%00',
    'cursor=',
    'page=2',
    '__proto__=1',
    'toString=1',
  ]) {
    const answer = await query(text);
    assertDocumented(t, list, answer, 'validation_failed');
    matches(t, answer.json.errors, [{ in: 'query' }], text);
  }
});
