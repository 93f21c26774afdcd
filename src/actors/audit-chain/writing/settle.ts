/**
 * Appends all pending audit events to the log before a process exits. A stopping server or a
 * one-shot command must do that itself, because no other process may be running.
 */
import { type Clock, delay } from '#runtime/time/clock.js';
import { DRAIN_BATCH_MAX, type EvidenceStore } from '#storage/evidence-store.js';

/** How long to wait for a server that holds the head lock. Longer than a server's tick. */
const SETTLE_MAX_MS = 10_000;
const RETRY_MS = 50;

/**
 * Drains until all refs are chained. Returns false after `SETTLE_MAX_MS`, which loses nothing,
 * because pending events are durable. Rejects if a drain does.
 */
export async function settle(
  store: EvidenceStore,
  refs: readonly string[],
  clock: Clock,
): Promise<boolean> {
  const untilMs = clock.monotonicMs() + SETTLE_MAX_MS;
  let waiting = refs;
  for (;;) {
    // If another process holds the lock, it may chain these events for us.
    const result = await store.drain(DRAIN_BATCH_MAX);
    waiting = await stillWaiting(store, waiting);
    if (waiting.length === 0) return true;
    if (clock.monotonicMs() > untilMs) return false;
    if (result.kind === 'busy' || result.events === 0) await delay(clock, RETRY_MS);
  }
}

/** Drains until the outbox is empty or another process is chaining. Rejects if a drain does. */
export async function drainWaiting(store: EvidenceStore): Promise<void> {
  for (;;) {
    const result = await store.drain(DRAIN_BATCH_MAX);
    if (result.kind === 'busy' || result.events < DRAIN_BATCH_MAX) return;
  }
}

async function stillWaiting(store: EvidenceStore, refs: readonly string[]): Promise<string[]> {
  const waiting: string[] = [];
  for (const ref of refs) {
    const found = await store.find(ref);
    if (found?.pending !== false) waiting.push(ref);
  }
  return waiting;
}
