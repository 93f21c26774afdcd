/** Graceful shutdown of an HTTP server: waits for requests that are in flight or on their way. */
import type { Clock } from '#runtime/time/clock.js';
import type { FrontMetrics } from '../metrics/front-metrics.js';

/**
 * Draining ends after this long without a connection opening or closing. By then, requests in
 * transit have arrived, and each active connection has been closed by its next response.
 */
const LINGER_MS = 250;

/**
 * Resolves when no request is in flight and all remaining connections are idle, or after
 * `withinMs`.
 */
export async function idle(metrics: FrontMetrics, clock: Clock, withinMs: number): Promise<void> {
  const endMs = clock.monotonicMs() + withinMs;
  let open = metrics.connections;
  let sinceMs = clock.monotonicMs();
  for (;;) {
    const nowMs = clock.monotonicMs();
    if (open !== metrics.connections || metrics.inFlight > 0) {
      open = metrics.connections;
      sinceMs = nowMs;
    }
    const lingerEndMs = open > 0 ? sinceMs + LINGER_MS : nowMs;
    const untilMs = Math.min(endMs, metrics.inFlight > 0 ? nowMs + LINGER_MS : lingerEndMs);
    if (nowMs >= untilMs) return;
    await connectionEnded(metrics, clock, untilMs - nowMs);
  }
}

async function connectionEnded(
  metrics: FrontMetrics,
  clock: Clock,
  withinMs: number,
): Promise<void> {
  await new Promise<void>((resolve) => {
    // After a stall, timers run first, so let the server read the requests that arrived meanwhile.
    const timer = clock.schedule(() => clock.afterTurn(resolve), withinMs);
    metrics.onConnectionEnded = () => {
      timer.cancel();
      resolve();
    };
  });
  metrics.onConnectionEnded = undefined;
}
