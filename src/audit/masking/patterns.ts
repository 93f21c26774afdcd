/** Compiles a profile's patterns, which are matched inside strings. */
import { invalid, type PatternRule } from './profile.js';

/** The start of a part of a string, and the index after its end. */
export type Range = readonly [start: number, end: number];

const PATTERN_CHARACTERS_MAX = 4096;

export function compile(rule: PatternRule): RegExp {
  if (rule.pattern.length > PATTERN_CHARACTERS_MAX) throw invalid(`${rule.name} is too long`);
  let expression: RegExp;
  try {
    expression = new RegExp(rule.pattern, rule.ignoresCase === true ? 'giu' : 'gu');
  } catch (cause) {
    throw invalid(`the pattern of ${rule.name} is not a valid regular expression`, cause);
  }
  if (expression.test('')) throw invalid(`the pattern of ${rule.name} matches the empty string`);
  return expression;
}

/** Backreferences and named groups, which change meaning when patterns are combined. */
const NOT_COMBINABLE = /\\[1-9k]|\(\?<[^=!]/;

/** For a yes-or-no test, a leading lookbehind is equivalent to an ordinary group. */
const LOOK_BEHIND = /^\(\?<=/;

/**
 * Prefilters, one of which matches wherever any pattern does, so that a string without secrets is
 * scanned at most three times. `sign` expressions are combined separately: they start with few
 * distinct characters, which lets the regex engine skip most of a string.
 */
export function prefiltersOf(rules: readonly PatternRule[]): readonly RegExp[] {
  const others = rules.filter(({ sign }) => sign === undefined);
  if (others.some((rule) => rule.ignoresCase === true || NOT_COMBINABLE.test(rule.pattern))) {
    return [/^/];
  }
  const [plain, caseless] = [false, true].map((ignoresCase) =>
    rules
      .filter((rule) => (rule.ignoresCase ?? false) === ignoresCase)
      .flatMap(({ sign }) => sign ?? []),
  );
  const forward = others.map(({ pattern }) => pattern.replace(LOOK_BEHIND, '(?:'));
  return [plain, caseless, forward]
    .map((sources) => [...new Set(sources)])
    .filter((sources) => sources.length > 0)
    .map((sources) => new RegExp(sources.map((source) => `(?:${source})`).join('|'), 'u'));
}
