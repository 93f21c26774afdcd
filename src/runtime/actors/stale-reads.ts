/** After a failed catch-up, separates the reads that accept the last view from those that fail. */
import { CodedError } from '../failure.js';
import type { ActorCall, ActorHandlers } from './actor.js';

/**
 * Only a `CodedError`, such as a storage failure, allows stale reads: after any other error the
 * view cannot be trusted.
 */
export function splitStale<Call extends ActorCall>(
  handlers: ActorHandlers,
  batch: readonly Call[],
  error: unknown,
): { readonly served: ReadonlyMap<Call, Promise<unknown>>; readonly failed: readonly Call[] } {
  const served = new Map<Call, Promise<unknown>>();
  for (const call of error instanceof CodedError ? batch : []) {
    const answer = handlers.readStale?.(call);
    if (answer !== undefined) served.set(call, answer);
  }
  return { served, failed: batch.filter((call) => !served.has(call)) };
}
