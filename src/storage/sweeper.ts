/** Deletes expired rows in small batches, off the request path. */

import { describe } from '#runtime/failure.js';
import type { Log } from '#runtime/log/log.js';
import type { Random } from '#runtime/random.js';
import type { Clock, Timer } from '#runtime/time/clock.js';
import type { Store } from './store.js';

/** Rows per table in one batch: a few milliseconds of storage time. */
const SWEEP_BATCH_MAX = 1_000;
/** Expired rows are invisible and only take space, so sweeps can be infrequent. */
const SWEEP_PERIOD_MS = 30_000;
/** The pause after a full batch, which lets other work run. */
const SWEEP_AGAIN_MS = 200;

/**
 * A failed sweep is logged, and retried after `SWEEP_PERIOD_MS`. `stop` is idempotent, and does not
 * wait for a running sweep.
 */
export function sweepRegularly(
  store: Store,
  environment: { readonly clock: Clock; readonly random: Random; readonly log: Log },
): { stop(): void } {
  const { clock, random, log } = environment;
  let stopped = false;
  let timer: Timer | undefined;
  const next = (pauseMs: number): void => {
    if (!stopped) timer = clock.schedule(() => void sweep(), pauseMs);
  };
  const sweep = async (): Promise<void> => {
    try {
      const deleted = await store.sweep(SWEEP_BATCH_MAX);
      next(deleted >= SWEEP_BATCH_MAX ? SWEEP_AGAIN_MS : SWEEP_PERIOD_MS);
    } catch (error) {
      log.warn({ error: describe(error) }, 'Failed to delete expired rows; will retry.');
      next(SWEEP_PERIOD_MS);
    }
  };
  // A random first delay keeps replicas that start together from sweeping together.
  next(random.fraction() * SWEEP_PERIOD_MS);
  return {
    stop: () => {
      stopped = true;
      timer?.cancel();
    },
  };
}
