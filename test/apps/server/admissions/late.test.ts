/** A response to a gateway that is late: what is rechecked, what is kept, and what still fails. */
import t, { type Test } from 'tap';
import { packAllowed } from '#actors/devices/contract.js';
import { ROUTES } from '#apps/server/routes.js';
import { digestOf } from '#identity/secrets.js';
import { failure } from '#runtime/failure.js';
import { FRESHNESS_MAX_MS } from '#runtime/streams/freshness.js';
import { systemClock } from '#runtime/time/clock.js';
import { call } from '#test/fixtures/http/http-client.js';
import {
  DEVICE_ID,
  FakeActor,
  freshSecret,
  GATEWAY_ID,
  GATEWAY_TOKEN,
  type MockCall,
  startFront,
  until,
} from '#test/fixtures/http/http-front.js';
import { matches } from '#test/fixtures/match.js';

const ANN = freshSecret('device');
const BOB = freshSecret('device');
const USERS = new Map([
  [digestOf(ANN), 'ann'],
  [digestOf(BOB), 'bob'],
]);
const LATE_MS = FRESHNESS_MAX_MS + 1;

/** Time passes only when a test says so. */
async function start(t: Test) {
  const state = {
    nowMs: 1,
    /** The responses that replace the usual ones, by user or `gateway`. */
    failing: new Map<string, string>(),
    readMs: 0,
    duringCommit: (): unknown => undefined,
  };
  const read = (name: string, answer: unknown) => {
    const { nowMs: freshSinceMs } = state;
    const code = state.failing.get(name);
    state.nowMs += state.readMs;
    return { answer: code === undefined ? answer : failure(code), freshSinceMs };
  };
  const budgets = new FakeActor(({ kind }) => {
    if (kind === 'heldItems') return { answer: [] };
    if (kind === 'release') return { answer: true };
    return { answer: state.duringCommit() ?? { allowed: true, expiresAtMs: 1 } };
  });
  const decisions = new FakeActor(() => ({
    answer: { decision: 'allow', reasons: [], ref: 'ev_1', pending: false },
  }));
  const agents = new FakeActor(() => ({ answer: { teams: [], watch: [] } }));
  const front = await startFront({
    clock: { ...systemClock, monotonicMs: () => state.nowMs },
    actors: { budgets, decisions, agents },
    gateways: () => read('gateway', GATEWAY_ID),
    respond: ({ payload }) => {
      const user = USERS.get(payload as string)!;
      return read(user, packAllowed(DEVICE_ID, user));
    },
  });
  t.teardown(() => front.close());
  const admit = (...credentials: string[]) => {
    const admissions = credentials.map((credential, at) => ({
      id: `call-${at}`,
      credential,
      audience: 'halo:gateway',
      clientAddress: '192.0.2.7',
      budgets: [{ name: 'spend', unit: 'tokens', per: 'user' }],
      decision: { action: 'model:call', resource: { type: 'Model', id: 'small' } },
      hold: { model: 'small', amounts: { tokens: 1 } },
    }));
    const sent = { bearer: GATEWAY_TOKEN, body: { admissions } };
    return call(front.url, 'POST', '/api/v1/admissions', sent);
  };
  const ofKind = (kind: string): MockCall[] => budgets.calls.filter((one) => one.kind === kind);
  return {
    state,
    admit,
    /** Makes the commits late, and changes these responses meanwhile. */
    slowCommit: (failing: Record<string, string> = {}, result?: unknown): void => {
      state.duringCommit = () => {
        state.nowMs += LATE_MS;
        state.failing = new Map(Object.entries(failing));
        return result;
      };
    },
    work: () => ({
      gateways: front.gateways.calls.length,
      credentials: front.actor.calls.length,
      decisions: decisions.calls.length,
      holds: ofKind('hold').length,
    }),
    /** A release begins before the response is sent, and ends after it. */
    released: async (): Promise<unknown[]> => {
      await until(() => ofKind('release').length === ofKind('heldItems').length);
      return ofKind('release').map(({ payload }) => (payload as { id: string }).id);
    },
  };
}

t.test('a timely admission gains no read', async (t) => {
  const { admit, work } = await start(t);
  t.equal((await admit(ANN, ANN, BOB)).status, 200);
  t.strictSame(work(), { gateways: 1, credentials: 3, decisions: 3, holds: 3 });
});

t.test('a late admission rechecks the gateway and each credential once, and is kept', async (t) => {
  const { admit, slowCommit, work, released } = await start(t);
  slowCommit();
  const { json } = await admit(ANN, ANN, BOB);
  matches(
    t,
    json.admissions,
    [0, 1, 2].map((at) => ({ admitted: true, hold: { id: `call-${at}` } })),
  );
  t.strictSame(work(), { gateways: 2, credentials: 5, decisions: 3, holds: 3 });
  t.strictSame(await released(), []);
});

