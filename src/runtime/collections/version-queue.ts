/**
 * Reports each new version of a process's settings to the audit log, in order, without making the
 * process wait. A version is a complete snapshot. Each `flush` passes the waiting ones to `send`,
 * and a failed one is tried again by a later `flush`.
 */
import type { Clock } from '../time/clock.js';

/**
 * The maximum number of versions that wait. A further one replaces the newest, which merges two
 * changes.
 */
const WAITING_MAX = 16;
const RETRY_MS = 5_000;

export class VersionQueue<Version> {
  private readonly waiting: Version[] = [];
  private isSending = false;
  private retryAtMs = 0;

  /** If `send` rejects or returns false, a later `flush` sends that version again. */
  constructor(
    private readonly send: (version: Version) => Promise<boolean>,
    private readonly clock: Pick<Clock, 'monotonicMs'>,
  ) {}

  add(version: Version): void {
    this.waiting[Math.min(this.waiting.length, WAITING_MAX - 1)] = version;
  }

  /** Sends the waiting versions until one fails. Call it periodically; it never rejects. */
  async flush(): Promise<void> {
    if (this.isSending || this.clock.monotonicMs() < this.retryAtMs) return;
    this.isSending = true;
    for (let next = this.waiting[0]; next !== undefined; next = this.waiting[0]) {
      if (!(await this.send(next).catch(() => false))) {
        this.retryAtMs = this.clock.monotonicMs() + RETRY_MS;
        break;
      }
      this.waiting.shift();
    }
    this.isSending = false;
  }
}
