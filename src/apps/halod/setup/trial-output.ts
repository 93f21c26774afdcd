/** How `halod` responds when setup tries one of its commands. */

/** Appended to the command. With `--help`, no version of `halod` acts on the rest. */
export const TRIAL_OPTIONS = '--help --print-state-dir';

/** Only ASCII, which survives every console code page. */
export function trialOutput(statePath: string): string {
  return `state-dir=${encodeURIComponent(statePath)};`;
}
