/** Policy tasks that run on a CPU pool, off the decision thread. */
import { unpackPolicy } from '#policy/files/policy-archive.js';
import { type CheckedTrial, checkTrial } from '#policy/trial.js';
import { type CheckedPolicy, uncheckedPolicy } from '#policy/validation/check-policy.js';
import { checkFiles } from './check-files.js';
import {
  fingerprintPolicyDirectory,
  fingerprintTrials,
  readPolicyDirectory,
  readTrials,
} from './policy-directory.js';

/** A directory whose files have stopped changing. */
export interface CheckDirectory {
  readonly path: string;
  /** Its fingerprint at that time. */
  readonly stamp: string;
}

/**
 * Reads and validates a policy. Undefined if the directory changed while it was being read, so the
 * caller must try again.
 */
export async function checkDirectory(input: CheckDirectory): Promise<CheckedPolicy | undefined> {
  const { path, stamp } = input;
  const files = await readPolicyDirectory(path).catch((error: unknown) => error as Error);
  const after = await fingerprintPolicyDirectory(path).catch(() => undefined);
  if (after?.stamp !== stamp) return undefined;
  return files instanceof Error ? uncheckedPolicy(files.message) : checkFiles(files);
}

/**
 * Reads and validates the trial files. `packed` is the active policy. Undefined if the trials
 * changed while they were being read.
 */
export async function checkTrials(
  input: CheckDirectory & { readonly packed: string },
): Promise<CheckedTrial | undefined> {
  const trials = await readTrials(input.path);
  if ((await fingerprintTrials(input.path)) !== input.stamp) return undefined;
  return checkTrial(await unpackPolicy(input.packed), trials, checkFiles);
}
