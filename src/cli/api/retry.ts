/**
 * Repeats a request that another replica may be able to serve. Behind one address, a replica that
 * restarts or has lost its database fails some requests while the others are healthy.
 */
import { type Clock, delay } from '#runtime/time/clock.js';
import { keepProcessAlive } from '#runtime/time/keep-alive.js';
import { ApiError } from './api-error.js';

/**
 * The attempts of one request. A balancer that picks one of two replicas at random then misses the
 * ready one in only one of 4,096 requests.
 */
const ATTEMPTS_MAX = 12;
/**
 * A refused connection usually means that no server runs there, which users should hear quickly.
 */
const REFUSED_ATTEMPTS_MAX = 3;
/** The pauses before the first repetitions. The last one applies from then on: 2 s in all. */
const PAUSES_MS = [0, 50, 100, 200];

export interface RetryOptions {
  /** A read and an idempotent write are safe to repeat. Any other write could be applied twice. */
  readonly effect: 'read' | 'idempotent write' | 'write';
  /** No attempt starts later than this after the first. */
  readonly withinMs: number;
  readonly clock: Clock;
}

/**
 * Resolves with the first success. Rejects with the last error, which states that the outcome is
 * unknown if any attempt at a write may have been applied.
 */
export async function withRetries<Result>(
  attempt: (isRepetition: boolean) => Promise<Result>,
  { effect, withinMs, clock }: RetryOptions,
): Promise<Result> {
  const endMs = clock.monotonicMs() + withinMs;
  let mayBeApplied = false;
  for (let attempts = 1; ; attempts += 1) {
    try {
      return await attempt(attempts > 1);
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      const { outage } = error.problem;
      mayBeApplied ||= effect !== 'read' && outage === 'in doubt';
      const isSafe = outage !== undefined && !(mayBeApplied && effect === 'write');
      const attemptsMax = outage === 'refused' ? REFUSED_ATTEMPTS_MAX : ATTEMPTS_MAX;
      if (!isSafe || attempts >= attemptsMax || clock.monotonicMs() >= endMs) {
        throw mayBeApplied ? unknownOutcome(error) : error;
      }
    }
    const release = keepProcessAlive();
    await delay(clock, PAUSES_MS[Math.min(attempts, PAUSES_MS.length) - 1] ?? 0);
    release();
  }
}

function unknownOutcome({ message, problem }: ApiError): ApiError {
  const lead = 'the outcome is unknown, because the server may have applied the request';
  return new ApiError(`${lead}: ${message}`, problem);
}
