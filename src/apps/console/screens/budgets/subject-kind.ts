/**
 * Names the kind of thing that a budget counts separately, such as a user, a team or an API key.
 */

import type { Budget } from '../../api/types.js';

/** Returns the kind of a budget's subjects, or undefined if only gateways determine it. */
export function subjectKind({ per, subjects }: Budget): Exclude<Budget['per'], 'prompt'> {
  return (per === 'prompt' ? undefined : per) ?? (subjects === 'user' ? 'user' : undefined);
}

/** The word for one subject, such as `team`. */
export function subjectNoun(budget: Budget): string {
  const kind = subjectKind(budget);
  if (kind === 'key') return 'API key';
  if (kind === 'root') return 'root token';
  return kind === undefined || kind === 'all' ? 'name' : kind;
}

/** The heading of a column or a field of subjects, such as `Team`. */
export function subjectHeading(budget: Budget): string {
  const noun = subjectNoun(budget);
  return noun.charAt(0).toUpperCase() + noun.slice(1);
}
