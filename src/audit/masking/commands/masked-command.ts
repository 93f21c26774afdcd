/**
 * Masks a command, and the fields that are derived from it, alike. A derived field has lost the
 * quotes and neighbors that identify a secret, so it is masked by the values found in the command.
 */

import type { Masking } from '../masking.js';
import type { Range } from '../patterns.js';
import { REMOVED } from '../profile.js';
import { type Secret, secretsInScript, secretsInText } from './find-secrets.js';
import { isOpaque, isRandom } from './secret-values.js';

export type TextMasking = Pick<Masking, 'matchesIn' | 'maskOf'>;

/**
 * Beyond this many secrets, a text gets short masks, and its derived fields are masked whole. This
 * bounds the search for values, and keeps the audit event within its size.
 */
const SECRETS_MAX = 128;
const ESCAPED_QUOTE = "'\\''";

/** A text and the secrets in it. */
export class MaskedText {
  readonly masked: string;
  /** By character: the secret that it belongs to. */
  private readonly owners: (Secret | undefined)[];

  constructor(
    readonly original: string,
    readonly secrets: readonly Secret[],
    private readonly masking: TextMasking,
  ) {
    this.owners = secrets.length === 0 ? [] : new Array(original.length).fill(undefined);
    // Where secrets overlap, the longest is written last.
    for (const secret of secrets.toSorted((one, other) => one.value.length - other.value.length)) {
      for (const [start, end] of secret.ranges) this.owners.fill(secret, start, end);
    }
    this.masked = this.slice([0, original.length]);
  }

  get hasTooMany(): boolean {
    return this.secrets.length > SECRETS_MAX;
  }

  /** A part of the text, masked as it is there. Undefined if the text has no such part. */
  part(text: string): string | undefined {
    if (this.shows(text)) return text;
    const [start = this.original.indexOf(text)] = wordIndexes(this.original, text);
    return start < 0 ? undefined : this.slice([start, start + text.length]);
  }

  /** The end of the text, masked as it is there. Undefined if the text does not end with it. */
  ending(text: string): string | undefined {
    const { length } = this.original;
    return this.original.endsWith(text) ? this.slice([length - text.length, length]) : undefined;
  }

  /** Whether the text has this word somewhere outside its secrets. */
  shows(word: string): boolean {
    for (const at of wordIndexes(this.original, word)) {
      if (!this.owners.slice(at, at + word.length).some(Boolean)) return true;
    }
    return false;
  }

  slice([start, end]: Range): string {
    if (this.secrets.length === 0) return this.original.slice(start, end);
    let text = '';
    let last: Secret | undefined;
    for (let at = start; at < end; at += 1) {
      const owner = this.owners[at];
      if (owner === undefined) text += this.original.charAt(at);
      else if (owner !== last) text += this.hasTooMany ? REMOVED : this.masking.maskOf(owner.value);
      last = owner ?? last;
    }
    return text;
  }
}

export function maskedText(text: string, masking: TextMasking): MaskedText {
  return new MaskedText(text, secretsInText(text, masking.matchesIn), masking);
}

/** Masks a command that is given as a list of its words. */
export function maskedWords(words: readonly string[], masking: TextMasking): string[] {
  const quoted = words.map((word) => `'${word.replaceAll("'", ESCAPED_QUOTE)}'`);
  const { source } = new MaskedCommand(quoted.join(' '), masking);
  let start = 0;
  return quoted.map(({ length }) => {
    const masked = source.slice([start + 1, start + length - 1]);
    start += length + 1;
    return masked.replaceAll(ESCAPED_QUOTE, "'");
  });
}

export class MaskedCommand {
  readonly source: MaskedText;
  /** The secrets that the masked source does not also show as ordinary text. */
  private readonly hidden: readonly string[];

  constructor(
    source: string,
    private readonly masking: TextMasking,
  ) {
    const found = secretsInScript(source, masking.matchesIn);
    const values = [...new Set(found.map(({ value }) => value))].slice(0, SECRETS_MAX);
    // Other repeats stay, or `TOKEN=prod kubectl delete namespace prod` would hide its target.
    const repeats = occurrences(source, values.filter(isOpaque));
    const starts = new Set(found.map(({ value, ranges }) => `${ranges[0]?.[0]} ${value}`));
    const others = repeats.filter(({ value, ranges }) => !starts.has(`${ranges[0]?.[0]} ${value}`));
    this.source = new MaskedText(source, [...found, ...others], masking);
    this.hidden = values.filter((value) => !this.source.shows(value));
  }

  /** One of its simple commands, with the words unquoted and joined by spaces. */
  simpleCommand(text: string): MaskedText {
    if (this.source.hasTooMany) return this.whole(text, text.indexOf(' ') + 1);
    // Without its quotes, the text can seem to have secrets that the source shows it has not.
    const isPart = this.source.secrets.length === 0 && this.source.original !== '';
    const own = isPart ? [] : secretsInScript(text, this.masking.matchesIn);
    const secrets = [...own, ...occurrences(text, this.hidden)];
    return new MaskedText(text, secrets, this.masking);
  }

  /** A path that an argument was resolved to. `directory` is the working directory. */
  path(text: string, directory: string): MaskedText {
    const start = text.startsWith(`${directory}/`) ? directory.length + 1 : 0;
    if (this.source.hasTooMany) return this.whole(text, start);
    const normalized = this.hidden.map(asResolved);
    const values = [...new Set([...this.hidden, ...normalized])].filter(Boolean);
    const own = secretsInText(text, this.masking.matchesIn);
    return new MaskedText(text, [...own, ...occurrences(text, values, start)], this.masking);
  }

  private whole(text: string, start: number): MaskedText {
    const secret = { value: text.slice(start), ranges: [[start, text.length] as const] };
    return new MaskedText(text, [secret], this.masking);
  }
}

/** What is left of a value when the hook resolves it as a path. */
function asResolved(value: string): string {
  const names: string[] = [];
  for (const name of value.split('/')) {
    if (name === '..') names.pop();
    else if (name !== '' && name !== '.') names.push(name);
  }
  return names.join('/');
}

function occurrences(text: string, values: readonly string[], from = 0): Secret[] {
  const found: Secret[] = [];
  for (const value of values) {
    // A plain word such as `pass` is also a part of others.
    const isPlain = /^\w+$/.test(value) && !isRandom(value);
    for (const at of isPlain ? wordIndexes(text, value) : indexes(text, value)) {
      if (at >= from) found.push({ value, ranges: [[at, at + value.length]] });
    }
  }
  return found;
}

function* indexes(text: string, part: string): Generator<number> {
  if (part === '') return;
  for (let at = text.indexOf(part); at >= 0; at = text.indexOf(part, at + part.length)) yield at;
}

function* wordIndexes(text: string, word: string): Generator<number> {
  for (const at of indexes(text, word)) {
    if (!/[\w-]/.test(text.charAt(at - 1) + text.charAt(at + word.length))) yield at;
  }
}
