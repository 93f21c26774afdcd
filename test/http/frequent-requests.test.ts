/** Frequent requests get the same response, metrics and logs whether or not the token is cached. */
import { connect } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { digestOf } from '#identity/secrets.js';
import { failure } from '#runtime/failure.js';
import { systemClock } from '#runtime/time/clock.js';
import { call, rawRequest, type Sent } from '../fixtures/http/http-client.js';
import {
  ADMIN_TOKEN,
  FakeActor,
  type Front,
  freshSecret,
  GATEWAY_ID,
  GATEWAY_TOKEN,
  type LogLine,
  type Respond,
  respondAsGateways,
  startFront,
  until,
} from '../fixtures/http/http-front.js';
import { matches } from '../fixtures/match.js';

const CHECK = '/api/v1/budgets/spend/check';
const BODY = { subject: 'ann', amount: 3 };
const CHECKED = {
  allowed: true,
  limit: 10,
  used: 4,
  resetAtMs: Date.UTC(2026, 0, 31, 13),
  atMs: Date.UTC(2026, 0, 31, 12),
  unit: 'tokens',
  rollingMs: 3_600_000,
};

/** Starts a server that has already cached the gateway's token, unless `isNew` is set. */
async function start(
  t: Test,
  respond: Respond = () => ({ answer: CHECKED }),
  isNew = false,
): Promise<Front & { readonly budgets: FakeActor }> {
  const budgets = new FakeActor(() => ({ answer: CHECKED }));
  const front = await startFront({ actors: { budgets } });
  t.teardown(() => front.close());
  if (!isNew) t.equal((await check(front)).status, 200);
  budgets.respond = respond;
  front.log.lines.length = 0;
  return { ...front, budgets };
}

const check = ({ url }: Front, sent: Sent = {}) =>
  call(url, 'POST', CHECK, { bearer: GATEWAY_TOKEN, body: BODY, ...sent });

const counted = ({ server }: Front) => {
  const { requests, failures, inFlight, bodyBytes } = server.snapshot();
  return {
    requests: requests.filter(({ route }) => route.includes('check')),
    failures,
    inFlight,
    bodyBytes,
  };
};

t.test('a second check skips the token lookup and gets the same response', async (t) => {
  const front = await start(t, undefined, true);
  const headers = { 'x-request-id': 'r-1' };
  const first = await check(front, { headers });
  t.equal(front.gateways.calls.length, 1);
  const second = await check(front, { headers });
  t.equal(front.gateways.calls.length, 1);
  t.equal(second.headers['x-request-id'], 'r-1');
  matches(t, second.headers, { ratelimit: /a=6/, 'content-type': 'application/json' });
  const [one, other] = [first, second].map(({ headers: { date: _, ...rest }, status, text }) => {
    return { rest, status, text };
  });
  t.strictSame(other, one);
  const [firstPayload, again] = front.budgets.calls.map(({ payload }) => payload);
  const tokenFields = { gatewayToken: digestOf(GATEWAY_TOKEN) };
  t.strictSame(again, { ...(firstPayload as object), gateway: GATEWAY_ID, ...tokenFields });
  matches(t, counted(front), { requests: [{ status: 200, count: 2 }], inFlight: 0 });
  t.strictSame(front.log.lines, [], 'successes log at debug only');
});

t.test('a slow first call is not stale, since its actor verifies the token', async (t) => {
  const front = await start(t, () => undefined, true);
  const response = check(front);
  await until(() => front.budgets.calls.length === 1);
  await pause(1_100);
  front.budgets.last('check')?.sink.answered(CHECKED, 0);
  t.equal((await response).status, 200);
  matches(t, front.budgets.calls, [{ payload: { gatewayToken: digestOf(GATEWAY_TOKEN) } }]);
});

const fails =
  (code: string): Respond =>
  () => ({ answer: failure(code, undefined, 2) });
/** Unusual requests, each with an optional actor response. */
const UNUSUAL: Readonly<Record<string, readonly [sent: Sent, respond?: Respond]>> = {
  'no JSON': [{ body: '{"subject":', headers: { 'content-type': 'application/json' } }],
  'a key twice': [
    { body: '{"subject":"a","subject":"b"}', headers: { 'content-type': 'application/json' } },
  ],
  'a field too many': [{ body: { ...BODY, more: 1 } }],
  'no subject': [{ body: {} }],
  'another media type': [{ body: '{"subject":"a"}', headers: { 'content-type': 'text/plain' } }],
  'a body that is too long': [{ body: { subject: 'a'.repeat(70_000) } }],
  'a key that is none': [{ headers: { 'idempotency-key': 'a b' } }],
  'a good key': [{ headers: { 'idempotency-key': 'k' } }],
  'an unknown token': [{ bearer: freshSecret('gateway') }],
  'an administrator': [{ bearer: ADMIN_TOKEN }],
  'no token': [{ headers: { authorization: '' } }],
  'an unknown budget': [{}, fails('budget_unknown')],
  'a store that is away': [{}, fails('store_unavailable')],
  'an answer that makes no sense': [{}, () => ({ answer: null })],
};

