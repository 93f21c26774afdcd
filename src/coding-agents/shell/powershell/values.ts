/**
 * The values of PowerShell expressions, as far as they are known before the command runs. A value
 * is a known text, or it is `computed` at run time. A computed value may still have `guesses` of
 * its form, or be one of a few `options`, as after `if ($x) { $a = 'b' }`.
 */
import type { Content } from '../../hooks/file-changes.js';
import type { Text } from '../../hooks/files.js';
import { TOO_MANY } from '../../hooks/too-many.js';
import { GUESSES_MAX, guessesOf, known, unknown } from '../variables.js';
import { concatenated, ELIDED } from '../words.js';
import type { Span } from './syntax.js';

/** A here-string. Its content stays on the device, unless a shell runs it. */
export interface Document extends Span {
  readonly content: Text;
  isRun: boolean;
}

export interface Value extends Text {
  /** The alternatives of which the value is one, as for the variable of a loop. */
  readonly options?: readonly Value[];
  readonly document?: Document;
  /** The entries of a hash table, by lowercase key. */
  readonly fields?: ReadonlyMap<string, readonly Value[]>;
  /** The command that has output the value. */
  readonly origin?: string;
  /** The files that the value was read from. */
  readonly sources?: readonly Text[];
  /** What is known to be in the value, if that comes from files. */
  readonly content?: Content;
  /** The name of the processes that the value stands for. `{}` is a narrower selection. */
  readonly process?: string;
  /** The value is the whole content of a directory, at any depth. */
  readonly isTree?: boolean;
  /** The value is in an array, even if it is the only item. */
  readonly isItem?: boolean;
}

/** The result of something that Halos does not evaluate. */
export function opaque(): Value {
  return unknown(`$(${ELIDED})`);
}

/** Like `opaque`, but it is never empty, so a path that ends with it is not its parent. */
export function generated(): Value {
  return unknown(`$(${ELIDED})`, [`$(${ELIDED})`]);
}

/** A value with more alternatives than `GUESSES_MAX`, which bounds the cost of `"$a$a$a"`. */
function untracked(): Value {
  return unknown(TOO_MANY, [TOO_MANY]);
}

/** One of `values`. `source` is how a command refers to it. */
export function either(values: readonly Value[], source = `$(${ELIDED})`): Value {
  const options = [...new Set(flat(values))];
  const [first] = options;
  if (first === undefined) return unknown(source);
  if (options.length > GUESSES_MAX) return untracked();
  if (options.length === 1) return single(first);
  return { ...unknown(source, options.flatMap(guessesOf)), options };
}

export function asItems(values: readonly Value[]): Value[] {
  return values.map((value) => ({ ...value, isItem: true }));
}

function single(value: Value): Value {
  return value.isItem ? { ...value, isItem: false } : value;
}

/** Replaces each value that has alternatives with those alternatives. */
export function flat(values: readonly Value[]): Value[] {
  return values.flatMap((value) => value.options ?? value);
}

export function concat(parts: readonly Value[]): Value {
  if (parts.length === 1 && parts[0] !== undefined) return single(parts[0]);
  let whole: Text = known('');
  let options: Text[] = [whole];
  let isTracked = true;
  for (const part of parts) {
    const endings = flat([part]);
    whole = concatenated(whole, part);
    isTracked &&= options.length * endings.length <= GUESSES_MAX && endings[0]?.value !== TOO_MANY;
    if (isTracked) options = options.flatMap((one) => endings.map((end) => concatenated(one, end)));
  }
  if (!isTracked) return { ...whole, options: [untracked()] };
  return options.length > 1 ? { ...whole, options } : whole;
}

export function joinedBy(separator: string, values: readonly Value[]): Value {
  return concat(values.flatMap((value, at) => (at === 0 ? [value] : [known(separator), value])));
}

/** Applies `change` to the text and to each form that it can take. */
export function mapped(text: Value, change: (value: string) => string): Value {
  const { value, guesses, options } = text;
  return {
    ...text,
    value: change(value),
    guesses: guesses?.map((guess) => guess && change(guess)),
    ...(options && { options: options.map((option) => mapped(option, change)) }),
  };
}

/** The text to run as a script. Its here-string then stays visible to an approver. */
export function asScript(value: Value): Value {
  if (value.document === undefined) return value;
  value.document.isRun = true;
  return value.document.content;
}

/** Marks an item as only some of the files or processes that a pipeline passes on. */
export function narrowed(item: Value): Value {
  if (item.process !== undefined) return { ...item, process: '{}' };
  return {
    ...mapped(item, (path) => path.replace(/(?<=^|\/)\*$/, '{}')),
    isTree: false,
    content: [],
  };
}
