/**
 * Chooses the prices that a gateway accepts from an unattended download. A doubtful model or
 * provider is skipped, and keeps its previous prices: one whose price changes too much, loses a
 * part, matches other models' names, or seems older than the current one.
 *
 * The size of a change is measured from the installed catalog, never from an earlier download, so
 * small changes cannot add up. The review does no I/O.
 *
 * Three sets of prices take part: the installed catalog, the last accepted download, and the new
 * download, which has one listing per provider. A listing is first checked as a whole, for being
 * outdated. Then each changed model is checked for doubts. A doubt is a sentence that says why the
 * model is skipped.
 */
import { isDeepStrictEqual } from 'node:util';
import type { ModelInfo } from '@pydantic/genai-prices';
import { ModelFamilies } from '#policy/names/model-family.js';
import { lostSuccessors, undoneChange } from './catalog-age.js';
import { broadRules } from './catalog-changes.js';
import { type CatalogData, parseCatalogData } from './catalog-data.js';
import type { CatalogFile } from './catalog-file.js';
import { CATALOG_PROVIDERS, REQUIRED_PROVIDERS } from './catalog-providers.js';
import { LastDownload } from './last-download.js';
import { droppedPrices, type PriceChange, priceDoubts } from './price-doubts.js';
import { sampleTimes } from './price-periods.js';
import { PriceCatalog } from './published-prices.js';

/**
 * How far a new model's price may be from its nearest relative's. A model has cost a tenth of its
 * predecessor, while a change in units is a factor of a thousand.
 */
const FAMILY_FACTOR_MAX = 100;

type Listing = CatalogData[number];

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
  const review = new Review(basis, source);
  const providers = CATALOG_PROVIDERS.map((id) => ({ id, models: review.modelsOf(id) }));
  return {
    providers: providers.filter(({ models }) => models.length > 0),
    skipped: review.skipped,
    added: review.last.added,
    replaced: review.last.replacedBy(providers),
  };
}

class Review {
  readonly skipped: string[] = [];
  readonly last: LastDownload;
  private readonly installed: PriceCatalog;

  constructor(
    private readonly basis: ReviewBasis,
    private readonly source: unknown,
  ) {
    const { installed, previous, previouslyAdded, previouslyReplaced = [], nowMs } = basis;
    this.installed = new PriceCatalog(installed?.providers, nowMs);
    this.last = new LastDownload(
      this.installed,
      previous,
      previouslyAdded,
      previouslyReplaced,
      source,
      new Date(nowMs),
    );
  }

  /**
   * Returns one provider's accepted models. If its listing is unusable, the previous ones stay. For
   * a required provider, that throws and rejects the whole download.
   */
  modelsOf(id: string): ModelInfo[] {
    const { source, basis } = this;
    const previous = [...this.last.modelsOf(id)];
    try {
      const invalidIds = new Set<unknown>();
      const [listing] = parseCatalogData(source, [id], (reason, modelId) => {
        this.skipped.push(reason);
        invalidIds.add(modelId);
      });
      if (listing === undefined) return basis.isNewSource ? [] : previous;
      this.requireCurrent(listing, invalidIds);
      this.last.requireCurrent(listing);
      const isListed = (model: ModelInfo) => listing.models.some((one) => one.id === model.id);
      return this.accepted(listing, basis.isNewSource ? previous.filter(isListed) : previous);
    } catch (error) {
      if (REQUIRED_PROVIDERS.includes(id)) throw error;
      this.skipped.push(`${id}: ${(error as Error).message}`);
      return previous;
    }
  }

  /**
   * Throws if the listing is older than the installed catalog, as from a mirror that has stopped.
   */
  private requireCurrent(listing: Listing, invalidIds: ReadonlySet<unknown>): void {
    const { id, models } = listing;
    if (models.length === 0) {
      if (REQUIRED_PROVIDERS.includes(id)) throw new Error(`it has no valid model of ${id}`);
      return;
    }
    if (this.seemsNewer(listing)) return;
    const invalid = this.installed.all(id).filter((model) => invalidIds.has(model.id));
    const [sign] = lostSuccessors({ id, models: [...models, ...invalid] }, this.installed);
    if (sign !== undefined) throw new Error(`it is older than the installed catalog: it ${sign}`);
  }

  /**
   * Returns whether the listing adds at least as many models as it lacks. The data has no date, but
   * catalogs grow. A renamed model counts once on each side.
   */
  private seemsNewer({ id, models }: Listing): boolean {
    const known = new Set(this.installed.ids(id));
    const listed = new Set(models.map((model) => model.id));
    const added = listed.difference(known).size;
    const missing = [...known.difference(listed)].filter((model) =>
      this.installed.listedEntry(id, model, new Date(this.basis.nowMs)),
    );
    return added > 0 && added >= missing.length;
  }

