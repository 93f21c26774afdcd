/** Shortens long listings to one screen on a terminal. A pipe always gets every item. */

import { type Column, tableText } from './console.js';
import { listingHeight } from './terminal-width.js';

/**
 * The text of as many of `count` items as fit the terminal, and of at least one. `textOf` renders
 * the first `shown` items, with a note if that leaves some out. A pipe gets all items.
 */
export function screenful(count: number, textOf: (shown: number) => string): string {
  const height = listingHeight();
  const whole = textOf(count);
  const fits = (text: string): boolean => text.split('\n').length - 1 <= (height ?? Infinity);
  if (height === undefined || count <= 1 || fits(whole)) return whole;
  let shown = Math.max(1, Math.min(count - 1, height));
  while (shown > 1 && !fits(textOf(shown))) shown -= 1;
  return textOf(shown);
}

/** Puts the newest rows first, if the terminal may show only the first ones. */
export function newestOnTop<Row>(
  rows: readonly Row[],
  timeOf: (row: Row) => number,
): readonly Row[] {
  if (listingHeight() === undefined) return rows;
  return rows.toSorted((one, other) => timeOf(one) - timeOf(other)).reverse();
}

/** A table of a listing that has no `--limit`. A terminal gets one screenful, and then `footer`. */
export function screenfulTable<Row>(
  columns: readonly Column<Row>[],
  rows: readonly Row[],
  footer = '',
): string {
  return screenful(rows.length, (shown) => {
    const note = shown < rows.length ? cutNote(shown, rows.length) : '';
    return tableText(columns, rows.slice(0, shown)) + note + footer;
  });
}

export function cutNote(shown: number, count: number): string {
  return `Showing ${shown} of ${count}. For all, add \`| less\` to the command.\n`;
}
