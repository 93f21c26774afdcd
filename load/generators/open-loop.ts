/**
 * Open-loop scheduler: request n is due at start + n ÷ rate regardless of earlier responses, and
 * its latency is measured from then. This avoids coordinated omission: a one-second stall counts
 * against every request that was due during it.
 */
import { setTimeout as wait } from 'node:timers/promises';
import { LatencyHistogram } from '../report/statistics.js';

/** Node's timer resolution. Responses that arrive between ticks also trigger due requests. */
const TICK_MS = 1;
/** How long to wait for responses after the last request. The server's deadlines are shorter. */
const LAST_RESPONSES_MS = 8_000;
const POLL_MS = 5;

/** Monotonic milliseconds, which all processes of a machine share. */
export function nowMs(): number {
  const [seconds, nanoseconds] = process.hrtime();
  return seconds * 1000 + nanoseconds / 1e6;
}

export type Send = (dueMs: number) => void;

export class OpenLoop {
  /** How far behind schedule requests were sent. This delay is caused by the generator. */
  readonly late = new LatencyHistogram();
  private sent = 0;
  private startMs = Number.NaN;
  private total = 0;

  constructor(
    private readonly ratePerSecond: number,
    private readonly send: Send,
  ) {}

  /** Resolves when the last request has been sent. */
  async run(durationMs: number): Promise<void> {
    this.sent = 0;
    this.total = Math.floor((durationMs * this.ratePerSecond) / 1000);
    this.startMs = nowMs();
    while (this.sent < this.total) {
      this.sendDue();
      await wait(TICK_MS);
    }
  }

  /** Sends all requests that are due. Cheap when there are none. */
  sendDue(): void {
    while (this.sent < this.total) {
      // Read on every iteration, because sending takes time and may delay the next request.
      const now = nowMs();
      const dueMs = this.startMs + (this.sent * 1000) / this.ratePerSecond;
      if (dueMs > now) return;
      this.sent += 1;
      this.late.record((now - dueMs) * 1000);
      this.send(dueMs);
    }
  }
}

/** Waits until no request is in flight, for at most `LAST_RESPONSES_MS`. */
export async function awaitResponses(inFlight: () => number): Promise<void> {
  const endMs = nowMs() + LAST_RESPONSES_MS;
  while (inFlight() > 0 && nowMs() < endMs) await wait(POLL_MS);
}