  /**
   * Returns the listing's models that differ from the installed ones and raise no doubt, and the
   * previous prices of those that are skipped or missing.
   */
  private accepted(listing: Listing, previous: readonly ModelInfo[]): ModelInfo[] {
    const { id } = listing;
    const after = this.installed.withDownload([listing]);
    const families = new ModelFamilies(this.installed.models(id));
    const unchanged = new Set<string>();
    const changed = new Map<string, ModelInfo>();
    // Of two entries with one ID, the catalog uses the last.
    for (const model of new Map(listing.models.map((one) => [one.id, one])).values()) {
      try {
        const changes = this.changesOf(id, model, after);
        const [doubt = this.doubtSinceLast(id, model, after)] = changes.flatMap((change) =>
          this.doubtsOf(change, listing, after, families),
        );
        if (doubt !== undefined) this.skipped.push(doubt);
        else if (changes.length === 0) unchanged.add(model.id);
        else changed.set(model.id, model);
      } catch (error) {
        // The library validates an entry only when it looks up a price.
        this.skipped.push(`${id}/${model.id}: ${(error as Error).message}`);
      }
    }
    this.removeBroadRules(listing, changed);
    const kept = previous.filter((model) => !changed.has(model.id) && !unchanged.has(model.id));
    return [...changed.values(), ...kept];
  }

  /** Returns a model's price changes, including those of announced prices and peak hours. */
  private changesOf(provider: string, entry: ModelInfo, after: PriceCatalog): PriceChange[] {
    const { id: model } = entry;
    const known = this.installed.all(provider).filter(({ id }) => id === model);
    return sampleTimes([entry, ...known], this.basis.nowMs)
      .map((atMs) => ({
        provider,
        model,
        before: this.installed.listedEntry(provider, model, new Date(atMs)),
        after: after.listedEntry(provider, model, new Date(atMs)),
      }))
      .filter((change) => !isDeepStrictEqual(change.before, change.after));
  }

  /**
   * Returns the doubts about a change from the installed catalog. A new model is compared with its
   * nearest relative.
   */
  private doubtsOf(
    change: PriceChange,
    listing: Listing,
    after: PriceCatalog,
    families: ModelFamilies,
  ): string[] {
    const before = this.installed;
    const { provider, model } = change;
    const now = new Date(this.basis.nowMs);
    const doubts = priceDoubts(change);
    if (change.before === undefined) {
      const [relative] = families.relativesOf(model);
      if (relative === undefined) return doubts;
      const estimate = before.listedEntry(provider, relative, now);
      return [...doubts, ...priceDoubts({ ...change, before: estimate }, FAMILY_FACTOR_MAX)];
    }
    // Most of a coding agent's input is cached, and would then be charged in full.
    if (change.before.cacheRead !== undefined && change.after?.cacheRead === undefined) {
      doubts.push(`${provider}/${model} has lost its price for cached input`);
    }
    doubts.push(...droppedDoubts(change));
    // A provider can withdraw a price that it had announced.
    if (this.seemsNewer(listing)) return doubts;
    const predatesRelease = this.basis.installed?.predatesRelease ?? false;
    const undone = undoneChange(change, { data: [listing], before, after, predatesRelease, now });
    return undone === undefined ? doubts : [...doubts, `the data ${undone}`];
  }

  /** Returns a doubt if the model undoes a change of the last download, or drops its prices. */
  private doubtSinceLast(
    provider: string,
    entry: ModelInfo,
    catalog: PriceCatalog,
  ): string | undefined {
    const { id: model } = entry;
    const before = this.last.entryOf(provider, model);
    const after = catalog.listedEntry(provider, model, new Date(this.basis.nowMs));
    const undone = this.last.undoneChange(provider, entry, after);
    if (undone !== undefined) return `the data ${undone}`;
    return before && droppedDoubts({ provider, model, before, after })[0];
  }

  /**
   * Skips each changed model whose name-matching rule would also capture other models. The first
   * rule that matches wins, so removing one can expose another, and the check repeats until none is
   * left.
   */
  private removeBroadRules(listing: Listing, changed: Map<string, ModelInfo>): void {
    for (let size = Infinity; changed.size > 0 && changed.size < size;) {
      size = changed.size;
      const after = this.installed.withDownload([
        { id: listing.id, models: [...changed.values()] },
      ]);
      for (const { model, doubt } of broadRules(listing, this.installed, after)) {
        if (changed.delete(model)) this.skipped.push(doubt);
      }
    }
  }
}

/**
 * Returns a doubt if prices are dropped, whose calls would be undercharged, estimated or rejected.
 */
function droppedDoubts(change: PriceChange): string[] {
  const dropped = droppedPrices(change);
  if (dropped.length === 0) return [];
  return [`${change.provider}/${change.model} has lost its prices for ${dropped.join(', ')}`];
}
