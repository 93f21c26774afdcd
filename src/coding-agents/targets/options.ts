/** Reads the options and operands of a command. */
import { UNKNOWN } from '../hooks/facts.js';
import type { Text } from '../hooks/files.js';
import { known } from '../shell/variables.js';
import { possibleValues, withoutStart } from './environment.js';

/** The words of a text, which can span lines. */
export function wordSet(text: string): ReadonlySet<string> {
  return new Set(text.trim().split(/\s+/));
}

/** Returns the possible values of an option, or undefined without it. The last occurrence wins. */
export function flag(args: readonly Text[], ...names: readonly string[]): string[] | undefined {
  const last = optionArguments([...args, known(UNKNOWN)], names).at(-1);
  return last && possibleValues(last);
}

/** Returns the arguments before `--`. What follows belongs to another program. */
export function ownArguments(args: readonly Text[]): readonly Text[] {
  const end = args.findIndex(({ value }) => value === '--');
  return end < 0 ? args : args.slice(0, end);
}

/** The arguments that are neither an option nor its value. */
export function operandsOf(args: readonly Text[], takesValue: (option: string) => boolean): Text[] {
  const isValue = (previous = ''): boolean => /^--?\w[^=]*$/.test(previous) && takesValue(previous);
  return args.filter(({ value }, at) => !value.startsWith('-') && !isValue(args[at - 1]?.value));
}

/** The values of every occurrence of these options. */
export function optionArguments(args: readonly Text[], names: readonly string[]): Text[] {
  return args.flatMap(({ value, computed, guesses }, at) => {
    if (!names.includes(value.split('=', 1)[0] ?? '')) return [];
    const start = value.indexOf('=') + 1;
    if (start === 0) return args[at + 1] ?? [];
    return {
      value: value.slice(start),
      computed,
      guesses: guesses?.map((one) => withoutStart(one, start)),
    };
  });
}
