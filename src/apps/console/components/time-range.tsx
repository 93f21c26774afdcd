/** A filter for a time range. In the URL, `range` is in hours, or `custom` with `from` and `to`. */

import type { VNode } from 'preact';
import { useMemo } from 'preact/hooks';
import { useLocation } from 'preact-iso/router';
import { HOUR_MS } from '#runtime/time/units.js';
import { nowMs } from '../clock.js';
import { type Choices, SelectFilter, TextFilter } from './filters.js';

const RANGES: Choices = [
  ['', 'Any time'],
  ['1h', 'Last hour'],
  ['24h', 'Last 24 hours'],
  ['168h', 'Last 7 days'],
  ['custom', 'Custom'],
];

function instant(time: string | number | undefined): string | undefined {
  const date = new Date(time ?? Number.NaN);
  // While a year is being typed, it is 0002 or has six digits.
  const year = date.getUTCFullYear();
  return year >= 1970 && year <= 9999 ? date.toISOString() : undefined;
}

/**
 * Returns the selected range as ISO times. A relative range keeps its start while it is selected,
 * so that polls repeat the same request.
 */
export function useTimeRange(): { since: string | undefined; until: string | undefined } {
  const { range = '', from, to } = useLocation().query;
  const start = useMemo(() => nowMs() - Number.parseInt(range, 10) * HOUR_MS, [range]);
  if (range === 'custom') return { since: instant(from), until: instant(to) };
  return { since: instant(start), until: undefined };
}

export function TimeRange(): VNode {
  const isCustom = useLocation().query.range === 'custom';
  return (
    <>
      <SelectFilter name="range" label="Time" choices={RANGES} />
      {isCustom && <TextFilter name="from" label="From" type="datetime-local" />}
      {isCustom && <TextFilter name="to" label="To" type="datetime-local" />}
    </>
  );
}
