/**
 * Lists the overrides that restrict a subject, and teams' raises. They are stored under the names
 * of a budget and a subject, so they stop applying if the budget or the team loses its name.
 */
import type { Store } from '#storage/store.js';
import type { StoredOverride } from './contract.js';
import { appliesIn, converted } from './overrides.js';
import { type Budget, defaultLimit } from './settings.js';
import { UsageRow, usageKey } from './state.js';

/** Documents per read. */
const PAGE = 500;
/** The most overrides of one budget, which keeps a result within a few megabytes. */
const LISTED_MAX = 10_000;

export type Documents = Pick<Store, 'listDocuments'>;

/** A gateway can count a budget without `per` by team too. */
export function mayCountTeams({ per, subjects }: Budget): boolean {
  return per === 'team' || (per === undefined && subjects === 'any');
}

/**
 * Returns a budget's restricting overrides. With `per: team` it returns all, because any of them
 * can take over from a renamed team's override.
 */
export async function overridesOf(
  store: Documents,
  budget: Budget,
  nowMs: number,
): Promise<StoredOverride[]> {
  const { kind } = usageKey(budget.name, '');
  const found: StoredOverride[] = [];
  let after: string | undefined = '';
  while (after !== undefined && found.length < LISTED_MAX) {
    const documents = await store.listDocuments(kind, after, PAGE);
    const all = documents.flatMap(({ id, body }) => inRow(budget, id, body, nowMs));
    found.push(...all.filter(({ restricts }) => restricts || budget.per === 'team'));
    after = documents.length === PAGE ? documents.at(-1)?.id : undefined;
  }
  return found;
}

function inRow(budget: Budget, subject: string, body: string, nowMs: number): StoredOverride[] {
  const { name, unit, period, keys } = budget;
  const row = new UsageRow(subject, body, nowMs);
  // The limit with which a key was created cannot be removed, so it must not block a change.
  if (keys?.hasEnded(subject, nowMs) || row.hasOnlyKeyLimit(budget)) return [];
  const applying = row.overridesIn(budget).filter((one) => appliesIn(one, unit));
  return applying.map((stored) => {
    const { limit, untilMs } = converted(stored, period);
    return {
      budget: name,
      subject,
      limit,
      unit,
      ...(untilMs !== null && { untilMs }),
      restricts: limit === 0 || limit < defaultLimit(budget, subject, nowMs),
      mayBeTeam: mayCountTeams(budget),
      ...(keys?.carriesLimits(subject) && { followsKey: true }),
    };
  });
}
