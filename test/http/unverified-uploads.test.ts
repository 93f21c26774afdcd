/** No route collects a large body before it has verified the caller. */
import t from 'tap';
import { scimRoutes } from '#actors/directory/scim/http/routes.js';
import { ROUTES } from '#apps/server/routes.js';
import { needsCredential } from '#http/callers/caller-kinds.js';
import { UNVERIFIED_BYTES_MAX } from '#http/front/body-collector.js';
import { httpProblems } from '#http/problems/problems.js';
import { defineRoute, type Route } from '#http/routes/route.js';
import { jsonObject } from '#http/schema/schema.js';
import { failure } from '#runtime/failure.js';
import { call } from '../fixtures/http/http-client.js';
import {
  CREDENTIAL,
  type Front,
  GATEWAY_TOKEN,
  respondAsDevices,
  SESSIONS,
  startFront,
  until,
} from '../fixtures/http/http-front.js';
import { cookieHeaders, unissuedCredentials } from '../fixtures/http/route-credentials.js';
import { headOf, WireClient } from '../fixtures/http/wire-client.js';
import { goodBody, pathOf } from './fixtures/http-bodies.js';

const BEGINNING = ' '.repeat(UNVERIFIED_BYTES_MAX + 1);
const LARGE_BYTES = 4 * UNVERIFIED_BYTES_MAX;
const FRAMINGS = {
  length: `Content-Length: ${BEGINNING.length + 1}`,
  chunks: 'Transfer-Encoding: chunked',
};

/** Sends the beginning of a large body, and never its end. */
async function beginUpload(
  { port }: Front,
  route: Route,
  headers: Readonly<Record<string, string>>,
  framing: keyof typeof FRAMINGS = 'length',
): Promise<WireClient> {
  const lines = Object.entries(headers).map(([name, value]) => `${name}: ${value}`);
  const head = headOf(`${route.method} ${pathOf(route)}`, FRAMINGS[framing], ...lines);
  const size = framing === 'chunks' ? `${(BEGINNING.length + 1).toString(16)}\r\n` : '';
  return (await WireClient.connect(port)).write(head + size + BEGINNING);
}

/** Returns the body of the server's response, if it sends one, and closes the connection. */
async function responseTo(client: WireClient): Promise<string | undefined> {
  const response = await client.next();
  client.destroy();
  return response?.body.toString();
}

function uploadRoute(callers: Route['callers'], more: Partial<Route> = {}): Route {
  const route = defineRoute({
    operationId: 'upload',
    summary: 'Takes a large body',
    method: 'POST',
    path: '/upload',
    callers,
    fencing: 'none',
    body: { struct: jsonObject('Anything.'), example: {}, bytesMax: LARGE_BYTES },
    answers: [{ status: 204, description: 'Taken.' }],
    problems: ROUTES.flatMap(({ problems }) => problems).concat(httpProblems.credential_missing),
    handle: () => ({ status: 204 }),
  });
  return { ...route, ...more };
}

t.test('every route rejects an unverified caller’s large body before its end', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  const routes = [...ROUTES, ...scimRoutes].filter(({ body }) => body !== undefined);
  const uploads = routes.flatMap((route) =>
    unissuedCredentials(route).flatMap((headers) =>
      (['length', 'chunks'] as const).map((framing) => ({ route, headers, framing })),
    ),
  );
  const responses = await Promise.all(
    uploads.map(async ({ route, headers, framing }) =>
      responseTo(await beginUpload(front, route, headers, framing)),
    ),
  );
  const rejections = front.log.lines.filter(({ code }) => code !== undefined);
  t.strictSame(
    uploads.filter((_, at) => responses[at] === undefined).map(({ route }) => route.operationId),
    [],
  );
  t.strictSame([...new Set(rejections.map(({ code }) => code))].sort(), [
    'agent_token_invalid',
    'body_too_large',
    'device_unknown',
    'session_over',
    'token_unknown',
  ]);
});

t.test('a route that takes a large body needs a credential', async (t) => {
  const large = ROUTES.filter(({ body }) => (body?.bytesMax ?? 0) > UNVERIFIED_BYTES_MAX);
  t.ok(large.length > 0 && large.every(({ callers }) => needsCredential(callers)));
  const open = uploadRoute(['anyone']);
  const front = await startFront({ routes: [open] });
  t.teardown(() => front.close());
  t.match(await responseTo(await beginUpload(front, open, {})), /credential_missing/);
});

t.test('a large body is verified even if the route’s handler checks the credential', async (t) => {
  const verifying = { verifiesGatewayToken: true, verifiesDeviceCredential: true } as const;
  const route = uploadRoute(['gateway', 'device'], verifying);
  const front = await startFront({ routes: [route] });
  t.teardown(() => front.close());
  const sent = { bearer: GATEWAY_TOKEN, body: goodBody(route) };
  t.equal((await call(front.url, 'POST', route.path, sent)).status, 204, 'the token is cached');
  front.gateways.respond = () => ({ answer: failure('token_unknown') });
  front.actor.respond = () => ({ answer: failure('device_revoked') });
  const upload = async (bearer: string) =>
    responseTo(await beginUpload(front, route, { authorization: `Bearer ${bearer}` }));
  t.match(await upload(GATEWAY_TOKEN), /token_unknown/);
  t.match(await upload(CREDENTIAL), /device_revoked/);
});

t.test('a valid caller’s large body is served, unless access ends during the upload', async (t) => {
  const route = uploadRoute(['gateway', 'device', 'admin']);
  const front = await startFront({ routes: [route] });
  t.teardown(() => front.close());
  const body = { text: 'x'.repeat(LARGE_BYTES - 100) };
  const headers = cookieHeaders(SESSIONS.get('admin')!);
  for (const sent of [{ bearer: GATEWAY_TOKEN }, { bearer: CREDENTIAL }, { headers }]) {
    t.equal((await call(front.url, 'POST', route.path, { body, ...sent })).status, 204);
  }
  const verified = front.actor.calls.length;
  const client = await WireClient.connect(front.port);
  const lines = [`Authorization: Bearer ${CREDENTIAL}`, 'Content-Type: application/json'];
  client.write(headOf('POST /upload', `Content-Length: ${BEGINNING.length + 2}`, ...lines));
  front.actor.respond = (asked) =>
    front.actor.calls.length === verified + 1
      ? respondAsDevices(asked)
      : { answer: failure('device_revoked') };
  client.write(BEGINNING);
  await until(() => front.actor.calls.length > verified);
  t.match(await responseTo(client.write('{}')), /device_revoked/);
  t.equal(front.actor.calls.length, verified + 2);
});
