/**
 * Decides what happens to a batch of reads when the actor cannot refresh its state from storage.
 * Most reads fail, but some prefer the last known state to an error (`AllowsStale`).
 */
import { CodedError } from '../failure.js';
import type { ActorCall, ActorHandlers } from './actor.js';

/**
 * Splits a batch into the reads that are served from the last known state and those that fail. Only
 * a `CodedError`, such as a storage failure, allows stale reads: after any other error the state
 * cannot be trusted.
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
