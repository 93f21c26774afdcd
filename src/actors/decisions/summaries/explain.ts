/**
 * Completes the call summaries of one response, on an HTTP thread. An audit record names only the
 * IDs of rules, approvals and exceptions, so this fetches the rules' messages and who approved.
 */

import type { Ask } from '#runtime/actors/contract.js';
import type { CallSummary, RecordedSummary } from '#summaries/summary.js';
import { requests } from '../../requests/contract.js';
import { decisions } from '../contract.js';

/**
 * Returns the summaries by the same keys. Never rejects: a list is useful even without messages.
 */
export async function explain(
  ask: Ask,
  recorded: ReadonlyMap<string, RecordedSummary>,
): Promise<Map<string, CallSummary>> {
  const restricted = [...recorded].filter(([, { rules }]) => rules.length > 0);
  const [explained, approvers] = await Promise.all([
    restricted.length === 0
      ? []
      : ask(decisions)
          .explain(restricted.map(([, summary]) => summary))
          .catch(() => []),
    approversOfExceptions(ask, [...recorded.values()]),
  ]);
  const all = new Map<string, CallSummary>();
  for (const [key, { policy: _, ...summary }] of recorded) all.set(key, summary);
  for (const [at, [key]] of restricted.entries()) {
    const summary = explained[at];
    if (summary === undefined) continue;
    const allowedBy = summary.allowedBy?.map((one) => {
      const by = one.kind === 'exception' && approvers.get(one.id);
      return by ? { by, ...one } : one;
    });
    all.set(key, { ...summary, ...(allowedBy && { allowedBy }) });
  }
  return all;
}

/** Returns who granted each exception, if its request is still stored outside the audit log. */
async function approversOfExceptions(ask: Ask, summaries: readonly CallSummary[]) {
  const all = summaries.flatMap(({ allowedBy = [] }) => allowedBy);
  const ids = new Set(all.flatMap(({ kind, id }) => (kind === 'exception' ? id : [])));
  const found = [...ids].map(async (id) => {
    const request = await ask(requests)
      .get({ id })
      .catch(() => undefined);
    return [id, request?.decision?.by] as const;
  });
  return new Map(await Promise.all(found));
}
