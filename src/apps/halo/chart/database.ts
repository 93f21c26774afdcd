/**
 * For `halo chart`: builds the Secrets with the database's URLs, and the certificates they name.
 */
import { resolve } from 'node:path';
import { readDatabaseUrl } from '#command-line/files/private-file.js';
import { warnOfLoopback } from './ingresses.js';
import { FileObject, type Release } from './release.js';

/** Where the chart mounts either Secret. */
export const DATABASE_MOUNT = '/halos/database';
const URL_KEY = 'database-url';
/** Matches the file path in a URL's `sslrootcert`, `sslcert` or `sslkey`, unless it is `system`. */
const FILE_PARAMETER = /(?<=[?&]ssl(?:rootcert|cert|key)=)(?!system(?:&|$))[^&]+/g;

/** Adds the Secrets of the servers and of the migration job, and returns the servers'. */
export async function addDatabase(
  release: Release,
  files: { readonly serving: string; readonly owner: string | null },
  directory: string,
): Promise<FileObject> {
  const serving = new FileObject('Secret', 'halos-database', new Set([URL_KEY]));
  release.attach('server.database.existingSecret', serving);
  const url = await mountedUrl(serving, files.serving, directory);
  serving.set(URL_KEY, url);
  warnOfLoopback(release, 'The database', url);
  if (files.owner === null) {
    release.warnings.push(
      'There is no secrets/owner-url, so upgrades will not migrate the database.',
    );
    return serving;
  }
  const owner = new FileObject('Secret', 'halos-database-owner', new Set([URL_KEY]));
  release.set('server.database.migrateJob.enabled', true);
  release.attach('server.database.migrateJob.existingSecret', owner);
  owner.set(URL_KEY, await mountedUrl(owner, files.owner, directory));
  return serving;
}

/** Adds the files that the URL names to `secret`, and returns the URL with their paths in a pod. */
export async function mountedUrl(
  secret: FileObject,
  urlFile: string,
  directory: string,
): Promise<string> {
  const url = await readDatabaseUrl(urlFile);
  const keys = new Map<string, string>();
  for (const written of url.match(FILE_PARAMETER) ?? []) {
    keys.set(written, await secret.add(resolve(directory, decodeURIComponent(written))));
  }
  return url.replace(FILE_PARAMETER, (written) => `${DATABASE_MOUNT}/${keys.get(written)}`);
}
