/** Assignment of usage to slots, compared with a model that evaluates each instant separately. */
import * as fc from 'fast-check';
import t from 'tap';
import { CALENDAR_PERIODS, type Period, slotsAt, WEEKDAYS } from '#actors/budgets/periods.js';
import { budgetsFile } from '#actors/budgets/settings.js';
import { UsageRow } from '#actors/budgets/state.js';
import { readSettings } from '#policy/files/settings-file.js';
import type { PolicyIssue } from '#policy/validation/issue.js';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
/** Time zones whose clocks change at midnight, by half an hour, twice a year or never. */
const ZONES = [
  'UTC',
  'Europe/Berlin',
  'America/Santiago',
  'Australia/Lord_Howe',
  'Asia/Kathmandu',
  'America/Havana',
  'Africa/Cairo',
  'Pacific/Kiritimati',
  'America/New_York',
];
const zone = fc.constantFrom(...ZONES);
const weekStart = fc.constantFrom(...WEEKDAYS);
/** Any minute of two years. The hours around midnight are drawn twice as often. */
const atMs = fc
  .tuple(fc.integer({ min: 0, max: 366 * 2 }), fc.integer({ min: -2 * 60, max: 26 * 60 }))
  .map(([day, minute]) => Date.UTC(2026, 0, 1 + day) + minute * 60_000);

const dates = new Map<string, Intl.DateTimeFormat>();

/** The local date according to `Intl`. */
function dateOf(zone: string, ms: number): string {
  const format = dates.getOrInsertComputed(
    zone,
    () => new Intl.DateTimeFormat('en-CA', { timeZone: zone, dateStyle: 'short' }),
  );
  return format.format(ms);
}

/** The first local date of the period that contains `ms`. */
function firstDate({ period, zone, weekStart }: Period, ms: number): string {
  const date = dateOf(zone, ms);
  if (period === 'month') return `${date.slice(0, 8)}01`;
  if (period === 'day') return date;
  for (let day = Date.parse(date); ; day -= DAY_MS) {
    const weekday = (new Date(day).getUTCDay() + 6) % 7;
    if (WEEKDAYS[weekday] === weekStart) return new Date(day).toISOString().slice(0, 10);
  }
}

t.test('calendar slots are those of local dates, and end when the date does', async (t) => {
  const period = fc.constantFrom(...CALENDAR_PERIODS);
  const budget = fc.record({ period, zone, weekStart });
  await fc.assert(
    fc.property(budget, atMs, (budget, nowMs) => {
      const slots = slotsAt(budget, nowMs);
      const fromMs = slots.startsAtMs(slots.now);
      const untilMs = slots.endsAtMs(slots.now);
      if (fromMs === null || untilMs === null) return false;
      const isOwn = (ms: number): boolean => firstDate(budget, ms) === slots.now;
      return (
        slots.now === firstDate(budget, nowMs) &&
        fromMs <= nowMs &&
        nowMs < untilMs &&
        isOwn(fromMs) &&
        !isOwn(fromMs - 1) &&
        isOwn(untilMs - 1) &&
        !isOwn(untilMs) &&
        slots.at(fromMs - 1) === firstDate(budget, fromMs - 1) &&
        slots.isKept(firstDate(budget, fromMs - 1)) &&
        !slots.counts(firstDate(budget, fromMs - 1)) &&
        slots.at(fromMs - 40 * DAY_MS) === undefined
      );
    }),
    { numRuns: 2_000 },
  );
  const lengths = ['03-28', '03-29', '10-25'].map((day) => {
    const slots = slotsAt(
      { period: 'day', zone: 'Europe/Berlin', weekStart: 'monday' },
      Date.parse(`2026-${day}T12:00:00Z`),
    );
    return (Number(slots.endsAtMs(slots.now)) - Number(slots.startsAtMs(slots.now))) / HOUR_MS;
  });
  t.strictSame(lengths, [24, 23, 25]);
});

t.test('usage counts for the period, plus at most a thirtieth of it', async (t) => {
  const lengths = {
    '1m': 60_000,
    '1h': HOUR_MS,
    '1d': DAY_MS,
    '7d': 7 * DAY_MS,
    '30d': 30 * DAY_MS,
    '90d': 90 * DAY_MS,
  };
  const period = fc.constantFrom(...(Object.keys(lengths) as (keyof typeof lengths)[]));
  /** Pairs of elapsed time, in thousandths of the period, and amount used. */
  const uses = fc.array(fc.tuple(fc.nat(600), fc.nat(9)), { minLength: 1, maxLength: 30 });
  await fc.assert(
    fc.property(period, uses, (period, uses) => {
      const text = `budgets: [{name: b, unit: tokens, period: ${period}, limit: 50}]`;
      const issues: PolicyIssue[] = [];
      const files = readSettings([{ name: 'budgets.yaml', text }], [budgetsFile], issues);
      const budget = (files['budgets.yaml'] as typeof budgetsFile.absent).get('b')!;
      const lengthMs = lengths[period];
      let nowMs = Date.UTC(2026, 0, 31, 12, 34, 56);
      let stored: string | undefined;
      const made: { atMs: number; amount: number }[] = [];
      return uses.every(([after, amount]) => {
        nowMs += Math.floor((after * lengthMs) / 1_000);
        const row = new UsageRow('ann', stored, nowMs);
        const use = row.of(budget);
        use.add(amount, nowMs);
        made.push({ atMs: nowMs, amount });
        stored = row.stored().body;
        const since = (ageMs: number): number =>
          made.reduce((sum, one) => sum + (nowMs - one.atMs < ageMs ? one.amount : 0), 0);
        const slots = Object.keys(JSON.parse(stored).counts[0].slots).length;
        const { used, resetAtMs } = use.status();
        return (
          used >= since(lengthMs) &&
          used <= since(lengthMs + lengthMs / 30) &&
          slots <= 31 &&
          (used === 0 ? resetAtMs === null : Number(resetAtMs) > nowMs)
        );
      });
    }),
    { numRuns: 500 },
  );
  t.pass('for random uses');
});