for (const [name, [sent, respond]] of Object.entries(UNUSUAL)) {
  t.test(`the same response with a cached token: ${name}`, async (t) => {
    const trace = { traceparent: `00-${'a'.repeat(32)}-${'b'.repeat(16)}-01` };
    const headers = { ...trace, 'x-request-id': 'r-1', ...sent.headers };
    const responses = [];
    for (const isNew of [true, false]) {
      const front = await start(t, respond, isNew);
      const before = counted(front).bodyBytes;
      const { status, text, headers: got } = await check(front, { ...sent, headers });
      const { date: _, ...rest } = got;
      await until(() => counted(front).inFlight === 0);
      const { failures, bodyBytes } = counted(front);
      const attempts = front.limiter.calls.map(({ payload }) => payload);
      const observed = { failures, bytes: bodyBytes - before, attempts, lines: lines(front) };
      responses.push({ status, text, rest, ...observed });
    }
    t.strictSame(responses[1], responses[0]);
  });
}

/** The log lines without durations and stack traces. */
function lines({ log }: Front): unknown[] {
  return log.lines.map(({ durationMs: _, error, ...line }: LogLine) => {
    return { ...line, failed: error !== undefined };
  });
}

t.test('a replaced token is evicted from the cache', async (t) => {
  const front = await start(t, fails('token_unknown'));
  matches(t, await check(front), { status: 401, json: { code: 'token_unknown' } });
  matches(t, front.limiter.calls, [{ payload: { class: 'gateway' } }]);
  front.budgets.respond = () => ({ answer: CHECKED });
  t.equal((await check(front)).status, 200);
  t.equal(front.gateways.calls.length, 2, 'the token is looked up again');
});

t.test('duplicate lengths or hosts and control characters are still rejected', async (t) => {
  const front = await start(t);
  const head = `POST ${CHECK} HTTP/1.1\r\nhost: a\r\nauthorization: Bearer ${GATEWAY_TOKEN}\r\n`;
  const rest = 'content-type: application/json\r\ncontent-length: 17\r\n\r\n{"subject":"ann"}';
  for (const odd of ['host: b', 'content-length: 17', 'x-a: b\u007fc']) {
    const { text } = await rawRequest(front.port, `${head}${odd}\r\n${rest}`);
    t.match(text, /^HTTP\/1.1 400 /, odd);
  }
});

t.test('a body may arrive in pieces, and its client may disconnect', async (t) => {
  const front = await start(t, () => undefined);
  const socket = connect(front.port, '127.0.0.1');
  t.teardown(() => socket.destroy());
  const head = `POST ${CHECK} HTTP/1.1\r\nhost: a\r\nauthorization: Bearer ${GATEWAY_TOKEN}\r\n`;
  socket.write(`${head}content-type: application/json\r\ncontent-length: 17\r\n\r\n{"subj`);
  await until(() => counted(front).inFlight === 1);
  socket.write('ect":"ann"}');
  await until(() => front.budgets.calls.length === 2);
  matches(t, front.budgets.last('check')?.payload, { subject: 'ann', amount: 1 });
  t.equal(counted(front).inFlight, 1);
  socket.resetAndDestroy();
  await until(() => counted(front).inFlight === 0);
  matches(t, front.log.lines, [{ code: 'aborted', status: 0, client: '127.0.0.1' }]);
  front.budgets.last('check')?.sink.answered(CHECKED, 0);
  t.equal(front.server.snapshot().aborted, 1);
});

t.test('a response during a drain closes its connection', async (t) => {
  const front = await start(t, () => undefined);
  const response = check(front, { headers: { connection: 'keep-alive' } });
  await until(() => front.budgets.calls.length === 2);
  front.server.stopAccepting();
  const drained = front.server.drain(5_000);
  front.budgets.last('check')?.sink.answered(CHECKED, 0);
  matches(t, await response, { status: 200, headers: { connection: 'close' } });
  await drained;
});

t.test('call records that were stored slowly are still reported as stored', async (t) => {
  let lateMs = 0;
  const clock = { ...systemClock, monotonicMs: () => systemClock.monotonicMs() + lateMs };
  const calls = new FakeActor(() => {
    lateMs += 2_000;
    return { answer: true };
  });
  const gateways: Respond = (asked) =>
    asked.kind === 'authenticate'
      ? { answer: GATEWAY_ID, freshSinceMs: clock.monotonicMs() }
      : respondAsGateways(asked);
  const front = await startFront({ clock, gateways, actors: { calls } });
  t.teardown(() => front.close());
  const record = { requestId: 'req_1', at: new Date().toISOString(), kind: 'model', outcome: 'ok' };
  const body = { batchId: 'one', records: [record] };
  const response = await call(front.url, 'POST', '/api/v1/calls', { bearer: GATEWAY_TOKEN, body });
  matches(t, response, { status: 200, json: { applied: true } });
});
