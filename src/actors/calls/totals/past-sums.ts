/**
 * Caches the sums of past periods. The Spend screen needs the same ones for its table
 * and its chart, and again at each poll, and a year of 1,000 engineers takes seconds to sum.
 */
import type { Clock } from '#runtime/time/clock.js';
import type { DailyTotal } from '../records/call-store.js';
import { addDays } from './days.js';

/**
 * The latest days are not cached. Gateways retry records for a week; earlier days rarely change.
 */
const OPEN_DAYS = 8;
/**
 * How long a sum is cached. It bounds how late a restore is seen, or an older record that another
 * replica accepts.
 */
const KEPT_MS = 300_000;
/**
 * The cache is cleared beyond this many rows: about 30 MB, or six screens of a year of 1,000
 * engineers.
 */
const ROWS_MAX = 100_000;
/** A query's text counts as one row per this many characters. */
const CHARACTERS_PER_ROW = 100;

interface Sums<Row> {
  readonly rows: Row[];
  readonly untilMs: number;
}

export function firstOpenDay(today: string): string {
  return addDays(today, -OPEN_DAYS);
}

/** The cache. Its user must not let a read overlap a write to the past days that it sums. */
export class PastSums<Row> {
  private readonly cached = new Map<string, Sums<Row>>();
  private rows = 0;

  constructor(private readonly clock: Pick<Clock, 'monotonicMs'>) {}

  /** Returns the cached rows, or those of `read`. The caller must not change them. */
  async of(
    query: { readonly to: string },
    today: string,
    read: () => Promise<Row[]>,
  ): Promise<Row[]> {
    if (query.to >= firstOpenDay(today)) return read();
    const key = JSON.stringify(query);
    const nowMs = this.clock.monotonicMs();
    const known = this.cached.get(key);
    if (known !== undefined && nowMs < known.untilMs) return known.rows;
    const rows = await read();
    if (this.rows > ROWS_MAX) this.clear();
    this.rows += rows.length + key.length / CHARACTERS_PER_ROW;
    this.cached.set(key, { rows, untilMs: nowMs + KEPT_MS });
    return rows;
  }

  forgetIfChanged(added: readonly Pick<DailyTotal, 'day'>[], today: string): void {
    const firstOpen = firstOpenDay(today);
    if (added.some(({ day }) => day < firstOpen)) this.clear();
  }

  private clear(): void {
    this.cached.clear();
    this.rows = 0;
  }
}
