/** The overview's problems about connections that allow more than `connections.yaml` does now. */

import {
  leftoverCommand,
  leftoverDetail,
  leftoverTitle,
} from '#actors/connections/leftover-text.js';
import { findLeftovers, type Leftovers } from '#actors/connections/leftovers.js';
import type { Ask } from '#runtime/actors/contract.js';
import type { OverviewContext } from './context.js';
import type { Problem } from './problem-codes.js';

/** The search reads every connection. This limits it to one page of users in each such period. */
const CACHED_PER_PAGE_MS = 2_000;
/** Further servers appear as these are dealt with. */
const NAMED_MAX = 10;

const cache = new WeakMap<Ask, { readonly untilMs: number; readonly problems: Problem[] }>();

export async function checkConnections({
  ask,
  clock,
  settings,
}: Pick<OverviewContext, 'ask' | 'clock' | 'settings'>): Promise<{ problems: Problem[] }> {
  if (settings.isAwaited) return { problems: [] };
  const last = cache.get(ask);
  if (last !== undefined && clock.monotonicMs() < last.untilMs) return { problems: last.problems };
  const { found, pages } = await findLeftovers(ask);
  const problems = found.slice(0, NAMED_MAX).map(problemOf);
  cache.set(ask, { untilMs: clock.monotonicMs() + pages * CACHED_PER_PAGE_MS, problems });
  return { problems };
}

function problemOf(leftovers: Leftovers): Problem {
  const isRetired = leftovers.cause === 'retired';
  const command = `\`${leftoverCommand(leftovers)}\``;
  return {
    code: isRetired ? 'connections_retired' : 'connections_too_wide',
    severity: 'warning',
    title: leftoverTitle(leftovers),
    detail: leftoverDetail(leftovers),
    nextStep: isRetired
      ? `Delete and revoke the tokens with ${command}.`
      : `Run ${command}, and have its users connect again.`,
    subject: { kind: 'mcp-server', id: leftovers.server },
  };
}
