/**
 * Limits the connections of an HTTP thread. Each uses a file descriptor. Without descriptors the
 * process cannot accept connections or open files or the database, and the library retries
 * accepting in a busy loop. So each HTTP thread gets a share, and the server keeps the rest.
 *
 * Above `CROWDED_SHARE` of the limit, every response closes its connection, as during a drain, so
 * that health checks still get through. At the limit, the thread briefly stops listening, and other
 * threads and replicas take the new connections.
 */

import { FaultSeries } from '#runtime/log/fault-series.js';
import type { Log } from '#runtime/log/log.js';
import { type Clock, repeat, type Timer } from '#runtime/time/clock.js';

/**
 * The share of the limit that keep-alive connections may use. The rest is kept for connections that
 * close after one request, because idle ones are not evicted.
 */
export const CROWDED_SHARE = 0.8;
/** How often a paused thread checks whether it can accept connections again. */
const POLL_MS = 250;
/** The overload counts as ended after this long without a pause. */
const QUIET_MS = 10_000;

export interface ConnectionCounts {
  /** The open connections, including WebSocket connections. */
  readonly open: number;
  /** The limit, or Infinity if there is none. */
  readonly max: number;
  /** How often the thread has stopped accepting because it reached the limit. */
  readonly pauses: number;
}

export interface ConnectionLimitHost {
  readonly clock: Clock;
  readonly log: Log;
  /** Counts the open connections, including WebSocket connections. */
  readonly open: () => number;
  readonly stop: () => void;
  /** Listens again. Resolves with whether that succeeded. */
  readonly resume: () => Promise<boolean>;
}

/** Pauses and resumes one HTTP thread's listener. */
export class ConnectionLimit {
  pauses = 0;
  private isPaused = false;
  private pausedAtMs = 0;
  private timer: Timer | undefined;
  private readonly faults: FaultSeries;
  private readonly listening: FaultSeries;

  constructor(
    private readonly host: ConnectionLimitHost,
    /** This thread's share of the process's connections. */
    readonly max: number,
  ) {
    this.faults = new FaultSeries(host.log, host.clock, { connectionsMax: max });
    this.listening = new FaultSeries(host.log, host.clock);
  }

  /** Whether the thread is so near its limit that every response must close its connection. */
  get isCrowded(): boolean {
    return this.host.open() >= this.max * CROWDED_SHARE;
  }

  /** Notes a new connection, and stops listening if it reaches the limit. */
  opened(): void {
    if (!this.isPaused && this.host.open() >= this.max) this.pause();
  }

  /** Stops resuming automatically. Idempotent. */
  close(): void {
    this.timer?.cancel();
    this.timer = undefined;
    this.isPaused = true;
  }

  private pause(): void {
    const { clock } = this.host;
    this.isPaused = true;
    this.pauses += 1;
    this.pausedAtMs = clock.monotonicMs();
    this.host.stop();
    this.faults.failed({}, 'Open-file limit reached: not accepting connections.');
    this.timer ??= repeat(clock, POLL_MS, () => void this.poll());
  }

  private async poll(): Promise<void> {
    if (this.isPaused) {
      if (this.isCrowded) return;
      const isListening = await this.host.resume();
      // `close` was called in the meantime.
      if (this.timer === undefined) return;
      this.isPaused = !isListening;
      if (isListening) this.listening.succeeded();
      else this.listening.failed({}, 'Cannot resume listening: another process has the port.');
    } else if (this.host.clock.monotonicMs() - this.pausedAtMs > QUIET_MS) {
      this.timer?.cancel();
      this.timer = undefined;
      this.faults.succeeded();
    }
  }
}
