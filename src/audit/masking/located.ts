/** Combines the secrets that a profile locates with the matches of its patterns. */
import type { Span } from '#secrets/credential.js';
import type { Range } from './patterns.js';

/** Returns the spans in order, with overlapping ones joined. */
export function rangesOf(spans: readonly Span[]): Range[] {
  const ranges: [number, number][] = [];
  for (const { start, end } of spans.toSorted((one, other) => one.start - other.start)) {
    const last = ranges.at(-1);
    if (last !== undefined && start < last[1]) last[1] = Math.max(last[1], end);
    else ranges.push([start, end]);
  }
  return ranges;
}

/**
 * Returns those of the ordered `ranges` that the patterns would not mask whole. That includes a
 * range in which a match starts or ends, since the mask of one part can keep a later pattern from
 * matching the rest.
 */
export function uncovered(ranges: readonly Range[], matches: readonly Range[]): readonly Range[] {
  if (ranges.length === 0 || matches.length === 0) return ranges;
  const edges = matches
    .flatMap(([start, end]) => [
      { at: start, change: 1 },
      { at: end, change: -1 },
    ])
    .sort((one, other) => other.at - one.at);
  let openCount = 0;
  return ranges.filter(([start, end]) => {
    while ((edges.at(-1)?.at ?? Infinity) <= start) openCount += edges.pop()?.change ?? 0;
    return openCount === 0 || (edges.at(-1)?.at ?? 0) < end;
  });
}
