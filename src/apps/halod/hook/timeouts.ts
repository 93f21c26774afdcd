/**
 * Records the hook's recent timeouts, which show whether the server is hung or was only slow once.
 * Each hook is a process of its own, so hooks share this state through files.
 *
 * One timeout proves nothing. The server counts as hung after a second request has also used up the
 * normal timeout, and only for as long as further requests do so. The probe (`probe.ts`) sends
 * those requests in the background, so that tool calls need not wait for them.
 */
import { join } from 'node:path';
import type { Clock } from '#runtime/time/clock.js';
import type { StateDirectory } from '../state.js';
import { SharedNumber } from './shared-number.js';

/** A timeout confirms an earlier one that is at most this old. */
const CONFIRMS_WITHIN_MS = 60_000;
/**
 * How long a confirmed timeout counts. The probe renews it every five seconds, so it expires only
 * if no probe runs, as in a sandbox that ends background processes.
 */
const HUNG_MS = 15_000;

export class Timeouts {
  private readonly latestAtMs: SharedNumber;
  private readonly confirmedAtMs: SharedNumber;

  constructor(
    state: StateDirectory,
    private readonly clock: Clock,
  ) {
    this.latestAtMs = new SharedNumber(join(state.path, 'hook-timed-out'));
    this.confirmedAtMs = new SharedNumber(join(state.path, 'hook-timed-out-again'));
  }

  /** Whether a request has timed out recently, and the server has not responded since. */
  get hasRecent(): boolean {
    return this.isWithin(this.latestAtMs, CONFIRMS_WITHIN_MS);
  }

  get isServerHung(): boolean {
    return this.hasRecent && this.isWithin(this.confirmedAtMs, HUNG_MS);
  }

  /**
   * Records that a request has used up the normal timeout. `followsTimeout` is the value of
   * `hasRecent` when the request started, so that concurrent requests do not confirm each other.
   */
  add(followsTimeout: boolean): void {
    const nowMs = this.clock.wallMs();
    // The server may have responded to another request in the meantime.
    this.confirmedAtMs.value = followsTimeout && this.hasRecent ? nowMs : 0;
    this.latestAtMs.value = nowMs;
  }

  /** Restores the normal timeout. One more timeout is then enough to confirm the hang again. */
  requireConfirmation(): void {
    this.confirmedAtMs.value = 0;
  }

  clear(): void {
    this.latestAtMs.value = 0;
    this.confirmedAtMs.value = 0;
  }

  private isWithin({ value: atMs }: SharedNumber, ageMsMax: number): boolean {
    return atMs > 0 && Math.abs(this.clock.wallMs() - atMs) < ageMsMax;
  }
}
