/** Lets commands that take a policy directory accept a setup from `halo init` too. */

import { readdirSync, readFileSync } from 'node:fs';
import { isAbsolute, join } from 'node:path';
import { decodeText } from '#runtime/text/decode-text.js';
import { ENVIRONMENT_FILE } from '../api/local-server.js';
import { UsageError } from '../program/exit-codes.js';
import { readAssignments } from './environment-file.js';

const VARIABLE = 'HALO_POLICY_DIR';

/**
 * The policy directory that a setup's `server.env` names, if `path` is a setup from `halo init`.
 * Otherwise `path` itself. Throws `UsageError`.
 */
export function policyDirectoryOf(path: string): string {
  if (!isSetup(path)) return path;
  const file = join(path, ENVIRONMENT_FILE);
  let named: string | undefined;
  try {
    const assignments = readAssignments(decodeText(readFileSync(file)), process.env);
    named = assignments.findLast(({ name }) => name === VARIABLE)?.value;
  } catch (error) {
    const why = (error as Error).message;
    throw new UsageError(`cannot read ${file} (${why}): specify the policy directory itself`);
  }
  if (!named) return path;
  return isAbsolute(named) ? named : join(path, named);
}

/**
 * Whether the directory is a setup. One with Cedar files of its own is always a policy directory.
 */
function isSetup(path: string): boolean {
  try {
    const names = readdirSync(path);
    return (
      names.includes(ENVIRONMENT_FILE) && !names.some((name) => /\.cedar(schema)?$/.test(name))
    );
  } catch {
    // Reading the policy reports the cause.
    return false;
  }
}
