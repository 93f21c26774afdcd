/** Seat usage is counted once, within limits, and apart from spend, on both backends. */
import root from 'tap';
import { calls } from '#actors/calls/contract.js';
import { EXPORTS_PER_MINUTE_MAX, UsageTokens } from '#actors/calls/seats/tokens.js';
import { readExport } from '#coding-agents/claude-code/usage-events.js';
import { DAY_MS } from '#runtime/time/units.js';
import { matches, rejectsWith, throwsWith } from '#test/fixtures/match.js';
import { apiRequest, logExport, MARKER } from '#test/fixtures/otlp-export.js';
import { type BackendReplica, onEachBackend } from '#test/fixtures/replicas/each-backend.js';

const WANTED = { actors: ['calls'], policy: { 'seats.yaml': 'reportUsage: true' } } as const;

function add({ ask }: BackendReplica, user: string, records: object[]): Promise<number> {
  const found = readExport(logExport(...records))!;
  return ask(calls).addSeatCalls({ device: `dev_${user}`, user, team: 'red', calls: found.calls });
}

root.test('only the allowed fields of model calls are read', async (t) => {
  const found = readExport(
    logExport(
      apiRequest('a', { output_tokens: '4' }, 5),
      apiRequest('b', { 'event.name': 'user_prompt' }),
      apiRequest('c', { 'anthropic.provider': 'bedrock' }),
      apiRequest('d', { model: `say ${MARKER}` }),
      apiRequest('e', { input_tokens: -1 }),
      apiRequest('f', { cost_usd_micros: 1e15 }),
    ),
  );
  const call = {
    id: 'session-1 a',
    atMs: 5,
    session: 'session-1',
    model: 'claude-sonnet-5-6',
    hasBaseUrl: false,
    inputTokens: 22,
    cachedTokens: 7,
    cacheWriteTokens: 3,
    cacheWrite1hTokens: 2,
    outputTokens: 4,
    listMicrousd: 76,
  };
  t.strictSame(found, { calls: [call], rejected: 3 });
  t.equal(readExport(logExport(...Array(520).fill(apiRequest('a'))))?.rejected, 8);
  for (const resourceLogs of ['x', [null], [{ scopeLogs: {} }]])
    t.equal(readExport({ resourceLogs }), undefined);
});

root.test('a token expires, and each device has its own rate', async (t) => {
  let nowMs = 0;
  const tokens = new UsageTokens(
    { hmac: () => 'a', isHmac: () => true },
    { wallMs: () => nowMs, monotonicMs: () => nowMs },
  );
  const { token, expiresAtMs } = tokens.issue('one');
  for (let sent = 0; sent < EXPORTS_PER_MINUTE_MAX; sent += 1) tokens.admit(token);
  nowMs = 20_000;
  throwsWith(t, () => tokens.admit(token), { code: 'seat_rate_exceeded', retryAfterSeconds: 40 });
  t.equal(tokens.admit(tokens.issue('two').token), 'two');
  nowMs = 60_000;
  t.equal(tokens.admit(token), 'one');
  nowMs = expiresAtMs;
  t.equal(tokens.admit(token), null);
});

onEachBackend('a seat’s call counts once, and never as spend', WANTED, async (one, two, t) => {
  const { token = '' } = await one.ask(calls).usageToken('dev_ann');
  t.equal(await two.ask(calls).admitExport(token), 'dev_ann');
  t.equal(await two.ask(calls).admitExport(token.replace('ann', 'bob')), null);
  const off = await one.another({});
  t.strictSame(await off.ask(calls).usageToken('dev_ann'), { enabled: false });
  await rejectsWith(t, off.ask(calls).admitExport(token), { code: 'seat_usage_off' });

  const records = Array.from({ length: 30 }, (_, at) =>
    apiRequest(at % 2 ? `r${at}` : '', { 'event.sequence': at, 'session.id': `s${at % 3}` }),
  );
  const overlapping = [0, 5, 10, 15, 20].flatMap((at) =>
    [one, two].map((replica) => add(replica, 'ann', records.slice(at, at + 10))),
  );
  t.strictSame(await Promise.all(overlapping), Array(10).fill(0));
  await add(one, 'bob', [records[0]!, records[0]!]);
  t.equal(await add(one, 'bob', [apiRequest('old', {}, Date.now() - 2 * DAY_MS)]), 1);
  const report = two.ask(calls).seatReport;
  matches(t, await report({ by: ['user', 'team'], filter: {} }), {
    items: [
      { user: 'ann', team: 'red', calls: 30, inputTokens: 660, listMicrousd: 2_280 },
      { user: 'bob', calls: 1 },
    ],
  });
  matches(t, await report({ by: ['session'], filter: { user: 'ann' }, top: 1 }), {
    items: [{ calls: 10 }],
    more: true,
    total: { calls: 30 },
  });
  t.strictSame((await report({ by: [], filter: { team: 'blue' } })).items, []);
  t.strictSame((await one.ask(calls).spend({ by: ['user'], filter: {} })).items, []);
  t.strictSame(await one.ask(calls).list({ filter: {}, limit: 1 }), []);

  const invented = Array.from({ length: 300 }, (_, at) =>
    apiRequest('r', { model: `m${at}`, 'session.id': `s${at}` }),
  );
  await add(one, 'eve', invented);
  const { items, total } = await report({ by: ['model'], filter: { user: 'eve' } });
  t.strictSame([items.length, items[0]?.model, total.calls], [21, 'other', 300]);

  for (const ms of [DAY_MS - 600_000, 3 * DAY_MS]) {
    await one.pass(ms);
    await add(two, 'ann', records);
    t.equal((await report({ by: [], filter: { user: 'ann' } })).total.calls, 30, 'a late retry');
  }
});
