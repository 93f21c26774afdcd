/** The values of shell words, as far as they are known before the command runs. */
import type { CommandArgument, Word, WordPart } from 'unbash';
import { ARGS_MAX, UnusableCall } from './actions.js';
import type { Text } from './files.js';

/** `pos` and `end` locate its word in the source. */
export interface Argument extends Text {
  readonly pos: number;
  readonly end: number;
}

/** Stands in for the commands of a substitution, which are evaluated separately. */
export const ELIDED = '…';
const SIMPLE_BRACES = /^\{[^{}$`'"\\]*,[^{}$`'"\\]*\}$/;
const SHORT_OPTIONS = /^-[A-Za-z]{2,16}$/;

/** A word has several values if it has braces, such as `src/{a,b}`. */
export function valuesOf(word: CommandArgument, home: string): Argument[] {
  const { pos, end } = word;
  if (word.type === 'Word') return textsOf(word, home).map((text) => ({ ...text, pos, end }));
  const values = word.value.type === 'Word' ? textsOf(word.value, home) : [unknown(ELIDED)];
  return values.map(({ value, computed }) => {
    return { value: `${word.name}=${value}`, computed, pos, end };
  });
}

function textsOf({ parts, value }: Word, home: string): Text[] {
  return parts === undefined ? [known(value)] : joined(parts, home);
}

export function joined(parts: readonly WordPart[], home: string): Text[] {
  let texts = [known('')];
  for (const part of parts) {
    const endings = alternatives(part, home);
    requireFewArguments(texts.length * endings.length);
    texts = texts.flatMap((start) =>
      endings.map(({ value, computed }) => ({
        value: start.value + value,
        computed: start.computed || computed,
      })),
    );
  }
  return texts;
}

function alternatives(part: WordPart, home: string): Text[] {
  switch (part.type) {
    case 'Literal':
    case 'Glob':
    case 'SingleQuoted':
    case 'AnsiCQuoted':
      return [known(part.value)];
    case 'DoubleQuoted':
    case 'LocaleString':
      return joined(part.parts, home);
    case 'CommandExpansion':
      return [unknown(`$(${ELIDED})`)];
    case 'ProcessSubstitution':
      return [unknown(`${part.operator}(${ELIDED})`)];
    case 'BraceExpansion':
      if (!SIMPLE_BRACES.test(part.text)) return [unknown(part.text)];
      return part.text.slice(1, -1).split(',').map(known);
    default:
      if (/^\$(?:HOME|\{HOME\})$/.test(part.text)) return [known(home)];
      return [/^\$(?:PWD|\{PWD\})$/.test(part.text) ? known('.') : unknown(part.text)];
  }
}

/** The arguments, plus `-r` and `-f` for `-rf`, and `--name` and `value` for `--name=value`. */
export function argumentSet(args: readonly Text[]): string[] {
  const all = new Set<string>();
  for (const { value } of args) {
    all.add(value);
    if (SHORT_OPTIONS.test(value)) for (const letter of value.slice(1)) all.add(`-${letter}`);
    const equals = value.startsWith('-') ? value.indexOf('=') : -1;
    if (equals > 0) all.add(value.slice(0, equals)).add(value.slice(equals + 1));
    requireFewArguments(all.size);
  }
  return [...all];
}

export function requireFewArguments(count: number): void {
  if (count <= ARGS_MAX) return;
  throw new UnusableCall(`a command has more than ${ARGS_MAX} arguments: split it up`);
}

function known(value: string): Text {
  return { value, computed: false };
}

function unknown(value: string): Text {
  return { value, computed: true };
}
