/**
 * Chooses the prices that a gateway accepts from an unattended download. A doubtful model or
 * provider is skipped, and keeps its previous prices: one whose price changes too much, loses a
 * part, matches other models' names, or seems older than the current one.
 *
 * The size of a change is measured from the installed catalog, never from an earlier download, so
 * small changes cannot add up. The review does no I/O.
 *
 * Three sets of prices take part: the installed catalog, the last accepted download, and the new
 * download, which has one listing per provider. `listing-review.ts` compares each listing with the
 * other two.
 */
import type { ModelInfo } from '@pydantic/genai-prices';
import { type CatalogData, parseCatalogData } from './catalog-data.js';
import type { CatalogFile } from './catalog-file.js';
import { CATALOG_PROVIDERS, REQUIRED_PROVIDERS } from './catalog-providers.js';
import { LastDownload } from './last-download.js';
import { type KnownPrices, ListingReview } from './listing-review.js';
import { PriceCatalog } from './published-prices.js';

export interface ReviewBasis {
  /** The installed catalog; undefined for the bundled one. */
  readonly installed: CatalogFile | undefined;
  /** What was last accepted. A skipped or missing model keeps these prices. */
  readonly previous: CatalogData;
  /** The `added` of that download. */
  readonly previouslyAdded?: readonly string[] | undefined;
  /** The `replaced` of that download. */
  readonly previouslyReplaced?: readonly string[] | undefined;
  /** Another source supplied `previous`, so the models that this one lacks are dropped. */
  readonly isNewSource?: boolean;
  readonly nowMs: number;
}

export interface ReviewedPrices {
  /** Only the models that are new, or whose prices differ from the installed ones. */
  readonly providers: CatalogData;
  /** One reason for each model or provider that was skipped. */
  readonly skipped: readonly string[];
  /** The listed models that the installed catalog lacks. They show whether later data is newer. */
  readonly added?: readonly string[] | undefined;
  /** Digests of earlier downloads' prices, to which a lagging mirror would return. */
  readonly replaced?: readonly string[] | undefined;
}

/** Returns the accepted prices. Throws an `Error` if the data as a whole is unusable. */
export function reviewDownload(source: unknown, basis: ReviewBasis): ReviewedPrices {
  const known = knownPricesOf(source, basis);
  const skipped: string[] = [];

  /** Throws if the provider's listing is unusable. */
  const acceptedModels = (id: string, previous: readonly ModelInfo[]): ModelInfo[] => {
    const invalidIds = new Set<unknown>();
    const [listing] = parseCatalogData(source, [id], (reason, modelId) => {
      skipped.push(reason);
      invalidIds.add(modelId);
    });
    const listed = new Set(listing?.models.map((model) => model.id));
    // A new source drops the models that it lacks, and the usual one keeps their previous prices.
    const retained = previous.filter((model) => !basis.isNewSource || listed.has(model.id));
    if (listing === undefined) return retained;
    const review = new ListingReview(listing, known);
    review.requireCurrent(invalidIds);
    const { changed, unchanged, doubts } = review.verdict();
    skipped.push(...doubts);
    const skippedOrMissing = retained.filter(
      (model) => !changed.has(model.id) && !unchanged.has(model.id),
    );
    return [...changed.values(), ...skippedOrMissing];
  };

  const providers = CATALOG_PROVIDERS.map((id) => {
    const previous = [...known.last.modelsOf(id)];
    try {
      return { id, models: acceptedModels(id, previous) };
    } catch (error) {
      // The provider keeps its previous prices, unless no download is usable without it.
      if (REQUIRED_PROVIDERS.includes(id)) throw error;
      skipped.push(`${id}: ${(error as Error).message}`);
      return { id, models: previous };
    }
  });
  return {
    providers: providers.filter(({ models }) => models.length > 0),
    skipped,
    added: known.last.added,
    replaced: known.last.replacedBy(providers),
  };
}

function knownPricesOf(source: unknown, basis: ReviewBasis): KnownPrices {
  const { previous, previouslyAdded: added, previouslyReplaced: replaced = [], nowMs } = basis;
  const now = new Date(nowMs);
  const installed = new PriceCatalog(basis.installed?.providers, nowMs);
  const last = new LastDownload(installed, previous, added, replaced, source, now);
  return { installed, predatesRelease: basis.installed?.predatesRelease ?? false, last, now };
}
