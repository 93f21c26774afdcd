/**
 * Expands POSIX shell words, as far as their values are known before the command runs. The part
 * that is not known, such as a command's output, makes the result `computed`.
 *
 * A computed word can have `guesses`, the forms that it may take. `$DIR/build` has the guess
 * `/build`, because the variable may be empty.
 */
import type { Assignment, CommandArgument, ParameterExpansionPart, Word, WordPart } from 'unbash';
import { ARGS_MAX, PATH_LENGTH_MAX, UnusableCall } from '../hooks/actions.js';
import type { Text, Workspace } from '../hooks/files.js';
import { jobPath } from '../hooks/job-paths.js';
import { windowsFolder } from '../hooks/paths.js';
import { TOO_MANY } from '../hooks/too-many.js';
import {
  GUESSES_MAX,
  guessesOf,
  isUntracked,
  known,
  unknown,
  type Variables,
} from './variables.js';
import type { Work } from './work.js';

/** What words are expanded with. */
export interface Scope {
  readonly workspace: Workspace;
  readonly variables: Variables;
  readonly work: Work;
}

/** An expanded word. `pos` and `end` locate its word in the source. */
export interface Argument extends Text {
  readonly pos: number;
  readonly end: number;
}

/** Stands in for the commands of a substitution, which are evaluated separately. */
export const ELIDED = '…';
/** As long as a whole command may be. */
const TEXT_LENGTH_MAX = 1024 * 1024;
/** The most combinations of two texts' guesses that are built, before `unknown` thins them out. */
const PRODUCT_MAX = 4 * GUESSES_MAX;
const SIMPLE_BRACES = /^\{[^{}$`'"\\]*,[^{}$`'"\\]*\}$/;
const SHORT_OPTIONS = /^-[A-Za-z]{2,}$/;

/** Marks where the shell splits an unquoted variable. No argument can contain it. */
const SPLIT = '\0';
/** `mktemp` without a template or directory of its own, or with a template in `/tmp`. */
const MKTEMP =
  /^(?:\$\(|`)mktemp(?: -[dqu]+)*(?: -t [\w.-]+| "?(?:\/tmp|\$\{TMPDIR:-\/tmp\})\/[^\s;|&]+)?[)`]$/;

/**
 * Expands a word. It has several values if it has braces, as in `src/{a,b}`, or an unquoted
 * variable.
 */
export function valuesOf(word: CommandArgument, scope: Scope): Argument[] {
  const { pos, end } = word;
  if (word.type === 'Word') return fieldsOf(word, scope).map((text) => ({ ...text, pos, end }));
  const values = word.value.type === 'Word' ? textsOf(word.value, scope) : [unknown(ELIDED)];
  return values.map(({ value, computed }) => {
    return { value: `${word.name}=${value}`, computed, pos, end };
  });
}

/** Returns the possible values of an assignment. Empty if the value is unknown. */
export function assignedText({ value, append, index }: Assignment, scope: Scope): Text[] {
  return value.type === 'Word' && !append && !index ? textsOf(value, scope) : [];
}

function textsOf({ parts, value }: Word, scope: Scope): Text[] {
  return parts === undefined ? [known(value)] : joined(parts, scope);
}

function fieldsOf({ parts, value }: Word, scope: Scope): Text[] {
  if (parts === undefined) return [known(value)];
  return joined(parts, scope, true).flatMap((text) => {
    if (!text.value.includes(SPLIT)) return text;
    const fields = text.value.split(SPLIT).filter(Boolean);
    scope.work.spendOnWords(fields);
    return fields.map((field) => (text.computed ? unknown(field, [field]) : known(field)));
  });
}

/** Expands the parts of a word, and returns every combination of their values. */
export function joined(parts: readonly WordPart[], scope: Scope, splits = false): Text[] {
  let texts = [known('')];
  for (const part of parts) {
    const endings = alternatives(part, scope, splits);
    requireFewArguments(texts.length * endings.length);
    for (const start of texts) {
      for (const ending of endings) scope.work.spend(stepsOf(start, ending));
    }
    texts = texts.flatMap((start) => endings.map((ending) => concatenated(start, ending)));
  }
  return texts;
}

/** Returns the cost of `concatenated`. */
export function stepsOf(start: Text, ending: Text): number {
  const added = guessesOf(ending).reduce((sum, { length }) => sum + 1 + length, 0);
  return areCombined(start, ending) ? guessesOf(start).length * added : added;
}

/** Whether the guesses of two texts are few enough to combine. */
function areCombined(start: Text, ending: Text): boolean {
  if (isUntracked(start) || isUntracked(ending)) return false;
  // A text that is longer than a path is nearly always data, and its guesses would be costly.
  if (start.value.length + ending.value.length > PATH_LENGTH_MAX) return false;
  return guessesOf(start).length * guessesOf(ending).length <= PRODUCT_MAX;
}

export function concatenated(start: Text, ending: Text): Text {
  const value = start.value + ending.value;
  if (value.length > TEXT_LENGTH_MAX) {
    throw new UnusableCall('a string is larger than 1 MiB: use a file');
  }
  if (!start.computed && !ending.computed) return known(value);
  if (!areCombined(start, ending)) return unknown(value, [TOO_MANY]);
  const guesses = guessesOf(start).flatMap((one) => guessesOf(ending).map((other) => one + other));
  return unknown(value, guesses);
}

function alternatives(part: WordPart, scope: Scope, splits: boolean): Text[] {
  switch (part.type) {
    case 'Literal':
    case 'Glob':
    case 'SingleQuoted':
    case 'AnsiCQuoted':
      return [known(part.value)];
    case 'DoubleQuoted':
    case 'LocaleString':
      return joined(part.parts, scope);
    case 'CommandExpansion':
      return [unknown(`$(${ELIDED})`, outputsOf(part.text, scope))];
    case 'ProcessSubstitution':
      return [unknown(`${part.operator}(${ELIDED})`)];
    case 'BraceExpansion':
      if (!SIMPLE_BRACES.test(part.text)) return [unknown(part.text, [part.text])];
      return part.text.slice(1, -1).split(',').map(known);
    case 'SimpleExpansion':
      return [variable(part.text.slice(1), part.text, scope, splits)];
    case 'ParameterExpansion':
      return [parameter(part, scope, splits)];
    default:
      return [unknown(part.text, [part.text])];
  }
}

/** Guesses for the substitutions that usually name a directory. */
function outputsOf(source: string, { workspace }: Scope): string[] | undefined {
  if (MKTEMP.test(source)) return ['/tmp/$(mktemp)'];
  if (/^(?:\$\(|`)pwd[)`]$/.test(source)) return ['.'];
  if (source !== '$(git rev-parse --show-toplevel)') return undefined;
  return [workspace.projects?.at(-1) ?? workspace.directory];
}

/** Returns a variable's value. `source` is how the command writes the variable. */
function variable(name: string, source: string, scope: Scope, splits: boolean): Text {
  const { home, temporary, settingsVariables } = scope.workspace;
  const own = scope.variables.get(name);
  if (own?.computed) return unknown(source, own.guesses);
  if (own !== undefined) return splits ? known(own.value.replace(/^$|\s+/g, SPLIT)) : own;
  if (name === 'HOME') return known(home);
  const moved = settingsVariables?.get(name) ?? windowsFolder(name, scope.workspace);
  if (moved !== undefined) return known(moved);
  const ofJob = jobPath(name, scope.workspace);
  if (ofJob !== undefined) return unknown(source, [ofJob]);
  if (name === 'PWD') return known('.');
  if (name === 'TMPDIR' && temporary) return unknown(source, [temporary]);
  return unknown(source, ['$', 'RANDOM', 'USER'].includes(name) ? [source] : undefined);
}

function parameter(part: ParameterExpansionPart, scope: Scope, splits: boolean): Text {
  const { parameter: name, text: source, operation } = part;
  if (part.prefix !== undefined || part.index !== undefined) return unknown(source);
  if (operation === undefined) return variable(name, source, scope, splits);
  if (operation.type !== 'Default' || operation.operator.includes('+')) return unknown(source);
  const own = variable(name, source, scope, false);
  // `${NAME:?}` fails instead of being empty, and `${NAME:-default}` has another value then.
  const fallbacks = operation.operator.includes('?') ? [] : textsOf(operation.operand, scope);
  const values = name === 'TMPDIR' && own.guesses?.includes('') ? [''] : guessesOf(own);
  return unknown(
    source,
    values.flatMap((value) => (value === '' ? fallbacks.flatMap(guessesOf) : value)),
  );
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
