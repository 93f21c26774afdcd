/** Sums the stored seat usage into a report. */
import { fromJson } from '#runtime/json.js';
import { problemError } from '#runtime/problem.js';
import type { Store, StoredDocument } from '#storage/store.js';
import { addDays } from '../days.js';
import { firstOpenDay, type PastSums } from '../past-sums.js';
import { callProblems } from '../problems.js';
import { RANKED_MAX, ROWS_MAX, rangeOf } from '../state.js';
import type { SeatQuery, SeatReport } from './contract.js';
import { SESSIONS, TOTALS, type UserDay, userDayKey } from './documents.js';
import { SEAT_DIMENSIONS, SEAT_MEASURES } from './schemas.js';

/** Documents per read: a few milliseconds of work. */
const PAGE_MAX = 500;

type Documents = Pick<Store, 'documents' | 'listDocuments'>;
type Sums = Record<(typeof SEAT_MEASURES)[number], number>;
type Item = Sums & { readonly day?: string };
export type SeatGroup = readonly [key: string, item: Item];

interface Scan extends Pick<SeatQuery, 'by' | 'filter'> {
  readonly kind: string;
  readonly from: string;
  readonly to: string;
  /** The most groups. */
  readonly limit: number;
}

/** Items are sorted by day if they have one, and then by cost, highest first. */
export async function reportSeats(
  store: Documents,
  past: PastSums<SeatGroup>,
  query: SeatQuery,
  today: string,
): Promise<Omit<SeatReport, 'zone' | 'enabled'>> {
  const { by, filter, top } = query;
  const { kind, days } = by.includes('session') || filter.session ? SESSIONS : TOTALS;
  const { from, to } = rangeOf(query, today);
  const kept = addDays(today, 1 - days);
  const first = Date.parse(from) < Date.parse(kept) ? kept : from;
  const last = to < today ? to : today;
  const scan = { kind, by, filter, from: first, to: last, limit: top ? RANKED_MAX : ROWS_MAX };
  // Sessions have too many groups to cache, and one user has too few documents to need it.
  const isCached = kind === TOTALS.kind && filter.user === undefined;
  const groups = await (isCached ? sumWithPast(store, past, scan, today) : sum(store, scan));
  const total = noSums();
  for (const item of groups.values()) for (const name of SEAT_MEASURES) total[name] += item[name];
  const items = [...groups.values()]
    .sort((one, other) => other.listMicrousd - one.listMicrousd)
    .slice(0, top)
    .sort(({ day: one = '' }, { day: other = '' }) => Number(one > other) - Number(one < other));
  return { from: first <= to ? first : from, to, items, more: items.length < groups.size, total };
}

async function sumWithPast(
  store: Documents,
  past: PastSums<SeatGroup>,
  scan: Scan,
  today: string,
): Promise<Map<string, Item>> {
  const open = firstOpenDay(today);
  if (scan.from >= open) return sum(store, scan);
  const closed = { ...scan, to: scan.to < open ? scan.to : addDays(open, -1) };
  const earlier = await past.of(closed, today, async () => [...(await sum(store, closed))]);
  return sum(store, { ...scan, from: open }, earlier);
}

async function sum(
  store: Documents,
  { kind, by, filter, from, to, limit }: Scan,
  earlier: readonly SeatGroup[] = [],
): Promise<Map<string, Item>> {
  const groups = new Map(earlier.map(([key, item]) => [key, { ...item }]));
  const filtered = SEAT_DIMENSIONS.filter((name) => filter[name] !== undefined);
  for await (const page of pagesOf(store, kind, from, to, filter.user)) {
    for (const { names, amounts } of page.flatMap(rowsOf)) {
      if (filtered.some((name) => filter[name] !== names[name])) continue;
      const key = by.map((name) => names[name]).join('\n');
      let item = groups.get(key);
      if (item === undefined) {
        const named = by.flatMap((name) => (names[name] ? [[name, names[name]] as const] : []));
        item = { ...Object.fromEntries(named), ...noSums() };
        groups.set(key, item);
      }
      for (const [at, name] of SEAT_MEASURES.entries()) item[name] += amounts[at] ?? 0;
    }
    if (groups.size > limit) throw problemError(callProblems.report_too_large);
  }
  return groups;
}

async function* pagesOf(
  store: Documents,
  kind: string,
  from: string,
  to: string,
  user: string | undefined,
): AsyncGenerator<StoredDocument[]> {
  if (from > to) return;
  if (user !== undefined) {
    const keys = [];
    for (let day = from; day <= to; day = addDays(day, 1)) keys.push(userDayKey(kind, day, user));
    yield await store.documents(keys);
    return;
  }
  for (let after: string | undefined = from; after !== undefined; ) {
    const found: StoredDocument[] = await store.listDocuments(kind, after, PAGE_MAX);
    const page = found.filter((one) => dayOf(one) <= to);
    yield page;
    after = page[PAGE_MAX - 1]?.id;
  }
}

function rowsOf(document: StoredDocument) {
  const day = dayOf(document);
  const { user, rows } = fromJson(document.body) as UserDay;
  return rows.map(([team, model, session, amounts]) => ({
    names: { day, user, team, model, session },
    amounts,
  }));
}

function dayOf({ id }: StoredDocument): string {
  return id.slice(0, id.indexOf('.'));
}

function noSums(): Sums {
  return Object.fromEntries(SEAT_MEASURES.map((name) => [name, 0])) as Sums;
}
