/**
 * Opens a server's storage on the main thread, with either backend. The result is passed to the
 * other threads, probed for readiness, and closed at shutdown.
 */
import { describe } from '#runtime/failure.js';
import { startStorageThread } from '#storage/file/client/storage-thread.js';
import type { BackendOptions, FileBackendOptions } from './backend-options.js';
import type { ServerStorage, ServerStorageEnvironment } from './storage.js';

/** Opens and checks the storage. Throws a `CodedError` with an actionable message. */
export async function openServerStorage(
  options: BackendOptions,
  environment: ServerStorageEnvironment,
): Promise<ServerStorage> {
  if (options.kind === 'file') return openFiles(options, environment);
  // Loaded lazily, so that the file backend does not load the PostgreSQL client.
  const { openPostgres } = await import('./postgres.js');
  return openPostgres(options, environment);
}

async function openFiles(
  { dataDir }: FileBackendOptions,
  { log, signingKeyPem, reserveBytes, onDeath }: ServerStorageEnvironment,
): Promise<ServerStorage> {
  const thread = await startStorageThread({
    dataDir,
    log,
    reserveBytes,
    ...(signingKeyPem === undefined ? {} : { signingKeyPem }),
  });
  thread.onDeath((cause) => {
    onDeath(`the storage thread exited: ${cause === undefined ? 'no reason' : describe(cause)}`);
  });
  return {
    storeSource: () => {
      const connection = thread.connect();
      return { source: { backend: 'file', connection }, transferList: [connection.port] };
    },
    leases: thread.leases,
    reserve: thread.reserve,
    probe: () => thread.probe(),
    clockAheadMs: () => 0,
    close: () => thread.close(),
  };
}
