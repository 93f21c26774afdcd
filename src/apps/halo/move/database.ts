/**
 * The first step of `halo move-to-postgres`: creates the tables, and checks both database roles. It
 * runs while Halos still serves from its files, so that mistakes cost no downtime.
 */
import { CodedError } from '#runtime/failure.js';
import type { DatabaseAccess } from '#storage/postgres/connection/client-config.js';
import { inspectDestination } from '#storage/postgres/import/destination.js';
import { migrate } from '#storage/postgres/migration/migrate.js';

export interface Role extends DatabaseAccess {
  readonly urlFile: string;
}

export async function prepareDatabase(
  owner: Role,
  serving: Role,
  print: (line: string) => void,
): Promise<void> {
  const { applied } = await migrate({ ...owner, onWaiting: print }).catch(naming(owner));
  if (applied.length > 0) print('Created the tables.');
  const asOwner = await inspectDestination(owner).catch(naming(owner));
  const asServer = await inspectDestination(serving).catch(naming(serving));
  if (asServer.unwritable.length > 0) {
    throw new CodedError(
      'database_unsuitable',
      `The server’s role cannot use the table ${asServer.unwritable[0]}: grant it SELECT, ` +
        'INSERT, UPDATE and DELETE on all tables, as docs/operations/postgresql.md describes.',
    );
  }
  if (asServer.epoch !== asOwner.epoch) {
    const message = 'The owner’s URL and the server’s URL lead to different databases.';
    throw new CodedError('database_unsuitable', message);
  }
}

/** Returns a handler that adds the URL's file to an error, because a move reads two URLs. */
function naming({ urlFile }: Role): (error: unknown) => never {
  return (error) => {
    if (!(error instanceof CodedError)) throw error;
    throw new CodedError(error.code, `${error.message} The URL is in ${urlFile}.`, {
      cause: error,
    });
  };
}
