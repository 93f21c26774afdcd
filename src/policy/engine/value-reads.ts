/**
 * Reduces a value of a request to what policies can tell about it, for the equivalence classes of
 * `request-classes.ts`. A number becomes its position among the literals that it is compared with,
 * and a text becomes the patterns that it matches.
 */
import type { Json, JsonObject } from '#audit/format/canonical-json.js';
import { fromJson } from '#runtime/json.js';
import type { Observation } from '../analysis/observations.js';

/** How policies read one request value. */
export interface ValueRead {
  readonly path: readonly string[];
  /** The exact value matters, not only how it compares with literals and patterns. */
  readonly isWhole: boolean;
  readonly texts: ReadonlySet<string>;
  /** Ascending. */
  readonly numbers: readonly number[];
  readonly patterns: readonly (readonly string[])[];
}

/** Combines the policies' observations into one read per path. */
export function mergeObservations(observations: readonly Observation[]): ValueRead[] {
  const byPath = Map.groupBy(observations, ({ path }) => path);
  return [...byPath].map(([path, all]) => {
    const literals = [...new Set(all.flatMap(({ literal }) => literal ?? []))];
    const patterns = all.flatMap(({ pattern }) => (pattern === undefined ? [] : [pattern]));
    return {
      path: fromJson(path),
      isWhole: all.some(({ literal, pattern }) => literal === undefined && pattern === undefined),
      texts: new Set(literals.filter((literal) => typeof literal === 'string')),
      numbers: literals
        .filter((literal) => typeof literal === 'number')
        .sort((one, other) => one - other),
      patterns: [...new Map(patterns.map((one) => [JSON.stringify(one), one])).values()],
    };
  });
}

/** The number of values, literals and patterns. */
export function sizeOf(reads: readonly ValueRead[]): number {
  return reads.reduce(
    (sum, { texts, numbers, patterns }) => sum + 1 + texts.size + numbers.length + patterns.length,
    0,
  );
}

/** The same JSON for values of one shape that the policies cannot distinguish. Null if absent. */
export function classifyValue(read: ValueRead, values: JsonObject): Json {
  const { path, isWhole, texts, numbers } = read;
  let value: Json = values;
  for (const name of path) {
    if (typeof value !== 'object' || value === null || !Object.hasOwn(value, name)) return null;
    value = (value as JsonObject)[name] ?? null;
  }
  if (isWhole) return value;
  if (typeof value === 'string') return classifyText(read, value);
  if (Array.isArray(value)) return value.filter((one) => typeof one !== 'string' || texts.has(one));
  if (typeof value !== 'number') return value;
  const next = numbers.findIndex((number) => number >= (value as number));
  return [next, numbers[next] === value];
}

/** A literal stands for itself, and any other text for the patterns that it matches. */
function classifyText({ texts, patterns }: ValueRead, text: string): Json {
  if (texts.has(text)) return text;
  const matched: number[] = [];
  for (const [at, pattern] of patterns.entries()) if (isLike(text, pattern)) matched.push(at);
  return matched;
}

/**
 * Matches as Cedar's `like` does. The earliest match of each part leaves the most room for the
 * others.
 */
function isLike(text: string, parts: readonly string[]): boolean {
  const first = parts[0] ?? '';
  const last = parts.at(-1) ?? '';
  if (parts.length === 1) return text === first;
  if (!text.startsWith(first) || !text.endsWith(last)) return false;
  let from = first.length;
  for (const part of parts.slice(1, -1)) {
    const at = text.indexOf(part, from);
    if (at < 0) return false;
    from = at + part.length;
  }
  return from <= text.length - last.length;
}
