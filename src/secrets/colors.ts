/** Removes a terminal's colors, which tools such as `grep` and `jq` put between name and value. */
import { allMatches } from '#runtime/text/all-matches.js';
import type { Span } from './credential.js';

const ESCAPE = '\u001b';
const ESCAPE_IN_JSON = '\\u001b';
const COLORS = new RegExp(`(?:${ESCAPE}|\\\\{1,4}u001b)\\[[\\d;]{0,32}[mK]`, 'g');

export interface UncoloredText {
  readonly text: string;
  /** Returns where a part of `text` is in the original text. */
  spanOf(part: Span): Span;
}

/** Returns undefined if the text has no colors. */
export function withoutColors(original: string): UncoloredText | undefined {
  if (!original.includes(ESCAPE) && !original.includes(ESCAPE_IN_JSON)) return undefined;
  let removed = 0;
  const cuts = allMatches(original, COLORS).map(({ index, 0: color }) => {
    const at = index - removed;
    removed += color.length;
    return { at, removed };
  });
  if (cuts.length === 0) return undefined;
  const originalIndex = (index: number): number => {
    let low = 0;
    let high = cuts.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((cuts[middle]?.at ?? 0) <= index) low = middle + 1;
      else high = middle;
    }
    return index + (cuts[low - 1]?.removed ?? 0);
  };
  return {
    text: original.replace(COLORS, ''),
    spanOf: ({ start, end }) => ({ start: originalIndex(start), end: originalIndex(end - 1) + 1 }),
  };
}
