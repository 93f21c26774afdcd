/**
 * Gives files that root creates in another user's directory to that user. Otherwise one
 * administrator command on a service's data directory would lock out the service account.
 */
import { fchownSync, lchownSync, statSync } from 'node:fs';
import { dirname } from 'node:path';

/**
 * Gives a file that root has just created to its directory's owner, by descriptor if there is one.
 */
export function giveToFolderOwner(path: string, descriptor?: number): void {
  if (process.getuid?.() !== 0) return;
  const { uid, gid } = statSync(dirname(path));
  if (uid === 0) return;
  if (descriptor === undefined) lchownSync(path, uid, gid);
  else fchownSync(descriptor, uid, gid);
}
