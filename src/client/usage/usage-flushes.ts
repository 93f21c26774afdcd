/** Tracks the callers that wait for usage batches to leave the queue, each with a time limit. */

import type { Clock } from '../../runtime/time/clock.js';
import { keepProcessAlive } from '../../runtime/time/keep-alive.js';
import type { UsageBatch } from './usage-batch.js';

interface Flush {
  readonly left: Set<UsageBatch>;
  readonly endsOnFailure: boolean;
  done(): void;
}

export class UsageFlushes {
  private readonly flushes = new Set<Flush>();

  constructor(private readonly clock: Clock) {}

  /** Resolves when these batches are removed, or after the timeout. It keeps the process alive. */
  wait(left: Set<UsageBatch>, withinMs: number, endsOnFailure: boolean): Promise<void> {
    const allowExit = keepProcessAlive();
    return new Promise((resolve) => {
      const done = (): void => {
        this.flushes.delete(flush);
        timer.cancel();
        allowExit();
        resolve();
      };
      const flush = { left, endsOnFailure, done };
      const timer = this.clock.schedule(done, withinMs);
      this.flushes.add(flush);
    });
  }

  batchRemoved(batch: UsageBatch): void {
    for (const flush of this.flushes) {
      flush.left.delete(batch);
      if (flush.left.size === 0) flush.done();
    }
  }

  sendFailed(): void {
    for (const flush of this.flushes) if (flush.endsOnFailure) flush.done();
  }

  endAll(): void {
    for (const flush of this.flushes) flush.done();
  }
}
