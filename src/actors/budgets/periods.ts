/**
 * Computes when usage stops counting. Usage is kept in slots, which are spans of time. A rolling
 * period, such as the last hour, is `ROLLING_SLOTS` slots long, and a slot counts until all of it
 * is older than the period. A calendar period is one slot, named after its first local date, so a
 * day has 23, 24 or 25 hours.
 */
import { Temporal } from 'temporal-polyfill';
import { ROLLING_PERIODS } from './period-lengths.js';

export const CALENDAR_PERIODS = ['day', 'week', 'month'] as const;
/** The days of the week, in the order of `Temporal`’s `dayOfWeek`, which starts at 1. */
export const WEEKDAYS = [
  'monday',
  'tuesday',
  'wednesday',
  'thursday',
  'friday',
  'saturday',
  'sunday',
] as const;
const ROLLING_SLOTS = 30;

/** A budget’s period. `zone` and `weekStart` apply only to calendar periods. */
export interface Period {
  readonly period: string;
  readonly zone: string;
  readonly weekStart: (typeof WEEKDAYS)[number];
}

/** A period's slots at one instant. Times are ms since the Unix epoch. */
export interface Slots {
  readonly now: string;
  /**
   * The end of the current calendar period, or of a rolling one that starts now. It is null for a
   * `total` period.
   */
  readonly periodEndsAtMs: number | null;
  /** The slot for usage at that time, or undefined if the slot is no longer kept. */
  at(atMs: number): string | undefined;
  counts(slot: string): boolean;
  /** Whether the slot must stay stored, because a settlement may still correct it. */
  isKept(slot: string): boolean;
  /** When a slot that counts began. It is null for a `total` period, and per prompt. */
  startsAtMs(slot: string): number | null;
  /** When the usage in a slot that counts will expire. It is null where `startsAtMs` is. */
  endsAtMs(slot: string): number | null;
}

/**
 * A key for the budget's unit and period. Usage is counted separately per key; see `isSameCount`.
 */
export function definitionOf(budget: Period & { readonly unit: string }): string {
  const { unit, period, zone, weekStart } = budget;
  const isCalendar = CALENDAR_PERIODS.includes(period as (typeof CALENDAR_PERIODS)[number]);
  const parts = [unit, period, ...(isCalendar ? [zone] : [])];
  return [...parts, ...(period === 'week' ? [weekStart] : [])].join(' ');
}

/**
 * Whether usage that was counted under the stored definition is usage of the budget's current
 * period. Different zones can have the same period: aliases, or zones with the same offset.
 */
export function isSameCount(
  stored: string,
  budget: Period & { readonly unit: string },
  nowMs: number,
): boolean {
  if (stored === definitionOf(budget)) return true;
  const [unit, period, zone, weekStart = 'monday'] = stored.split(' ');
  if (unit !== budget.unit || period !== budget.period || zone === undefined) return false;
  if (!isCalendarZone(zone)) return false;
  const current = calendarAt(budget, nowMs);
  const other = calendarAt({ period, zone, weekStart } as Period, Number(current.startMs));
  return other.now === current.now && other.startMs === current.startMs;
}

/** Caches which zones are valid. Zones come from policy files, so there are few. */
const calendarZones = new Map<string, boolean>();

/** Whether periods can be computed in the zone. Unlike `Intl`, rejects names such as PST. */
export function isCalendarZone(zone: string): boolean {
  let isValid = calendarZones.get(zone);
  if (isValid === undefined) {
    try {
      isValid = calendarAt({ period: 'day', zone, weekStart: 'monday' }, 0).now !== '';
    } catch {
      isValid = false;
    }
    calendarZones.set(zone, isValid);
  }
  return isValid;
}

export function slotsAt(budget: Period, nowMs: number): Slots {
  const lengthMs = rollingMs(budget);
  return lengthMs === undefined ? calendarSlots(budget, nowMs) : rollingSlots(lengthMs, nowMs);
}

