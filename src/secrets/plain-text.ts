/**
 * Removes what tools put within names, separators and values: the colors of `grep` and `jq`, and
 * the Unicode escapes with which Go and .NET write characters such as `&` in JSON.
 */
import { endOfMatch } from './context.js';
import type { Span } from './credential.js';
import { characterOf } from './encodings.js';

const CONTROL = '\u001b';
const COLOR = String.raw`(?:${CONTROL}|\\{1,4}u001b)\[[\d;]{0,32}[mK]`;
/** An escaped backslash stays, because it would start another escape. */
const ESCAPE = String.raw`\\{1,4}u00(?!5[cC])([2-7][\da-fA-F])`;
const MARKUP = new RegExp(`${COLOR}|${ESCAPE}`, 'g');
const ONE_ESCAPE = new RegExp(ESCAPE, 'y');

export interface PlainText {
  readonly text: string;
  /** Returns where a part of `text` is in the original text. */
  spanOf(part: Span): Span;
}

/** From the index `at` of the plain text on, the original text is `offset` characters ahead. */
interface Shift {
  readonly at: number;
  readonly offset: number;
}

/** Returns undefined if the text is already plain. */
export function plainTextOf(original: string): PlainText | undefined {
  if (!original.includes(CONTROL) && !original.includes('\\u00')) return undefined;
  const shifts: Shift[] = [];
  let offset = 0;
  const text = original.replace(MARKUP, (markup, code: string | undefined, index: number) => {
    const plain = code === undefined ? '' : characterOf(code);
    offset += markup.length - plain.length;
    shifts.push({ at: index + markup.length - offset, offset });
    return plain;
  });
  if (shifts.length === 0) return undefined;
  const spanOf = ({ start, end }: Span): Span => {
    const last = originalIndex(shifts, end - 1);
    const after = endOfMatch(original, last, ONE_ESCAPE) ?? last + 1;
    return { start: originalIndex(shifts, start), end: after };
  };
  return { text, spanOf };
}

function originalIndex(shifts: readonly Shift[], index: number): number {
  let low = 0;
  let high = shifts.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((shifts[middle]?.at ?? 0) <= index) low = middle + 1;
    else high = middle;
  }
  return index + (shifts[low - 1]?.offset ?? 0);
}
