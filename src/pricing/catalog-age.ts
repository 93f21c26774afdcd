/**
 * Recognizes price data that is older than the catalog it would replace, such as from a stale
 * mirror. The data has no date, so this looks for signs: the latest models are missing, a dated
 * price is missing, or a price returns to the bundled one.
 */
import { isDeepStrictEqual } from 'node:util';
import type { ModelInfo } from '@pydantic/genai-prices';
import { parseModelName } from '#policy/names/aliases.js';
import { ModelFamilies } from '#policy/names/model-family.js';
import type { CatalogData } from './catalog-data.js';
import { PriceCatalog } from './published-prices.js';

/** A price that would change. */
interface Changed {
  readonly provider: string;
  readonly model: string;
}

export interface Replacement {
  readonly data: CatalogData;
  readonly before: PriceCatalog;
  readonly after: PriceCatalog;
  readonly changes: readonly Changed[];
  /** The saved update may be older than the bundled catalog. */
  readonly predatesRelease: boolean;
  readonly now: Date;
}

/** Returns the signs that the data is older. Each completes the sentence "Implausible: …". */
export function signsOfAge(replacement: Replacement): string[] {
  const { data, before, changes } = replacement;
  const signs = [
    ...data.flatMap((provider) => lostSuccessors(provider, before)),
    ...changes.flatMap((change) => undoneChange(change, replacement) ?? []),
  ];
  return signs.map((sign) => `it seems older than the current catalog, because it ${sign}`);
}

/**
 * Returns a sign if the data lacks a model but lists its predecessor. The publisher may drop a
 * retired model, but not one whose predecessors it still lists.
 */
export function lostSuccessors(
  { id, models }: CatalogData[number],
  before: Pick<PriceCatalog, 'models'>,
): string[] {
  const keyOf = (name: string): string => parseModelName(name).key;
  const listed = models.map((model) => model.id);
  const keys = new Set(listed.map(keyOf));
  const missing = before.models(id).filter((model) => !keys.has(keyOf(model)));
  const families = new ModelFamilies([...listed, ...missing]);
  const lost = missing.filter((model) => {
    const relatives = families.relativesOf(model);
    return relatives.findIndex((one) => keys.has(keyOf(one))) > relatives.indexOf(model);
  });
  return lost.length === 0 ? [] : [`lacks the latest models of ${id} (${lost.join(', ')})`];
}

/** Returns a sign if the data lacks a model's latest dated price, or undoes the last update. */
export function undoneChange(
  { provider, model }: Changed,
  replacement: Omit<Replacement, 'changes'>,
): string | undefined {
  const { data, before, after, predatesRelease, now } = replacement;
  const current = before.all(provider).find(({ id }) => id === model);
  const incoming = data.find(({ id }) => id === provider)?.models.find(({ id }) => id === model);
  if (current === undefined || incoming === undefined) return undefined;
  const lost = lostDatedPrice(provider, current, incoming, now);
  if (lost !== undefined || predatesRelease) return lost;
  const bundled = new PriceCatalog().listedEntry(provider, model, now);
  const price = after.listedEntry(provider, model, now);
  if (bundled === undefined || !isDeepStrictEqual(bundled, price)) return undefined;
  return `returns ${provider}/${model} to its price before the last update`;
}

export function lostDatedPrice(
  provider: string,
  current: ModelInfo,
  incoming: ModelInfo,
  now: Date,
): string | undefined {
  const since = lastChangeOf(current, now);
  if (since <= lastChangeOf(incoming, now)) return undefined;
  return `lacks the price that ${provider}/${current.id} has had since ${since}`;
}

/** Returns the day on which the model's present price began, or an empty string. */
function lastChangeOf({ prices }: ModelInfo, now: Date): string {
  const days = (Array.isArray(prices) ? prices : []).flatMap(({ constraint }) =>
    constraint && 'start_date' in constraint ? [String(constraint.start_date)] : [],
  );
  const past = days.filter((day) => new Date(day) <= now);
  return past.sort().at(-1) ?? '';
}
