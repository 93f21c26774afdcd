/** Finds where a value ends, in whatever language it is written. */
import { matchAt, textBefore } from './context.js';
import type { Span } from './credential.js';
import { unescaped } from './encodings.js';
import { QUOTE, SCHEME } from './shapes.js';

export interface WrittenValue extends Span {
  /** The text between `start` and `end`, without its escapes. */
  readonly value: string;
  readonly isQuoted: boolean;
}

/** A JSON web token with many claims fits. */
const LENGTH_MAX = 4_096;
const OPENING = new RegExp(`(${QUOTE})?(?:${SCHEME})?`, 'iy');
/** An escape, unless it is one of a space or a control character. */
const ESCAPE = String.raw`\\{1,8}(?:u00[2-7][\da-fA-F]|[^\s\\nrtu"'\x60])`;
/** A letter beyond ASCII, as a character or as two bytes of UTF-8. Wider ones are punctuation. */
const LETTER = String.raw`[\xc2-\xdf][\x80-\xbf]|[\xc0-\xff](?![\x80-\xbf])`;
/** A quote ends a word, unless the word continues after it. */
const WORD = new RegExp(
  String.raw`(?:[!#-&(-[\]-_a-~]|${ESCAPE}|${LETTER}|\\{0,7}["'\x60](?=\w)){1,${LENGTH_MAX}}`,
  'y',
);
const QUOTES = new RegExp(QUOTE, 'g');
/** What follows a value within one word: a command, a closing tag or a further parameter. */
const NEXT_PART = /&&|<\/|\]\]>|[&;,](?:amp;)?(?:[a-z]+[\w.]*|[A-Z][A-Za-z_]{2,})=(?!$)/;
/** The next key of a connection string can have a space, as `User ID` has. */
const NEXT_KEY = /;(?:[A-Z][a-z]+|[A-Z]+)$/;
const CLOSERS: Readonly<Record<string, string>> = { ')': '(', ']': '[', '}': '{' };
/** How far before a value a bracket can open that the value's last character closes. */
const OPENER_DISTANCE_MAX = 200;

/**
 * Reads the value that starts at `at`, possibly with a quote or a scheme such as `Bearer`.
 * `delimiter` is the character before the value's name.
 */
export function valueAt(text: string, at: number, delimiter = ''): WrittenValue | undefined {
  const [opening = '', quote] = matchAt(text, at, OPENING) ?? [];
  const start = at + opening.length;
  const [word] = matchAt(text, start, WORD) ?? [];
  if (word === undefined || word.length >= LENGTH_MAX) return undefined;
  const length =
    quote === undefined
      ? bareLength(word, delimiter, textBefore(text, start, OPENER_DISTANCE_MAX))
      : quotedLength(text.slice(start, start + word.length + 2 * quote.length + 2), quote);
  if (length === undefined || length > word.length) return undefined;
  const value = unescaped(word.slice(0, length));
  return { start, end: start + length, value, isQuoted: quote !== undefined };
}

/** A quote with more backslashes than the opening one is part of the value. */
function quotedLength(written: string, quote: string): number | undefined {
  QUOTES.lastIndex = 0;
  for (let match = QUOTES.exec(written); match !== null; match = QUOTES.exec(written)) {
    if (match[0] === quote) return match.index;
  }
  return undefined;
}

function bareLength(word: string, delimiter: string, before: string): number {
  let value = word;
  for (const end of [NEXT_PART, NEXT_KEY, ...(LIST_ENDS[delimiter] ?? [])]) {
    const index = value.search(end);
    if (index >= 0) value = value.slice(0, index);
  }
  const line = before.slice(before.lastIndexOf('\n') + 1);
  let length = value.length;
  while (isPunctuation(value, length - 1, line)) length -= 1;
  return length;
}

/** Where a name follows one of these characters, the same character ends the value. */
const LIST_ENDS: Readonly<Record<string, readonly RegExp[]>> = {
  '?': [/[&)]/],
  '&': [/[&)]/],
  ';': [/;/],
  ',': [/,/],
};

/** Whether the last character of a word belongs to the sentence or the list around the value. */
function isPunctuation(word: string, at: number, line: string): boolean {
  const character = word.charAt(at);
  const opener = CLOSERS[character];
  if (opener !== undefined) return line.lastIndexOf(opener) > line.lastIndexOf(character);
  if (character === '.') return word[at - 1] !== '.';
  return character === ',' || character === ';';
}
