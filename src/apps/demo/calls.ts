/** Sample calls: a month of spend, and the sessions of the last two days call by call. */
import { operation } from '#client/api/operations.js';
import { CALL_RECORDS_MAX, type CallRecord } from '#client/calls/call-record.js';
import { systemClock } from '#runtime/time/clock.js';
import { DAY_MS, MINUTE_MS } from '#runtime/time/units.js';
import type { Demo } from './demo.js';

/** Days that have records. Earlier ones have only totals, as after the retention period. */
const DETAILED_DAYS = 2;
const CALL_MICROUSD = 300_000;
const MODELS = [
  { model: 'claude-opus', provider: 'anthropic', perInput: 1.1, share: 0.5 },
  { model: 'claude-sonnet', provider: 'anthropic', perInput: 0.7, share: 0.3 },
  { model: 'gpt-codex', provider: 'openai', perInput: 0.4, share: 0.15 },
  { model: 'claude-haiku', provider: 'anthropic', perInput: 0.2, share: 0.05 },
] as const;
const TOOLS = ['github/search_code', 'github/create_pull_request', 'tickets/get_issue'];
const REPOSITORIES = ['shop', 'shop', 'payments', 'mobile'].map(
  (name) => `github.com/acme/${name}`,
);
const CLIENTS = ['claude-code/2.1.357', 'claude-code/2.1.358', 'codex/0.177.3'];
/** On the days that have records. */
const CALLS_PER_PROMPT = 6;

/** The spend of one user or agent on one day. */
export interface DaySpend {
  readonly caller: Pick<CallRecord, 'user' | 'team' | 'agent'>;
  readonly daysAgo: number;
  readonly microusd: number;
}

function hex(demo: Demo, length: number): string {
  return Array.from({ length }, () => Math.floor(16 * demo.random()).toString(16)).join('');
}

/** Splits a day's spend into records, whose amounts add up to it exactly. */
function recordsOf(demo: Demo, { caller, daysAgo, microusd }: DaySpend): CallRecord[] {
  const nowMs = systemClock.wallMs();
  const dayMs = nowMs - daysAgo * DAY_MS;
  // The session stays within its day.
  const spanMs = Math.min(dayMs % DAY_MS, 240 * MINUTE_MS);
  const count = Math.ceil(microusd / CALL_MICROUSD);
  let atMs = dayMs - spanMs * (0.2 + 0.8 * demo.random());
  const base = () => {
    atMs += (demo.random() * spanMs) / (12 * count);
    return { requestId: `req_${hex(demo, 24)}`, at: new Date(atMs).toISOString(), ...caller };
  };
  const session = [8, 4, 4, 4, 12].map((length) => hex(demo, length)).join('-');
  const origin = { repository: demo.pick(REPOSITORIES), client: demo.pick(CLIENTS) };
  const isDetailed = daysAgo < DETAILED_DAYS;
  const parts = MODELS.flatMap((one) => {
    const length = isDetailed ? Math.ceil(one.share * count) : 1;
    return Array.from({ length }, () => ({
      ...one,
      weight: (one.share * (0.4 + demo.random())) / length,
    }));
  }).sort(() => demo.random() - 0.5);
  let left = microusd;
  let weights = parts.reduce((sum, { weight }) => sum + weight, 0);
  return parts.flatMap(({ model, provider, perInput, weight }, at): CallRecord[] => {
    const cost = at === parts.length - 1 ? left : Math.round((left * weight) / weights);
    left = left - cost;
    weights = weights - weight;
    const inputTokens = Math.round(cost / perInput / 4);
    const usage = {
      outcome: 'ok',
      model,
      provider,
      ...origin,
      tier: 'standard',
      microusd: cost,
      inputTokens,
      cachedTokens: Math.round(inputTokens * (0.7 + 0.25 * demo.random())),
      cacheWriteTokens: Math.round(inputTokens / 25),
      outputTokens: Math.round(inputTokens / 40),
    };
    if (!isDetailed)
      return [{ ...base(), ...usage, kind: 'total', calls: Math.ceil(cost / CALL_MICROUSD) }];
    const durationMs = Math.round(2_000 + 25_000 * demo.random());
    const timing = { status: 200, durationMs, firstByteMs: Math.round(durationMs / 12) };
    const promptId = `${session}-${Math.floor(at / CALLS_PER_PROMPT)}`;
    const call: CallRecord = { ...base(), ...usage, ...timing, kind: 'model', session, promptId };
    const dice = demo.random();
    if (dice < 0.02) return [{ ...call, outcome: 'client_closed', estimated: true }];
    if (dice < 0.6) return [call];
    const tool = {
      ...base(),
      kind: 'tool',
      session,
      durationMs: Math.round(durationMs / 50),
    } as const;
    if (dice < 0.99) return [call, { ...tool, tool: demo.pick(TOOLS), outcome: 'ok' }];
    const reason = 'Halos denied tool:call on Tool::"github/delete_repository": no_policy_permits.';
    const denied = { outcome: 'policy_denied', reason, rules: ['no_policy_permits'] };
    return [call, { ...tool, tool: 'github/delete_repository', ...denied }];
  });
}

export async function seedCalls(
  demo: Demo,
  token: string,
  days: readonly DaySpend[],
): Promise<void> {
  const records = days.flatMap((day) => recordsOf(demo, day));
  for (let first = 0; first < records.length; first += CALL_RECORDS_MAX) {
    const batch = {
      batchId: `sample-${first}`,
      records: records.slice(first, first + CALL_RECORDS_MAX),
    };
    await demo.call(operation('POST /api/v1/calls', { body: batch }), token);
  }
}
