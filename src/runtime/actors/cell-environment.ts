/**
 * The clock, randomness and log that a thread gives to each `ActorCell`, the object that runs one
 * actor: it queues the actor's calls, enforces their deadlines, and restarts it after a crash.
 */
import type { Log } from '../log/log.js';
import type { Random } from '../random.js';
import type { Clock } from '../time/clock.js';

/**
 * A thread's cells share one environment. A simulation passes its own clock, randomness and log.
 */
export interface CellEnvironment {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  /** Broadcasts to every HTTP thread. Provided by `ActorHost`. */
  readonly publish?: (actor: string, message: unknown) => void;
  /** Called once, when an actor exceeds its restart limit. The process should exit. */
  readonly onExhausted: (actor: string, cause: unknown) => void;
}
