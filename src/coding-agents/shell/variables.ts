/**
 * The variables that a POSIX command line assigns itself. A value is either `known`, or `unknown`
 * with guesses of the forms that it can take at run time.
 */
import type { Text } from '../hooks/files.js';

/** Variables beyond these limits are unknown, which bounds the cost of `A=$A$A` and of branches. */
const VARIABLES_MAX = 64;
const VALUE_LENGTH_MAX = 1_024;
const GUESSES_MAX = 16;
/** Comparing longer guesses for each part of a text would take quadratic time. */
const COMPARED_LENGTH_MAX = 256;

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
  const distinct = value.length > COMPARED_LENGTH_MAX ? guesses : [...new Set(guesses)];
  return { value, computed: true, guesses: distinct.length > GUESSES_MAX ? [value] : distinct };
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
  if (variables.size >= VARIABLES_MAX && !variables.has(name)) return variables;
  const isLong = guessesOf(text).some(({ length }) => length > VALUE_LENGTH_MAX);
  return new Map(variables).set(name, isLong ? oneOf(name, []) : text);
}

/** The variables after a branch that may or may not have run. */
export function mergedVariables(one: Variables, other: Variables): Variables {
  if (one === other) return one;
  const names = [...new Set([...one.keys(), ...other.keys()])].slice(0, VARIABLES_MAX);
  const textIn = (variables: Variables, name: string): Text =>
    variables.get(name) ?? oneOf(name, []);
  return new Map(
    names.map((name) => [name, oneOf(name, [textIn(one, name), textIn(other, name)])]),
  );
}

/**
 * Makes every variable that `source` may assign unknown, for code that runs repeatedly or later.
 */
export function withoutAssigned(variables: Variables, source: string): Variables {
  const isAssigned = (name: string): boolean =>
    source.includes(`${name}=`) || source.includes(`${name}+=`);
  const assigned = [...variables.keys()].filter(isAssigned);
  return assigned.reduce((all, name) => withVariable(all, name, oneOf(name, [])), variables);
}
