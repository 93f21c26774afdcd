/** Divides the process's open file limit between its own needs and client connections. */
import type { Log } from '#runtime/log/log.js';
import type { ThreadCounts } from '#runtime/threads/placement.js';
import { openFilesMax } from './open-files.js';
import type { ServeOptions } from './options.js';

/** Warn below this limit: a few thousand clients with persistent connections are common. */
const LOW_FILE_LIMIT = 4_096;
/** Descriptors reserved for logs, keys, policies, exports and metrics connections. */
const OWN_FILES = 48;
/** Six for a thread's pipes and event queues, plus headroom for short-lived files. */
const THREAD_FILES = 12;
/** The minimum needed to serve clients at all, however low the limit is. */
const SHARE_MIN = 16;

/** The connection limit of each HTTP thread. Logs a warning if the open file limit is low. */
export function connectionShare(
  { backend }: Pick<ServeOptions, 'backend'>,
  { front, actors }: ThreadCounts,
  log: Log,
  openFiles = openFilesMax(),
): number {
  const database = backend.kind === 'postgres' ? backend.connectionsMax : 0;
  const own = OWN_FILES + THREAD_FILES * (front + actors) + database;
  const share = Math.max(SHARE_MIN, Math.floor((openFiles - own) / front));
  if (openFiles < LOW_FILE_LIMIT) {
    log.warn(
      { openFilesMax: openFiles, connectionsMax: share * front },
      'The open file limit is low: raise it (LimitNOFILE, ulimit -n) to serve more clients.',
    );
  }
  return share;
}
