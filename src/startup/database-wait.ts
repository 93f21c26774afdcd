/** Lets a starting server wait out a restart of its database, instead of exiting. */
import { delay } from '#runtime/time/clock.js';
import { keepProcessAlive } from '#runtime/time/keep-alive.js';
import { DatabaseDown } from '#storage/postgres/database-error.js';
import type { ServerStorageEnvironment } from './storage.js';

/**
 * The longest wait. It outlasts a restart or a failover, and still lets a wrong port in the URL end
 * with an error.
 */
const WAIT_MS_MAX = 60_000;
/** The pause between attempts. It also bounds how long a signal takes to end the wait. */
const PAUSE_MS = 500;

/**
 * Repeats `work` while the database is down, and then throws its last error. Any other error, such
 * as a wrong password, is thrown immediately.
 */
export async function waitingForDatabase<T>(
  { clock, log, isStopping }: Pick<ServerStorageEnvironment, 'clock' | 'log' | 'isStopping'>,
  work: () => Promise<T>,
): Promise<T> {
  let downSinceMs: number | undefined;
  let logged = '';
  for (;;) {
    try {
      return await work();
    } catch (error) {
      if (!(error instanceof DatabaseDown)) throw error;
      // The wait begins with the first failure, because a migration before it can take long.
      downSinceMs ??= clock.monotonicMs();
      if (clock.monotonicMs() - downSinceMs >= WAIT_MS_MAX) throw error;
      if (error.message !== logged) log.warn({ error: error.message }, 'Waiting for the database.');
      logged = error.message;
      await delay(clock, PAUSE_MS).finally(keepProcessAlive());
      if (isStopping?.()) throw error;
    }
  }
}
