/** A word or a path of a command, and the forms that it can take at run time. */

/**
 * A word of a command, or a path. If `computed`, part of the text is known only at run time, and
 * `value` has a placeholder or the source text for that part.
 */
export interface Text {
  readonly value: string;
  readonly computed: boolean;
  /** The forms that a computed text can take, such as `/build` for `$DIR/build`. */
  readonly guesses?: readonly string[] | undefined;
}

/** Matches what stands for an unknown part in a guess. */
const PLACEHOLDER = /\$(?:\([^$)]*\)|\{(?:[^{}]|\{[^{}]*\})*\}|(?:env:)?\w+|[@*#?!$])/gi;
/** Matches a sign that a guess still has an unknown part. */
const UNKNOWN_PART = /[$`{(%]/;

/**
 * Groups the guesses that differ only in which unknown parts are empty. The key is their known
 * text, and the shortest guess comes first.
 */
export function byKnownText(guesses: readonly string[]): Map<string, string[]> {
  const groups = Map.groupBy(guesses, (guess) => guess.replace(PLACEHOLDER, ''));
  for (const group of groups.values()) group.sort((one, other) => one.length - other.length);
  return groups;
}

/**
 * Returns the text as written, and with each value that its variables can have, as in a loop. An
 * unknown variable is not assumed to be empty, or every `> $DIR/out` would be a write to `/out`.
 */
export function formsOf({ value, computed, guesses = [] }: Text): Text[] {
  const filled = [...byKnownText(guesses)].flatMap(([text, group]) =>
    text === '' ? [] : group.slice(-1).filter((guess) => guess !== value),
  );
  return [
    { value, computed },
    ...filled.map((guess) => ({ value: guess, computed: UNKNOWN_PART.test(guess) })),
  ];
}