t.test('a credential that was revoked meanwhile loses its calls and their holds', async (t) => {
  const { admit, slowCommit, released } = await start(t);
  slowCommit({ ann: 'device_revoked' });
  const [first, second, third] = (await admit(ANN, BOB, ANN)).json.admissions;
  t.strictSame(Object.keys(first), ['admitted', 'code', 'detail', 'retryable']);
  matches(t, [first, third], Array(2).fill({ admitted: false, code: 'device_revoked' }));
  matches(t, second, { admitted: true });
  t.strictSame(await released(), ['call-0', 'call-2']);
});

t.test('a call that a gateway could forward without its hold is rechecked too', async (t) => {
  const { state, admit, slowCommit, released } = await start(t);
  slowCommit({}, failure('outcome_unknown'));
  matches(t, (await admit(ANN)).json.admissions, [{ code: 'budgets_unavailable' }]);
  state.failing.clear();
  slowCommit({ ann: 'device_killed' }, failure('outcome_unknown'));
  matches(t, (await admit(ANN)).json.admissions, [{ code: 'device_killed' }]);
  t.strictSame(await released(), ['call-0']);
});

t.test('a gateway that was removed meanwhile gets no result, and keeps no hold', async (t) => {
  const { admit, slowCommit, released } = await start(t);
  slowCommit({ gateway: 'token_unknown' });
  matches(t, await admit(ANN, BOB), { status: 401, json: { code: 'token_unknown' } });
  t.strictSame(await released(), ['call-0', 'call-1']);
});

for (const [what, name] of Object.entries({ gateway: 'gateway', credential: 'ann' })) {
  t.test(`a failed recheck of the ${what} gives 503, and the holds stay`, async (t) => {
    const { admit, slowCommit, released } = await start(t);
    slowCommit({ [name]: 'store_unavailable' });
    matches(t, await admit(ANN, BOB), { status: 503, json: { code: 'stale' } });
    t.strictSame(await released(), []);
  });
}

t.test('a recheck that is late itself gives 503, and is not repeated', async (t) => {
  const { state, admit, work } = await start(t);
  state.readMs = LATE_MS;
  matches(t, await admit(ANN), { status: 503, json: { code: 'stale' } });
  t.strictSame(work(), { gateways: 2, credentials: 2, decisions: 1, holds: 1 });
});

t.test('no write of a gateway is discarded for being late', async (t) => {
  const discarded = ROUTES.filter(
    ({ method, callers, isReceipt, verifiesGatewayToken }) =>
      method !== 'GET' && callers.includes('gateway') && !isReceipt && !verifiesGatewayToken,
  );
  // The first is rechecked instead, and the others only read, or create a key that a retry gets.
  t.strictSame(discarded.map(({ operationId }) => operationId).sort(), [
    'admitCalls',
    'introspectToken',
    'lookUpStoredIds',
    'syncSecretFingerprints',
  ]);
});

t.test('a late receipt is sent, and a late read is not', async (t) => {
  const front = await startFront({
    gateways: ({ kind }) => ({
      answer: kind === 'authenticate' ? GATEWAY_ID : 'ev_1',
      freshSinceMs: systemClock.monotonicMs() - LATE_MS,
    }),
  });
  t.teardown(() => front.close());
  const body = ROUTES.find(({ operationId }) => operationId === 'reportOutage')?.body?.example;
  const sent = { bearer: GATEWAY_TOKEN, body };
  t.equal((await call(front.url, 'POST', '/api/v1/outage-reports', sent)).status, 200);
  const read = await call(front.url, 'GET', '/api/v1/kill-list', { bearer: GATEWAY_TOKEN });
  matches(t, read, { status: 503, json: { code: 'stale' } });
});

t.test('an admission is late if what it read ahead is, however fresh its gateway', async (t) => {
  let nowMs = 1;
  const actors = new FakeActor(({ kind }) => ({
    answer: kind === 'authenticate' ? packAllowed(DEVICE_ID, 'ann') : { teams: [], watch: [] },
  }));
  const front = await startFront({
    clock: { ...systemClock, monotonicMs: () => nowMs },
    refOf: () => actors,
    gateways: () => {
      nowMs = 1 + LATE_MS;
      return { answer: GATEWAY_ID, freshSinceMs: nowMs };
    },
  });
  t.teardown(() => front.close());
  const admission = { id: 'a', credential: ANN, audience: 'tools', clientAddress: '192.0.2.7' };
  const sent = { bearer: GATEWAY_TOKEN, body: { admissions: [admission] } };
  const { json } = await call(front.url, 'POST', '/api/v1/admissions', sent);
  matches(t, json.admissions, [{ admitted: true }]);
  t.equal(actors.calls.filter(({ kind }) => kind === 'authenticate').length, 2);
});
