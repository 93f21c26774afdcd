/** Converts times to calendar days (`YYYY-MM-DD`) in a time zone, and calculates with such days. */
import { BoundedCache } from '#runtime/collections/bounded-cache.js';
import { DAY_MS } from '#runtime/time/units.js';

/** Every time zone's day begins at a multiple of 15 minutes, so dates are cached per such slot. */
const SLOT_MS = 15 * 60_000;
/** Ten days of slots. */
const CACHED_MAX = 1_000;

export class Days {
  private readonly format: Intl.DateTimeFormat;
  private readonly known = new BoundedCache<number, string>(CACHED_MAX);

  constructor(readonly zone: string) {
    const digits = { year: 'numeric', month: '2-digit', day: '2-digit' } as const;
    this.format = new Intl.DateTimeFormat('en', { timeZone: zone, ...digits });
  }

  at(atMs: number): string {
    const slot = Math.floor(atMs / SLOT_MS);
    const known = this.known.get(slot);
    if (known !== undefined) return known;
    const parts = new Map(this.format.formatToParts(atMs).map(({ type, value }) => [type, value]));
    const day = `${parts.get('year')}-${parts.get('month')}-${parts.get('day')}`;
    this.known.set(slot, day);
    return day;
  }
}

export function addDays(day: string, count: number): string {
  return new Date(Date.parse(day) + count * DAY_MS).toISOString().slice(0, 10);
}

export function firstOfMonth(day: string): string {
  return `${day.slice(0, 'YYYY-MM'.length)}-01`;
}

export function lastOfMonth(day: string): string {
  const inNextMonth = addDays(firstOfMonth(day), 31);
  return addDays(firstOfMonth(inNextMonth), -1);
}

export function earlier(day: string, other: string): string {
  return day < other ? day : other;
}

/** Whether the text is a real day. `Date.parse` accepts February 30, hence the round trip. */
export function isDay(text: string): boolean {
  const isWellFormed = /^\d{4}-\d\d-\d\d$/.test(text) && text >= '1970';
  return isWellFormed && !Number.isNaN(Date.parse(text)) && addDays(text, 0) === text;
}
