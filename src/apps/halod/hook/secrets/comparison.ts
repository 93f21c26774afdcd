/** Compares what a file has today with the text that would be left of it. */
import { SEARCHED_LENGTH_MIN, TextSearch } from '#runtime/text/text-search.js';

/** Up to this many secrets, a search for each is faster than one pass for all. */
const SINGLE_SEARCHES_MAX = 16;
/** A line that holds no value: it is blank, a comment without an assignment, or an empty one. */
const WITHOUT_VALUE = /^(?:#[^=]*|[\w. -]+=)?$/;

/** Returns the secrets that the text lacks. A search that reaches its bound finds no more. */
export function missingIn(text: string, secrets: readonly string[]): string[] {
  if (secrets.length <= SINGLE_SEARCHES_MAX) return secrets.filter((one) => !text.includes(one));
  const found = new Set<string>();
  new TextSearch(secrets).find(text, (secret) => found.add(secret));
  return secrets.filter((one) =>
    one.length < SEARCHED_LENGTH_MIN ? !text.includes(one) : !found.has(one),
  );
}

/** Whether `after` has every line of `before` that can hold a secret, recognized or not. */
export function keepsValues(before: string, after: string): boolean {
  const linesOf = (text: string): string[] => text.split('\n').map((line) => line.trim());
  const kept = new Set(linesOf(after));
  return linesOf(before).every((line) => kept.has(line) || WITHOUT_VALUE.test(line));
}
