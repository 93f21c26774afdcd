/**
 * Caches the sums of past periods. The Spend screen needs the same ones for its table
 * and its chart, and again at each poll, and a year of 1,000 engineers takes seconds to sum.
 */
import { BoundedCache } from '#runtime/collections/bounded-cache.js';
import type { Clock } from '#runtime/time/clock.js';
import type { CallStore, DailyTotal, SpendQuery, SpendRow } from './call-store.js';
import { addDays } from './days.js';

/** Gateways retry records for a week, so earlier days almost never change. */
const OPEN_DAYS = 8;
/** Bounds how late a restore is seen, or an older record that another replica accepts. */
const KEPT_MS = 300_000;
/** The tables and charts of two screens of a year. With `ROWS_MAX`, at most about 50 MB. */
const QUERIES_MAX = 64;
const ROWS_MAX = 2_500;

interface Sums {
  readonly rows: SpendRow[];
  readonly untilMs: number;
}

/** Calls must not overlap each other, or a write of totals. */
export class PastSums {
  private readonly cached = new BoundedCache<string, Sums>(QUERIES_MAX);

  constructor(
    private readonly store: Pick<CallStore, 'spend'>,
    private readonly clock: Pick<Clock, 'monotonicMs'>,
  ) {}

  /** The caller must not change the rows. */
  async spend(query: SpendQuery, today: string): Promise<SpendRow[]> {
    if (query.to >= addDays(today, -OPEN_DAYS)) return this.store.spend(query);
    const key = JSON.stringify(query);
    const nowMs = this.clock.monotonicMs();
    const known = this.cached.get(key);
    if (known !== undefined && nowMs < known.untilMs) return known.rows;
    const rows = await this.store.spend(query);
    if (rows.length <= ROWS_MAX) this.cached.set(key, { rows, untilMs: nowMs + KEPT_MS });
    return rows;
  }

  forgetIfChanged(added: readonly Pick<DailyTotal, 'day'>[], today: string): void {
    const firstOpen = addDays(today, -OPEN_DAYS);
    if (added.some(({ day }) => day < firstOpen)) this.cached.clear();
  }
}
