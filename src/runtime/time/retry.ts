/** The retry loop of requests to a Halos server. */
import { type Clock, delay } from './clock.js';
import { keepProcessAlive } from './keep-alive.js';

/**
 * Repeats `attempt` until `pauseAfter` returns undefined, and returns the last result. Both get the
 * attempt's number, from 1. A pause keeps the process alive, because a caller is waiting.
 */
export async function retry<Result>(
  clock: Clock,
  attempt: (count: number) => Promise<Result>,
  pauseAfter: (result: Result, count: number) => number | undefined,
): Promise<Result> {
  for (let count = 1; ; count += 1) {
    const result = await attempt(count);
    const pauseMs = pauseAfter(result, count);
    if (pauseMs === undefined) return result;
    const allowExit = keepProcessAlive();
    await delay(clock, pauseMs);
    allowExit();
  }
}
