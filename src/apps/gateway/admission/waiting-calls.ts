/**
 * Queues the calls that a budget rejects only because it is filled by holds, the amounts reserved
 * for other running calls. Those calls usually cost less than they hold, so such a call waits
 * instead of failing. Each budget and subject has one queue, and only its first call polls, so the
 * load on the server does not grow with the number of calls.
 */
import type { BudgetAmount } from '#client/gateway.js';
import type { Clock } from '#runtime/time/clock.js';
import type { Limits } from '../limits.js';
import type { Pass } from './pass.js';

/** How soon a hold that was settled through another gateway is noticed. */
const POLL_MS = 500;

type Subject = Pick<BudgetAmount, 'budget' | 'subject'>;

interface Waiter {
  /** Ends the waiter's pause early. It is set only during a pause. */
  wake?: (() => void) | undefined;
  /** Set by `wake`, so that a wake-up during an attempt skips the next pause. */
  isDue: boolean;
}

export class WaitingCalls {
  count = 0;
  private readonly queues = new Map<string, Waiter[]>();

  constructor(
    private readonly clock: Clock,
    private readonly limits: Pick<Limits, 'waitMs' | 'waitingCalls'>,
  ) {}

  /**
   * Queues the call, and repeats `attempt` while it is first in its queue until that returns a
   * result. Returns undefined on timeout, if the queues are full or if the client has left. Throws
   * if the pass ends.
   */
  async until<Result>(
    blocked: Subject,
    pass: Pass,
    isWanted: () => boolean,
    attempt: () => Promise<Result | undefined>,
  ): Promise<Result | undefined> {
    const { clock, limits, queues } = this;
    const key = keyOf(blocked);
    const queue = queues.get(key) ?? [];
    // One subject gets at most a quarter of the capacity, so a runaway agent cannot take it all.
    if (this.count >= limits.waitingCalls || queue.length >= limits.waitingCalls / 4) return;
    const waiter: Waiter = { isDue: false };
    queues.set(key, queue);
    queue.push(waiter);
    this.count += 1;
    pass.onEnd = () => wake(waiter);
    try {
      const endMs = clock.monotonicMs() + limits.waitMs;
      while (clock.monotonicMs() < endMs) {
        await this.pause(waiter, Math.min(POLL_MS, endMs - clock.monotonicMs()));
        pass.throwIfEnded();
        if (!isWanted()) break;
        const result = queue[0] === waiter ? await attempt() : undefined;
        if (result !== undefined) return result;
      }
      return undefined;
    } finally {
      pass.onEnd = undefined;
      this.count -= 1;
      const wasFirst = queue[0] === waiter;
      queue.splice(queue.indexOf(waiter), 1);
      if (queue.length === 0) queues.delete(key);
      else if (wasFirst) wake(queue[0]);
    }
  }

  /**
   * Wakes the first call that waits for each settled item, so that it tries before the client whose
   * call has ended can send its next one.
   */
  onSettled(items: readonly Subject[]): void {
    if (this.count === 0) return;
    for (const item of items) wake(this.queues.get(keyOf(item))?.[0]);
  }

  private async pause(waiter: Waiter, forMs: number): Promise<void> {
    if (!waiter.isDue) {
      await new Promise<void>((resolve) => {
        const timer = this.clock.schedule(resolve, forMs);
        waiter.wake = () => {
          timer.cancel();
          resolve();
        };
      });
    }
    waiter.wake = undefined;
    waiter.isDue = false;
  }
}

function wake(waiter: Waiter | undefined): void {
  if (waiter === undefined) return;
  waiter.isDue = true;
  waiter.wake?.();
}

function keyOf({ budget, subject }: Subject): string {
  return `${budget}\n${subject}`;
}
