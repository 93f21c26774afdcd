/** Decides when the daemon reports next. */
import { backoffMs } from '#runtime/time/backoff.js';
import { HOUR_MS } from '#runtime/time/units.js';
import type { Host } from './host.js';

/** Timers pause during system sleep, so the daemon waits in steps and checks the wall clock. */
const STEP_MS = 10_000;
/** A step that took this much longer than planned means that the machine slept. */
const SLEEP_MS_MIN = 30_000;
/** Gives the network time to come back, and spreads out laptops that wake together. */
const WAKE_DELAY_MS = 5_000;
const JITTER = 0.1;
const BACKOFF_MS_MIN = 10_000;
/**
 * The longest `Retry-After` that is honored, so that a misconfigured proxy cannot silence a device.
 */
const RETRY_AFTER_MS_MAX = HOUR_MS;

/** The outcome of the daemon's last round. */
export interface Attempt {
  readonly isFailed: boolean;
  readonly retryAfterMs: number;
  /** Shortens the interval until the next report. */
  readonly withinMs?: number | undefined;
}

/** Spaces out reports: regular, after failures, after waking, and after a fact has changed. */
export class Schedule {
  private failures = 0;
  /** Consecutive reports that a changed fact triggered. */
  private changes = 0;

  constructor(
    private readonly intervalMs: number,
    private readonly host: Pick<Host, 'clock' | 'random'>,
    private readonly stop: AbortSignal,
  ) {}

  /**
   * Resolves when the next report is due, or when the daemon stops. That is after the interval, or
   * a backoff if the last round failed. It comes earlier if the machine wakes from sleep or a fact
   * (a reported property of the device) changes, but never before the server's `Retry-After`.
   */
  async wait(last: Attempt, haveFactsChanged: () => boolean): Promise<void> {
    const { random } = this.host;
    this.failures = last.isFailed ? this.failures + 1 : 0;
    const retryAfterMs = Math.min(last.retryAfterMs, RETRY_AFTER_MS_MAX);
    const earliestMs = retryAfterMs * (1 + JITTER * random.fraction());
    // The gap doubles, so that a fact that always changes cannot multiply the server's load.
    const changeMs = Math.max(earliestMs, STEP_MS * 2 ** this.changes);
    let dueMs = Math.max(earliestMs, Math.min(this.delayMs(), last.withinMs ?? Infinity));
    let waitedMs = 0;
    while (waitedMs < dueMs && !this.stop.aborted) {
      const stepMs = Math.min(STEP_MS, dueMs - waitedMs);
      const elapsedMs = await this.sleep(stepMs);
      waitedMs += elapsedMs;
      if (elapsedMs > stepMs + SLEEP_MS_MIN) {
        this.failures = 0;
        dueMs = Math.max(earliestMs, waitedMs + WAKE_DELAY_MS * (0.5 + random.fraction() / 2));
      } else if (!last.isFailed && waitedMs >= changeMs && haveFactsChanged()) {
        this.changes += 1;
        return;
      }
    }
    if (!haveFactsChanged()) this.changes = 0;
  }

  private delayMs(): number {
    const { random } = this.host;
    if (this.failures === 0) return this.intervalMs * (1 + JITTER * (2 * random.fraction() - 1));
    const bounds = { backoffMinMs: BACKOFF_MS_MIN, backoffMaxMs: this.intervalMs };
    return backoffMs(this.failures, bounds, random);
  }

  /** Waits, and returns the elapsed time including system sleep, which is at least `delayMs`. */
  private sleep(delayMs: number): Promise<number> {
    const { clock } = this.host;
    const startMs = clock.wallMs();
    return new Promise((resolve) => {
      const done = (): void => {
        timer.cancel();
        this.stop.removeEventListener('abort', done);
        resolve(Math.max(delayMs, clock.wallMs() - startMs));
      };
      const timer = clock.schedule(done, delayMs);
      this.stop.addEventListener('abort', done);
    });
  }
}
