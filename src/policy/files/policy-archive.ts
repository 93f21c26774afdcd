/** Stores the files of an accepted policy as one compressed string. */
import { promisify } from 'node:util';
import { gunzip, gzipSync } from 'node:zlib';
import { fromJson } from '#runtime/json.js';
import type { PolicyFile } from '../validation/issue.js';

const unpacked = promisify(gunzip);

/**
 * Compresses the files. Takes milliseconds for a large policy, so it runs on the thread that
 * validates the policy.
 */
export function packPolicy(files: readonly PolicyFile[]): string {
  return gzipSync(JSON.stringify(files)).toString('base64');
}

export async function unpackPolicy(packed: string): Promise<readonly PolicyFile[]> {
  const text = await unpacked(Buffer.from(packed, 'base64'));
  return fromJson(text.toString('utf8')) as PolicyFile[];
}
