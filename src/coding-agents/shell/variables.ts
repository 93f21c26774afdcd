/**
 * The variables that a POSIX command line assigns itself. A value is either `known`, or `unknown`
 * with guesses of the forms that it can take at run time.
 */
import { COMMAND_BYTES_MAX, requireFewVariables, UnusableCall } from '../hooks/actions.js';
import type { Text } from '../hooks/files.js';
import { byKnownText } from '../hooks/text.js';
import { TOO_MANY } from '../hooks/too-many.js';

/** The most values of one text. A loop can list as many as a command can have arguments. */
export const GUESSES_MAX = 1_000;
/** Each variable that may be empty doubles the guesses. Up to this many, all are kept. */
const COMBINATIONS_MAX = 16;
/** Comparing longer guesses for each part of a text would take quadratic time. */
const COMPARED_LENGTH_MAX = 256;
const ASSIGNMENT = /\b(\w+)\+?=/g;

/** Never changed in place, so that a branch can keep the earlier state without a copy. */
export type Variables = ReadonlyMap<string, Text>;

export function known(value: string): Text {
  return { value, computed: false };
}

/**
 * Returns a text that is computed at run time. Without `guesses`, it may be anything, including
 * empty.
 */
export function unknown(value: string, guesses: readonly string[] = [value, '']): Text {
  const distinct = value.length > COMPARED_LENGTH_MAX ? guesses : representatives(guesses);
  const isTracked =
    distinct.length <= GUESSES_MAX &&
    distinct.reduce((sum, { length }) => sum + length, 0) <= COMMAND_BYTES_MAX &&
    !distinct.includes(TOO_MANY);
  return { value, computed: true, guesses: isTracked ? distinct : [TOO_MANY] };
}

/**
 * Removes duplicates, and thins out many guesses that differ only in which unknown parts are empty.
 * Three of those remain, which show where a path can lead: the one with the fewest unknown parts,
 * the one with the most, and the one with the fewest that starts with an unknown part.
 */
function representatives(guesses: readonly string[]): string[] {
  const distinct = [...new Set(guesses)];
  if (distinct.length <= COMBINATIONS_MAX) return distinct;
  if (distinct.includes(TOO_MANY)) return [TOO_MANY];
  return [...byKnownText(distinct).values()].flatMap((forms) => {
    const unrooted = forms.findIndex((form) => form.startsWith('$'));
    return forms.filter((_, at) => at === 0 || at === unrooted || at === forms.length - 1);
  });
}

/** Whether the text has more possible values than `GUESSES_MAX`, or larger ones. */
export function isUntracked({ guesses }: Text): boolean {
  return guesses?.[0] === TOO_MANY;
}

/** Bounds the cost of `A=$A$A`. No command could use a larger value. */
export function requireSmallValue({ value }: Text): void {
  if (value.length <= COMMAND_BYTES_MAX) return;
  throw new UnusableCall(`a variable is larger than ${COMMAND_BYTES_MAX / 1024} KiB: use a file`);
}

export function guessesOf({ value, guesses }: Text): readonly string[] {
  return guesses ?? [value];
}

/** The value of a variable that has one of these texts, or any if there is none. */
export function oneOf(name: string, texts: readonly Text[]): Text {
  const [first] = texts;
  if (first === undefined) return unknown(`$${name}`);
  if (texts.every(({ value, computed }) => !computed && value === first.value)) return first;
  return unknown(`$${name}`, texts.flatMap(guessesOf));
}

export function withVariable(variables: Variables, name: string, text: Text): Variables {
  requireSmallValue(text);
  const all = new Map(variables).set(name, text);
  requireFewVariables(all.size);
  return all;
}

/** The variables after a branch that may or may not have run. */
export function mergedVariables(one: Variables, other: Variables): Variables {
  if (one === other) return one;
  const all = new Map<string, Text>();
  for (const name of new Set([...one.keys(), ...other.keys()])) {
    const first = one.get(name) ?? oneOf(name, []);
    const second = other.get(name) ?? oneOf(name, []);
    all.set(name, first === second ? first : oneOf(name, [first, second]));
  }
  return all;
}

/**
 * Lets every variable that a loop's `source` may assign have any value. The value from before the
 * loop stays among its guesses, because the first round uses it.
 */
export function withoutAssigned(variables: Variables, source: string): Variables {
  const all = new Map(variables);
  for (const name of new Set([...source.matchAll(ASSIGNMENT)].map((match) => match[1] ?? ''))) {
    const before = variables.get(name);
    if (before !== undefined) all.set(name, oneOf(name, [before, oneOf(name, [])]));
  }
  return all;
}
