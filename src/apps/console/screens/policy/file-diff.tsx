/**
 * The collapsible diff in an edit's preview. It highlights changed words instead of lines, so a
 * name that only moved to a line of its own is not marked.
 */

import type { VNode } from 'preact';
import type { EditPreview } from '../../api/types.js';

const TONES: Readonly<Record<string, string>> = { '+': 'ok', '-': 'danger' };
/** A key or a value. Splitting by it leaves the words at odd positions. */
const WORD = /([^\s,:[\]{}"'-][^\s,:[\]{}"']*)/;

interface Line {
  readonly sign: string;
  readonly parts: readonly { readonly text: string; readonly isMarked: boolean }[];
}

function countsOf(lines: readonly string[], sign: string): Map<string, number> {
  const counts = new Map<string, number>();
  const parts = lines.filter((line) => line.startsWith(sign)).map((line) => line.slice(1));
  for (const word of parts.flatMap((line) => line.split(WORD).filter((_, at) => at % 2 === 1))) {
    counts.set(word, (counts.get(word) ?? 0) + 1);
  }
  return counts;
}

/** Marks each word of an added line that the removed lines lack, and the reverse. */
function markedLines(lines: readonly string[]): Line[] {
  const opposite = new Map([
    ['+', countsOf(lines, '-')],
    ['-', countsOf(lines, '+')],
  ]);
  return lines.map((line) => {
    const sign = line.charAt(0);
    const counts = opposite.get(sign);
    const parts = line
      .slice(1)
      .split(WORD)
      .map((text, at) => {
        if (counts === undefined || at % 2 === 0) return { text, isMarked: false };
        const left = counts.get(text) ?? 0;
        counts.set(text, left - 1);
        return { text, isMarked: left <= 0 };
      });
    return { sign, parts };
  });
}

export function FileDiff({ file, diff }: EditPreview): VNode {
  // The summary replaces the first three lines: two names and a position.
  const lines = markedLines(diff.trimEnd().split('\n').slice(3));
  return (
    <details>
      <summary>Show the change to {file}</summary>
      <figure class="code file-diff" aria-label={`Changes to ${file}`}>
        <pre>
          {lines.map(({ sign, parts }, at) => (
            <span key={at} class={parts.some(({ isMarked }) => isMarked) ? TONES[sign] : 'muted'}>
              {sign}
              {parts.map(({ text, isMarked }, part) =>
                isMarked ? <mark key={part}>{text}</mark> : text,
              )}
            </span>
          ))}
        </pre>
      </figure>
    </details>
  );
}
