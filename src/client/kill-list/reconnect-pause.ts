/** The pause before the SDK reconnects or resends: capped exponential backoff with jitter. */

import type { Random } from '../../runtime/random.js';
import { backoffMs } from '../../runtime/time/backoff.js';

/**
 * The shortest backoff: too short for an operator to notice, but enough not to overload a server.
 */
export const PAUSE_MIN_MS = 250;
/** The longest backoff. It is short, so that gateways soon find a recovered server. */
export const PAUSE_MAX_MS = 15_000;
/** A rejected token is retried rarely enough not to count as a brute-force attempt. */
export const REJECTED_PAUSE_MS = 60_000;
/** Caps the delay that a server can request. */
const SERVER_DELAY_MAX_MS = 60_000;
/** One heartbeat period. A connection that lasts this long resets the backoff. */
export const STABLE_MS = 5_000;

export class ReconnectPause {
  private failures = 0;

  constructor(private readonly random: Random) {}

  ended(connectedMs: number): void {
    this.failures = connectedMs >= STABLE_MS ? 0 : this.failures + 1;
  }

  /**
   * Returns 60-90 s after a rejection, else the server's delay plus jitter, else 50-100% of
   * backoff.
   */
  nextMs(failure: { readonly isRejected?: boolean; readonly serverDelayMs?: number } = {}): number {
    const jitter = 0.5 + this.random.fraction() / 2;
    if (failure.isRejected === true) return REJECTED_PAUSE_MS * (0.5 + jitter);
    const bounds = { backoffMinMs: PAUSE_MIN_MS, backoffMaxMs: PAUSE_MAX_MS };
    const ownMs = backoffMs(this.failures, bounds) * jitter;
    if (failure.serverDelayMs === undefined) return ownMs;
    return (
      Math.max(0, Math.min(SERVER_DELAY_MAX_MS, failure.serverDelayMs)) + PAUSE_MIN_MS * jitter
    );
  }
}
