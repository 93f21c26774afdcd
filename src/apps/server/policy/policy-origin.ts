/** The file in which `halo policy sync` tells the server where its policy came from. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type Infer, is, number, optional, string, type } from 'superstruct';
import { parseJson } from '#runtime/json.js';

/**
 * The file's name in the policy directory. It is not a policy file, so changing it reloads nothing.
 */
export const ORIGIN_FILE = '.origin';
/** Starts the name of each folder that the link to a deployed policy can point to. */
export const VERSION_PREFIX = 'version-';

const origin = type({
  branch: string(),
  folder: string(),
  /** The commit that the directory's files come from, and their digest. */
  commit: string(),
  digest: string(),
  checkedAtMs: number(),
  /** Why the last attempt deployed nothing. Without `commit`, the branch could not be fetched. */
  failure: optional(type({ commit: optional(string()), reason: string() })),
});
export type PolicyOrigin = Infer<typeof origin>;

/** Returns the origin, or undefined if the file is missing or damaged. */
export async function readOrigin(directory: string): Promise<PolicyOrigin | undefined> {
  const value = parseJson(await readFile(join(directory, ORIGIN_FILE), 'utf8').catch(() => ''));
  return is(value, origin) ? value : undefined;
}
