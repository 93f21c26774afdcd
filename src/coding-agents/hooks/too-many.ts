/**
 * Marks a text that has more possible values than the analysis tracks. Such a text is usually
 * harmless, like a message with many variables. So the call is blocked only where the values
 * matter, as in a program's name or a file's path. Among targets, the mark counts as unknown.
 */
import { UnusableCall } from './actions.js';
import type { Text } from './text.js';

/** Stands in for the values. It has the form of a substitution, so it is never taken for a name. */
export const TOO_MANY = '$(…many…)';

export function hasTooMany(text: string): boolean {
  return text.includes(TOO_MANY);
}

/** Throws `UnusableCall` if a part of the text stands for values that were not tracked. */
export function requireTracked(text: string): void {
  if (!hasTooMany(text)) return;
  throw new UnusableCall(
    'loops or branches give a path or a command in it too many possible values: split it up',
  );
}

/** Like `requireTracked`, for the values that a computed text can have. */
export function requireTrackedValues({ guesses = [] }: Text): void {
  for (const guess of guesses) requireTracked(guess);
}
