/** Warms servers up by count, because V8 optimizes a function only after enough calls. */
import { setTimeout as wait } from 'node:timers/promises';
import type { ServerProcess } from '../servers/server-process.js';
import { sampleOf } from './server-metrics.js';

/** A shorter run only checks that a profile works. */
const MEASUREMENT_SECONDS_MIN = 3;
/** Ends the warm-up of a server that does not respond, or that gets a very low rate. */
const WARM_UP_MS_MAX = 60_000;
const POLL_MS = 200;

export function isSmokeTest(durationSeconds: number): boolean {
  return durationSeconds < MEASUREMENT_SECONDS_MIN;
}

/** Repeats `send` until it has had `count` responses. A smoke test sends once. */
export async function warmUp(
  count: number,
  durationSeconds: number,
  send: () => Promise<{ readonly answered: number }>,
): Promise<void> {
  const untilMs = performance.now() + (isSmokeTest(durationSeconds) ? 0 : WARM_UP_MS_MAX);
  let answered = 0;
  do answered += (await send()).answered;
  while (answered < count && performance.now() < untilMs);
}

/** A server verifies its audit log once after it starts, which is not a cost of any request. */
export async function untilVerified(servers: readonly ServerProcess[]): Promise<void> {
  const untilMs = performance.now() + WARM_UP_MS_MAX;
  for (const { metricsUrl } of servers.map(({ ready }) => ready)) {
    while (metricsUrl !== undefined && performance.now() < untilMs) {
      const text = await (await fetch(`${metricsUrl}/metrics`)).text();
      if (sampleOf(text, 'halo_chain_verified_timestamp_seconds') !== 0) break;
      await wait(POLL_MS);
    }
  }
}
