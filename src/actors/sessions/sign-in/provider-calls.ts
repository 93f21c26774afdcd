/** Timeouts and concurrency limits for requests to the identity provider. */

import { problemError } from '#runtime/problem.js';
import type { Clock } from '#runtime/time/clock.js';
import { signInProblems } from './problems.js';

/** The deadline for all provider calls of one request, during which a user is waiting. */
export const PROVIDER_WITHIN_MS = 9_000;
/** The timeout of a single call. A sign-in makes several. */
export const CALL_SECONDS_MAX = 5;
/** Concurrent requests per HTTP thread. Bounds the memory that a slow provider can tie up. */
const CONCURRENCY_MAX = 64;

export function unavailable(): Error {
  return problemError(signInProblems.identity_provider_unavailable);
}

export class ProviderCalls {
  private inFlight = 0;

  constructor(private readonly clock: Clock) {}

  /** Runs `work`. Rejects with `unavailable()` on timeout or above the concurrency limit. */
  async bounded<T>(work: () => Promise<T>, withinMs = PROVIDER_WITHIN_MS): Promise<T> {
    if (this.inFlight >= CONCURRENCY_MAX) throw unavailable();
    this.inFlight += 1;
    const working = work().finally(() => {
      this.inFlight -= 1;
    });
    let cancel = (): void => undefined;
    const late = new Promise<never>((_, reject) => {
      const timer = this.clock.schedule(() => reject(unavailable()), withinMs);
      cancel = () => timer.cancel();
    });
    try {
      return await Promise.race([working, late]);
    } finally {
      cancel();
    }
  }
}
