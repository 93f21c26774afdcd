/** Validators, with their error messages, for values in YAML configuration files. */
import { define, type Struct } from 'superstruct';

const NAME_CHARACTERS_MAX = 256;

function value<T>(expected: string, test: (value: unknown) => boolean): Struct<T, null> {
  return define<T>(expected, (one) => test(one) || `must be ${expected}`);
}

export function text(charactersMax: number): Struct<string, null> {
  return value<string>(
    `a string of 1 to ${charactersMax} characters`,
    (one) => typeof one === 'string' && one !== '' && one.length <= charactersMax,
  );
}

export const name = text(NAME_CHARACTERS_MAX);

export const flag = value<boolean>('true or false', (one) => typeof one === 'boolean');

export function word<const Word extends string>(...words: readonly Word[]): Struct<Word, null> {
  return value<Word>(`one of ${words.join(', ')}`, (one) => words.includes(one as Word));
}

const BUDGET_UNITS = ['microusd', 'tokens', 'requests'] as const;

/**
 * A budget's unit. `usd` is not accepted, because `limit: 100` would then be misread by a factor of
 * a million.
 */
export const budgetUnit = value<(typeof BUDGET_UNITS)[number]>(
  `one of ${BUDGET_UNITS.join(', ')}; for dollars, use microusd and write limits as $100`,
  (one) => BUDGET_UNITS.some((unit) => unit === one),
);

export function wholeNumber(least: number, most = Number.MAX_SAFE_INTEGER): Struct<number, null> {
  const isIn = (one: unknown): boolean =>
    Number.isSafeInteger(one) && (one as number) >= least && (one as number) <= most;
  return value<number>(`a whole number from ${least} to ${most}`, isIn);
}

export const fraction = value<number>(
  'a number from 0 to 1',
  (one) => typeof one === 'number' && one >= 0 && one <= 1,
);

export const timeZone = value<string>('a time zone such as Europe/Berlin', isTimeZone);

/** Whether a value is an IANA time zone. `Intl` alone would also accept an offset. */
export function isTimeZone(one: unknown): boolean {
  if (typeof one !== 'string' || !/^[A-Za-z]/.test(one)) return false;
  try {
    return new Intl.DateTimeFormat('en', { timeZone: one }).format() !== '';
  } catch {
    return false;
  }
}
