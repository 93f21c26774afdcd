/** Opens storage directly, for commands that do not call a server. */
import { readDatabaseUrl } from '#command-line/files/private-file.js';
import type { DataLocation } from '#command-line/options/data-location.js';
import { CodedError } from '#runtime/failure.js';
import { isPresent } from '#runtime/files/is-present.js';
import { silentLog } from '#runtime/log/log.js';
import { systemRandom } from '#runtime/random.js';
import { systemClock } from '#runtime/time/clock.js';
import { chainDirectory } from '#storage/file/chain/chain-files.js';
import { startStorageThread } from '#storage/file/client/storage-thread.js';
import { openStore, type StoreEvidence } from '#storage/open-store.js';
import { check } from '#storage/postgres/migration/migrate.js';
import type { Store } from '#storage/store.js';

/** The PostgreSQL connections: one for catch-up reads, and a pool of three for everything else. */
const CONNECTIONS = 4;

/** Lets a command record audit events and append them to the audit log. */
export interface OneShotEvidence {
  readonly signingKeyPem: string;
  readonly store: StoreEvidence;
}

/**
 * Opens the store. Without `evidence`, writes that record audit events are rejected.
 *
 * Throws `directory_held` if a server is using the directory, and `data_missing` if it has no data:
 * an empty store would have no kills and so would allow everything.
 */
export async function openData(
  where: DataLocation,
  evidence?: OneShotEvidence,
): Promise<{ readonly store: Store; close(): Promise<void> }> {
  const environment = { clock: systemClock, random: systemRandom, log: silentLog };
  if ('dataDir' in where) {
    if (!isPresent(chainDirectory(where.dataDir))) {
      const message = `no audit log found in ${where.dataDir}: check that it is a data directory`;
      throw new CodedError('data_missing', message);
    }
    const key = evidence === undefined ? {} : { signingKeyPem: evidence.signingKeyPem };
    const thread = await startStorageThread({ dataDir: where.dataDir, ...key }).catch(withAdvice);
    const store = await openStore({ backend: 'file', connection: thread.connect() }, environment);
    return {
      store,
      close: async () => {
        await store.close();
        await thread.close();
      },
    };
  }
  const access = { url: await readDatabaseUrl(where.urlFile), insecureTls: where.insecureTls };
  await check(access);
  const source = { backend: 'postgres', ...access, pooled: false, connectionsMax: CONNECTIONS };
  const store = await openStore({ ...source, backend: 'postgres' }, environment, evidence?.store);
  return { store, close: () => store.close() };
}

function withAdvice(error: unknown): never {
  if (!(error instanceof CodedError) || error.code !== 'directory_held') throw error;
  const advice = 'Omit --data-dir to call that server, or stop it first.';
  throw new CodedError(error.code, `${error.message} ${advice}`);
}
