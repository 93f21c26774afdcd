/** After a failed catch-up, separates the reads that accept the last view from those that fail. */
import { CodedError } from '../failure.js';
import type { ActorHandlers, WriteAsk } from './actor.js';

/**
 * Only a `CodedError`, such as a storage failure, allows stale reads: after any other error the
 * view cannot be trusted.
 */
export function splitStale<Ask extends WriteAsk>(
  handlers: ActorHandlers,
  batch: readonly Ask[],
  error: unknown,
): { readonly served: ReadonlyMap<Ask, Promise<unknown>>; readonly failed: readonly Ask[] } {
  const served = new Map<Ask, Promise<unknown>>();
  for (const ask of error instanceof CodedError ? batch : []) {
    const answer = handlers.readStale?.(ask);
    if (answer !== undefined) served.set(ask, answer);
  }
  return { served, failed: batch.filter((ask) => !served.has(ask)) };
}