export function rollingMs({ period }: Pick<Period, 'period'>): number | undefined {
  return ROLLING_PERIODS[period as keyof typeof ROLLING_PERIODS];
}

function rollingSlots(lengthMs: number, nowMs: number): Slots {
  const widthMs = lengthMs / ROLLING_SLOTS;
  const index = Math.floor(nowMs / widthMs);
  const isKept = (slot: string): boolean => Number(slot) >= index - ROLLING_SLOTS;
  return {
    now: String(index),
    periodEndsAtMs: nowMs + lengthMs,
    at: (atMs) => {
      const slot = String(Math.floor(atMs / widthMs));
      return isKept(slot) ? slot : undefined;
    },
    counts: isKept,
    isKept,
    startsAtMs: (slot) => Number(slot) * widthMs,
    endsAtMs: (slot) => (Number(slot) + 1) * widthMs + lengthMs,
  };
}

/**
 * The slots of a calendar period. Only the current one counts, and the previous one is kept so that
 * its holds can be settled.
 */
function calendarSlots(budget: Period, nowMs: number): Slots {
  const current = calendarAt(budget, nowMs);
  const { now, startMs, endMs } = current;
  const before = startMs === null ? undefined : calendarAt(budget, startMs - 1);
  const at = (atMs: number): CalendarSlot | undefined =>
    [current, before].find((slot) => slot !== undefined && atMs >= (slot.startMs ?? -Infinity));
  return {
    now,
    periodEndsAtMs: endMs,
    at: (atMs) => at(atMs)?.now,
    counts: (slot) => slot === now,
    // Keeps future slots too, in case the storage clock was set back.
    isKept: (slot) => slot >= (before ?? current).now,
    startsAtMs: () => startMs,
    endsAtMs: () => endMs,
  };
}

interface CalendarSlot {
  readonly now: string;
  readonly startMs: number | null;
  readonly endMs: number | null;
}

const TOTAL_SLOT: CalendarSlot = { now: 'all', startMs: null, endMs: null };
/** Caches two slots per kind of period. Computing one costs as much as counting 100 records. */
const slotCache = new Map<string, readonly CalendarSlot[]>();

function calendarAt({ period, zone, weekStart }: Period, atMs: number): CalendarSlot {
  if (period === 'total') return TOTAL_SLOT;
  const kind = [period, zone, weekStart].join();
  const known = slotCache.get(kind) ?? [];
  const found = known.find(({ startMs, endMs }) => atMs >= Number(startMs) && atMs < Number(endMs));
  if (found !== undefined) return found;
  const date = Temporal.Instant.fromEpochMilliseconds(atMs).toZonedDateTimeISO(zone).toPlainDate();
  const past = (date.dayOfWeek - 1 - WEEKDAYS.indexOf(weekStart) + 7) % 7;
  const first =
    period === 'month'
      ? date.with({ day: 1 })
      : date.subtract({ days: period === 'week' ? past : 0 });
  const next = first.add({ [`${period}s`]: 1 });
  const [startMs = 0, endMs = 0] = [first, next].map(
    (day) => day.toZonedDateTime(zone).epochMilliseconds,
  );
  const computed = { now: first.toString(), startMs, endMs };
  slotCache.set(kind, [computed, ...known].slice(0, 2));
  return computed;
}

/** The last computed days of each time zone; usage may be a week late. */
const localDays = new Map<string, readonly CalendarSlot[]>();
const LOCAL_DAYS_MAX = 10;

/** The date in a time zone, as `YYYY-MM-DD`. */
export function localDate(zone: string, atMs: number): string {
  const known = localDays.get(zone) ?? [];
  for (const day of known) {
    if (atMs >= Number(day.startMs) && atMs < Number(day.endMs)) return day.now;
  }
  const day = calendarAt({ period: 'day', zone, weekStart: 'monday' }, atMs);
  localDays.set(zone, [day, ...known].slice(0, LOCAL_DAYS_MAX));
  return day.now;
}
