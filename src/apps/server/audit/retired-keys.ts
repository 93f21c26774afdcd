/**
 * Signing keys that a rotation has replaced. Each is kept next to the key file, where no server
 * reads it, because a backup from before the rotation can be continued only with that key.
 */
import { readdir } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import { KEY_ID_PATTERN } from '#audit/format/format.js';
import { pemBlocks } from '#audit/format/keyring.js';
import { readOrCreatePrivateFile } from '#command-line/files/private-file.js';
import type { Random } from '#runtime/random.js';

export function retiredKeyPath(signingKeyFile: string, keyId: string): string {
  return `${signingKeyFile}.retired-${keyId}`;
}

/** The key IDs among these file names. */
export function retiredKeyIds(signingKeyFile: string, names: readonly string[]): string[] {
  const prefix = basename(retiredKeyPath(signingKeyFile, ''));
  const ids = names.flatMap((name) => (name.startsWith(prefix) ? name.slice(prefix.length) : []));
  return ids.filter((id) => KEY_ID_PATTERN.test(id));
}

/** The files by key ID. */
export async function retiredKeyFiles(signingKeyFile: string): Promise<Map<string, string>> {
  const names = await readdir(dirname(signingKeyFile)).catch(() => []);
  const ids = retiredKeyIds(signingKeyFile, names);
  return new Map(ids.map((id) => [id, retiredKeyPath(signingKeyFile, id)]));
}

/**
 * Saves the key `keyId` to its own file. `pem` is the text of the key file. Rejects with file
 * system errors.
 */
export async function keepRetiredKey(
  signingKeyFile: string,
  pem: string,
  keyId: string,
  random: Random,
): Promise<void> {
  const block = pemBlocks(pem).get(keyId);
  if (block === undefined) return;
  await readOrCreatePrivateFile(retiredKeyPath(signingKeyFile, keyId), () => block, random);
}
