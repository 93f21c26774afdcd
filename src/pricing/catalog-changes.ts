/**
 * Plans `halo prices update`: merges new price data into the current catalog, lists the changes to
 * what a gateway would charge, and collects doubts, which are reasons why the data is implausible.
 */
import { isDeepStrictEqual } from 'node:util';
import { signsOfAge } from './catalog-age.js';
import { type CatalogData, parseCatalogData } from './catalog-data.js';
import type { CatalogFile } from './catalog-file.js';
import { MAIN_PROVIDERS, OTHER_PROVIDERS } from './catalog-providers.js';
import { type PriceChange, priceDoubts } from './price-doubts.js';
import { PriceCatalog } from './published-prices.js';

/** Data may announce later prices, which are checked at this time. */
const FAR_FUTURE = new Date('2100-01-01');
/** Made-up names, which only an overly broad rule would match. */
const NO_MODELS = ['no-such-model', 'claude-no-such-model', 'gpt-no-such-model'];

export interface Comparison {
  /** The data, with the current models that it lacks. */
  readonly merged: CatalogData;
  readonly changes: readonly PriceChange[];
  /** Why the data is implausible. */
  readonly doubts: readonly string[];
}

export interface CatalogUpdate extends Comparison {
  /** The providers that keep their current prices. */
  readonly skipped: readonly { readonly provider: string; readonly reason: string }[];
}

/**
 * Plans the update. Resellers list free and short-lived models all the time, and must not block it.
 * So a provider other than the main ones is skipped if its data is invalid or implausible.
 */
export function planUpdate(
  saved: CatalogFile | undefined,
  source: unknown,
  now: Date,
  isForced: boolean,
): CatalogUpdate {
  let update = compareCatalogs(saved, parseCatalogData(source, MAIN_PROVIDERS), now);
  const skipped = [];
  for (const provider of OTHER_PROVIDERS) {
    try {
      const soFar = { predatesRelease: saved?.predatesRelease ?? false, providers: update.merged };
      const { merged, changes, doubts } = compareCatalogs(
        soFar,
        parseCatalogData(source, [provider]),
        now,
      );
      if (doubts[0] !== undefined && !isForced) {
        skipped.push({ provider, reason: doubts[0] });
        continue;
      }
      update = {
        merged,
        changes: [...update.changes, ...changes],
        doubts: [...update.doubts, ...doubts],
      };
    } catch (error) {
      skipped.push({ provider, reason: (error as Error).message });
    }
  }
  return { ...update, skipped };
}

/** Merges and compares. `saved` is undefined for the bundled catalog. Throws for invalid data. */
function compareCatalogs(saved: CatalogFile | undefined, data: CatalogData, now: Date): Comparison {
  const { providers: current, predatesRelease = false } = saved ?? {};
  const before = new PriceCatalog(current);
  const merged = data.map(({ id, models }) => {
    const ids = new Set(models.map((model) => model.id));
    const earlier = current?.find((one) => one.id === id)?.models ?? [];
    return { id, models: [...earlier.filter((model) => !ids.has(model.id)), ...models] };
  });
  merged.push(...(current ?? []).filter(({ id }) => !data.some((one) => one.id === id)));
  const after = new PriceCatalog(merged);
  const changes = changesAt(data, before, after, now);
  const doubts = [
    ...signsOfAge({ data, before, after, changes, predatesRelease, now }),
    ...data.flatMap((provider) => providerDoubts(provider, before, after)),
    ...[...changes, ...changesAt(data, before, after, FAR_FUTURE)].flatMap((change) =>
      priceDoubts(change),
    ),
  ];
  return { merged, changes, doubts: [...new Set(doubts)] };
}

function changesAt(
  data: CatalogData,
  earlier: PriceCatalog,
  later: PriceCatalog,
  time: Date,
): PriceChange[] {
  return data.flatMap(({ id: provider }) => {
    const known = new Set(earlier.ids(provider));
    return later.ids(provider).flatMap((model) => {
      const before = known.has(model) ? earlier.listedEntry(provider, model, time) : undefined;
      const after = later.listedEntry(provider, model, time);
      return isDeepStrictEqual(before, after) ? [] : [{ provider, model, before, after }];
    });
  });
}

function providerDoubts(
  { id, models }: CatalogData[number],
  before: PriceCatalog,
  after: PriceCatalog,
): string[] {
  const doubts: string[] = [];
  const listed = new Set(models.map((model) => model.id));
  const known = before.ids(id);
  const missing = known.filter((model) => !listed.has(model));
  if (missing.length > known.length / 2) {
    doubts.push(`it lacks ${missing.length} of the ${known.length} known models of ${id}`);
  }
  return [...doubts, ...broadRules({ id, models }, before, after).map(({ doubt }) => doubt)];
}

/** Returns the models whose match rules would take other models' calls, or the fallback's. */
export function broadRules(
  { id, models }: CatalogData[number],
  before: PriceCatalog,
  after: PriceCatalog,
): { model: string; doubt: string }[] {
  const listed = new Set(models.map((model) => model.id));
  const kept = before.ids(id).filter((model) => listed.has(model));
  return [...kept, ...NO_MODELS].flatMap((name) => {
    const model = after.price(id, name)?.id;
    if (model === undefined || model === name || model === before.price(id, name)?.id) return [];
    return { model, doubt: `${id}/${model} would also match ${name}` };
  });
}
