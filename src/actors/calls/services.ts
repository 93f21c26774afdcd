/**
 * Counts, for each policy rule, the decisions that it stopped and that have no call record, such as
 * those of `POST /decisions`. Each HTTP thread has one counter.
 */
import { rulesOf } from '#client/calls/call-rules.js';
import type { RouteContext } from '#http/routes/route.js';
import type { Timer } from '#runtime/time/clock.js';
import { calls } from './contract.js';
import type { Stop } from './rules/rule-counts.js';

declare module '#http/routes/route.js' {
  interface RouteContext {
    readonly stopCounter: StopCounter;
  }
}

/**
 * How often counts are stored. It is also the most that a crash loses, and the longest that a
 * shutdown waits for storage.
 */
const STORED_EVERY_MS = 1_000;
/** Distinct combinations of rules in one write. A policy yields far fewer. */
const PENDING_MAX = 1_000;

type Thread = Pick<RouteContext, 'ask' | 'clock' | 'log'>;

/** Sums in memory and writes once a second, so that a decision waits for nothing. */
export class StopCounter {
  private readonly pending = new Map<string, Stop>();
  private timer: Timer | undefined;

  constructor(private readonly thread: Thread) {}

  count(outcome: 'deny' | 'needs_approval', reasons: readonly string[]): void {
    const rules = rulesOf(reasons);
    if (rules === undefined) return;
    const { clock } = this.thread;
    const key = `${outcome} ${rules.join(' ')}`;
    const { calls = 0 } = this.pending.get(key) ?? {};
    this.pending.set(key, { outcome, rules, atMs: clock.wallMs(), calls: calls + 1 });
    if (this.pending.size >= PENDING_MAX) void this.store();
    else this.timer ??= clock.schedule(() => void this.store(), STORED_EVERY_MS);
  }

  /** Stores the counts at shutdown. It waits only briefly, in case storage is unavailable. */
  flush(): Promise<void> {
    return new Promise((resolve) => {
      const deadline = this.thread.clock.schedule(resolve, STORED_EVERY_MS);
      void this.store().then(() => resolve(deadline.cancel()));
    });
  }

  /** Writes the pending counts. A failed write is not repeated, as it may have been committed. */
  private async store(): Promise<void> {
    const { ask, log } = this.thread;
    const stops = [...this.pending.values()];
    this.pending.clear();
    this.timer?.cancel();
    this.timer = undefined;
    if (stops.length === 0) return;
    await ask(calls)
      .countStops(stops)
      .catch(({ code }) => log.debug({ code }, 'Rule counts were not stored.'));
  }
}

export function createCallServices(thread: Thread): Pick<RouteContext, 'stopCounter'> {
  return { stopCounter: new StopCounter(thread) };
}
