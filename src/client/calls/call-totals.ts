/** Replaces call records with their sums, when a gateway has no capacity left for them. */

import { fromJson } from '../../runtime/json.js';
import { type CallRecord, isBilled } from './call-record.js';

/**
 * The time that one total covers. Every time zone's midnight is a multiple, so none spans two days.
 */
const SLOT_MS = 15 * 60_000;
const SUMMED = ['inputTokens', 'cachedTokens', 'outputTokens', 'microusd'] as const;
/** Absent from a total if they are 0, as they are from a record. */
const OPTIONAL = ['cacheWriteTokens', 'cacheWrite1hTokens', 'toolMicrousd'] as const;

type Amount = (typeof SUMMED | typeof OPTIONAL)[number];

/** Sums records, as JSON, into totals that produce the same spend reports but count no prompts. */
export function totalsOf(records: Iterable<string>): string[] {
  const totals = new Map<string, CallRecord>();
  for (const text of records) {
    const call = fromJson(text) as CallRecord;
    if (!isBilled(call)) continue;
    const { requestId, at, user, team, agent, model, provider, estimated, fallback } = call;
    const { repository, client, key, tier } = call;
    // The server finds a missing repository by the session.
    const session = client && !repository ? call.session : undefined;
    const origin = { repository, client, session };
    const group = { user, team, agent, model, provider, key, tier, estimated, fallback, ...origin };
    const id = JSON.stringify([Math.floor(Date.parse(at) / SLOT_MS), group]);
    const sum = totals.get(id);
    const sumOf = (name: Amount): number => (sum?.[name] ?? 0) + (call[name] ?? 0);
    totals.set(id, {
      requestId,
      at,
      kind: 'total',
      outcome: 'ok',
      ...group,
      ...Object.fromEntries(SUMMED.map((name) => [name, sumOf(name)])),
      ...Object.fromEntries(OPTIONAL.map((name) => [name, sumOf(name) || undefined])),
      calls: (sum?.calls ?? 0) + (call.calls ?? 1),
    });
  }
  return [...totals.values()].map((total) => JSON.stringify(total));
}
