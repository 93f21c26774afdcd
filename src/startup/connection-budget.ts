/** Divides the process's database connections among its threads (`--database-max-conns`). */
import { CodedError } from '#runtime/failure.js';

/** An actor thread reads on one connection and writes on at least one other. */
const ACTOR_THREAD_MIN = 2;

/**
 * Returns the connections per actor thread: one for its read queues, and the rest for writes.
 * `reserved` is the main thread's share. Throws `CodedError` `usage` if the total is too small.
 */
export function divideConnections(total: number, actorThreads: number, reserved: number): number {
  const perActorThread = Math.floor((total - reserved) / actorThreads);
  if (perActorThread < ACTOR_THREAD_MIN) {
    const least = actorThreads * ACTOR_THREAD_MIN + reserved;
    throw new CodedError(
      'usage',
      `${actorThreads} actor threads need at least ${least} database connections, not ${total}: ` +
        'raise --database-max-conns or lower --actor-threads.',
    );
  }
  return perActorThread;
}
