/**
 * Storage layout of jobs, reservations and pairs. Each is a document; nothing is kept in memory.
 */
import type { DocumentKey, Store } from '../../../storage/store.js';
import type { OpenUnitOfWork } from '../../../writes/unit-of-work.js';
import { holdKey } from '../budgets/hold-rows.js';
import type { Budget } from '../budgets/settings.js';
import { useKey } from '../budgets/state.js';
import type { JobPair, KeptPair, ListedPair } from './contract.js';

/** Reservations are holds of this holder: no gateway has such an id. */
const HOLDER = 'halo-shadow';
/** Whose use it is in a budget that others might use too. */
const SUBJECT = 'halo-shadow';
/** Of all pairs, by their ids. */
const PAIR_KIND = 'shadow-pair';
/** Their ids and summaries, by their places: whoever reads on from a pair misses none. */
const PLACE_KIND = 'shadow-place';
/** The place that was given last. A call takes its time, so that ids say nothing of it. */
export const LAST_POSITION: DocumentKey = { kind: 'shadow-last-place', id: '' };
const PLACE_DIGITS = 16;

/** The budget behind a scope; it never ends. */
export function budgetOf(scope: string, limit: number): Budget {
  const period = { period: 'total', zone: 'UTC', weekStart: 'monday' } as const;
  return { name: scope, unit: 'microusd', ...period, limit, subjects: 'any', alertAt: 1 };
}

/** Its one row. */
export function spendKey(scope: string): DocumentKey {
  return useKey(scope, SUBJECT);
}

/** The subject in it, and an amount of it. */
export function spendOf(
  scope: string,
  amount: number,
): { readonly budget: string; readonly subject: string; readonly amount: number } {
  return { budget: scope, subject: SUBJECT, amount };
}

/** What names the hold of a pair. */
export function reservationOf(pair: string): { readonly gateway: string; readonly id: string } {
  return { gateway: HOLDER, id: pair };
}

/** Where that hold stands. */
export function reservationKey(pair: string): DocumentKey {
  return holdKey(reservationOf(pair));
}

/** Where it stands what a job was answered. Another scope has jobs of its own. */
export function jobKey(scope: string, job: string): DocumentKey {
  return { kind: `shadow-job/${encodeURIComponent(scope)}`, id: job };
}

/** What a job was answered. */
export interface StoredJob {
  readonly pairs: readonly JobPair[];
}

/** Puts a pair behind all others. */
export function putPair(
  unit: OpenUnitOfWork,
  id: string,
  { summary, text }: KeptPair,
  expiresAtMs: number,
): void {
  const place = String(Number(unit.document(LAST_POSITION) ?? 0) + 1).padStart(PLACE_DIGITS, '0');
  const put = (kind: string, key: string, body: unknown): void =>
    unit.putDocument({ kind, id: key }, JSON.stringify(body), expiresAtMs);
  unit.putDocument(LAST_POSITION, place, null);
  put(PLACE_KIND, place, { id, summary });
  put(PAIR_KIND, id, { place, text } satisfies PlacedText);
}

interface PlacedText {
  readonly place: string;
  readonly text: string;
}

/** Those after that place; '' is before the first. */
export async function listPairs(
  store: Pick<Store, 'listDocuments'>,
  after: string,
  limit: number,
): Promise<ListedPair[]> {
  const places = await store.listDocuments(PLACE_KIND, after, limit);
  return places.map(({ id: place, body }) => {
    return { place, ...(JSON.parse(body) as Omit<ListedPair, 'place'>) };
  });
}

/** Where the pairs of those ids are, and their texts; without those that are not there any more. */
export async function pairsOf(
  store: Pick<Store, 'documents'>,
  ids: readonly string[],
): Promise<ReadonlyMap<string, PlacedText>> {
  const found = await store.documents(ids.map((id) => ({ kind: PAIR_KIND, id })));
  return new Map(found.map(({ id, body }) => [id, JSON.parse(body) as PlacedText]));
}
