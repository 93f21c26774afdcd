/** Finds where a value ends, in whatever language it is written. */
import { endOfMatch, matchAt, textBefore } from './context.js';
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
/**
 * A value can contain further names, as a connection string does, whose values are read again. This
 * bounds the rereading, far above what real files need.
 */
const READS_PER_CHARACTER_MAX = 4;

const OPENING = new RegExp(`(${QUOTE})?(?:${SCHEME})?`, 'iy');
const ONE_QUOTE = new RegExp(QUOTE, 'y');
const CHARACTER = [
  // Any printable character but a space, a quote or a backslash.
  String.raw`[!#-&(-[\]-_a-~]`,
  // An escape, unless it is one of a quote or a control character.
  String.raw`\\{1,8}[^\s\\nrtu"'\x60]`,
  // A letter beyond ASCII, as two bytes of UTF-8 or as itself. Wider characters are punctuation.
  String.raw`[\xc2-\xdf][\x80-\xbf]|[\xc0-\xff](?![\x80-\xbf])`,
].join('|');
const UNTIL_QUOTE = new RegExp(`(?:${CHARACTER}){0,${LENGTH_MAX}}`, 'y');

/** What can follow a value without a space. */
const NEXT_PART = [
  // A command, or the end of an element.
  String.raw`&&|</|\]\]>`,
  // A further parameter.
  String.raw`[&;,](?:amp;)?(?:[a-z]\w{0,32}|[a-z.]{2,32}\.\w{1,32})=(?![\s"'])`,
  String.raw`[&;,][A-Z][A-Za-z_]{2,32}=(?![\s"'])`,
  // A key of a connection string that has a space, as `User ID` has.
  ';[A-Z][A-Za-z]{1,16} [A-Za-z ]{2,32}=',
].join('|');

/** A quote ends a value that has no opening quote, unless the word continues after the quote. */
function bareValueUntil(end: string): RegExp {
  return new RegExp(`(?:(?!${end})(?:${CHARACTER}|${QUOTE}(?=\\w))){0,${LENGTH_MAX}}`, 'y');
}

const BARE_VALUE = bareValueUntil(NEXT_PART);
const QUERY_VALUE = bareValueUntil(`${NEXT_PART}|&\\w{1,32}=|\\)`);
/** Stands for the character before a variable that has its own line, and so is in no list. */
export const OWN_LINE = 'line';
/** By the character before a name, the value of that name in a list. */
const LISTED_VALUES = new Map([
  [OWN_LINE, bareValueUntil(String.raw`</|[;,][A-Z][A-Z_]{2,32}=|&&(?:\.?/|[a-z]{2,12}(?!\S))`)],
  ['?', QUERY_VALUE],
  ['&', QUERY_VALUE],
  [';', bareValueUntil(`${NEXT_PART}|;`)],
  [',', bareValueUntil(`${NEXT_PART}|,`)],
]);

const OPENERS = new Map([
  [')', '('],
  [']', '['],
  ['}', '{'],
]);
/** How far before a value a bracket can open that the value's last character closes. */
const OPENER_DISTANCE_MAX = 200;

/** Reads the values of one text, from its start to its end. */
export class ValueReader {
  private readLength = 0;

  constructor(readonly text: string) {}

  /**
   * Reads the value that starts at `at`, possibly with a quote or a scheme such as `Bearer`.
   * `delimiter` is the character before the value's name.
   */
  read(at: number, delimiter = ''): WrittenValue | undefined {
    // The allowance grows faster than a reading uses it, so only values within others are skipped.
    if (this.readLength > READS_PER_CHARACTER_MAX * (at + LENGTH_MAX)) return undefined;
    const [opening = '', quote] = matchAt(this.text, at, OPENING) ?? [];
    const start = at + opening.length;
    const end = quote === undefined ? this.bareEnd(start, delimiter) : this.quotedEnd(start, quote);
    if (end === undefined || end - start >= LENGTH_MAX) return undefined;
    const value = unescaped(this.text.slice(start, end));
    return { start, end, value, isQuoted: quote !== undefined };
  }

  /** Another quote, or one with more backslashes than the opening quote, is part of the value. */
  private quotedEnd(start: number, quote: string): number | undefined {
    let at = start;
    while (at - start < LENGTH_MAX) {
      const end = this.skip(at, UNTIL_QUOTE);
      if (this.text.startsWith(quote, end)) return end;
      at = this.skip(end, ONE_QUOTE);
      if (at === end) break;
    }
    return undefined;
  }

  private bareEnd(start: number, delimiter: string): number | undefined {
    let end = this.skip(start, LISTED_VALUES.get(delimiter) ?? BARE_VALUE);
    if (end - start >= LENGTH_MAX) return undefined;
    while (end > start && this.isPunctuation(end - 1, start)) end -= 1;
    return end;
  }

  /** Whether the character at `at` belongs to the sentence or the list around a value. */
  private isPunctuation(at: number, valueStart: number): boolean {
    const character = this.text.charAt(at);
    if (character === '.') return this.text[at - 1] !== '.';
    const opener = OPENERS.get(character);
    if (opener === undefined) return character === ',' || character === ';';
    const before = textBefore(this.text, valueStart, OPENER_DISTANCE_MAX);
    const openerAt = before.lastIndexOf(opener);
    return openerAt > before.lastIndexOf(character) && openerAt > before.lastIndexOf('\n');
  }

  private skip(at: number, pattern: RegExp): number {
    const end = endOfMatch(this.text, at, pattern) ?? at;
    this.readLength += end - at;
    return end;
  }
}
