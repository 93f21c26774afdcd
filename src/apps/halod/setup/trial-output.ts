/**
 * The probe with which setup tries a command (`trial.ts`): the options that it appends, and the
 * output with which `halod` shows that it has started with the right state directory.
 */

/** Appended to the command. With `--help`, no version of `halod` acts on the rest. */
export const TRIAL_OPTIONS = '--help --print-state-dir';

/** Returns the probe's output. It is only ASCII, which survives every console code page. */
export function trialOutput(statePath: string): string {
  return `state-dir=${encodeURIComponent(statePath)};`;
}
