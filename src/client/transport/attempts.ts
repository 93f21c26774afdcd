/**
 * Runs the attempts of one SDK call (`repeats/attempts.ts`) over a `ServerTransport`. An attempt
 * that overlaps a silent one goes to the next server, or over a new connection.
 */
import type { Clock } from '../../runtime/time/clock.js';
import { keepProcessAlive } from '../../runtime/time/keep-alive.js';
import { type Attempted, type AttemptPlan, runAttempts } from '../repeats/attempts.js';
import type { ServerTransport } from './server-transport.js';

export function attemptServers<Result>(
  transport: ServerTransport,
  clock: Clock,
  plan: Omit<AttemptPlan<Result>, 'onOverlap' | 'keepAlive'>,
): Promise<Attempted<Result>> {
  let tried = transport.current;
  return runAttempts(clock, {
    // Every plan has the same fields in the same order, because each model call creates one.
    withinMs: plan.withinMs,
    budget: plan.budget,
    isFinal: plan.isFinal,
    turnMs: plan.turnMs,
    pauseMs: plan.pauseMs,
    isNextFree: plan.isNextFree,
    send: (count) => {
      tried = transport.current;
      return plan.send(count);
    },
    onOverlap: () => {
      transport.leave(tried);
      transport.renewConnections(tried);
    },
    keepAlive: keepProcessAlive,
  });
}
