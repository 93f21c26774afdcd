/** One result of `halod status`: what is wrong with a coding agent's setup, and how to fix it. */

export interface Finding {
  /** A `note` needs no action now, and does not affect the exit code. */
  readonly severity: 'problem' | 'note';
  readonly text: string;
  readonly fix: string;
}

export function problem(text: string, fix: string): Finding {
  return { severity: 'problem', text, fix };
}

export function note(text: string, fix: string): Finding {
  return { severity: 'note', text, fix };
}
