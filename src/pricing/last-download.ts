/**
 * Compares a new price download with the last accepted one, for `download-review.ts`, so that a
 * lagging mirror cannot bring back older prices. The data has no date. It counts as older if it
 * lacks models that the last download added, or returns to an earlier price, unless it also has
 * newer models. Pure.
 */
import { hash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import type { ModelInfo } from '@pydantic/genai-prices';
import { generationOf, ModelFamilies, newestFirst } from '#policy/names/model-family.js';
import { isRecord } from '#runtime/json.js';
import { lostDatedPrice, lostSuccessors } from './catalog-age.js';
import type { CatalogData } from './catalog-data.js';
import { CATALOG_PROVIDERS } from './catalog-providers.js';
import type { PriceEntry } from './price-file.js';
import type { PriceCatalog } from './published-prices.js';

/** The most digests of replaced prices, which take about 20 KB. The oldest are dropped first. */
const REPLACED_MAX = 1_000;

export class LastDownload {
  /** The new data's models that the installed catalog lacks, as `provider/model`. */
  readonly added: string[];
  private readonly addedBefore: ReadonlySet<string>;
  /** Whether the data has gained models, and so is newer, and may withdraw a model or a price. */
  private readonly hasNewerModels: boolean;
  private readonly catalog: PriceCatalog;

  /**
   * `accepted` is the last download, and `source` the new data. `addedBefore` is the last
   * download's `added`. A download that release 1.5 saved has none, so its accepted models stand
   * in.
   */
  constructor(
    private readonly installed: PriceCatalog,
    private readonly accepted: CatalogData,
    addedBefore: readonly string[] | undefined,
    private readonly replacedBefore: readonly string[],
    private readonly source: unknown,
    private readonly now: Date,
  ) {
    this.added = addedModels(installed, source);
    this.addedBefore = new Set(addedBefore ?? addedModels(installed, accepted));
    this.catalog = installed.withDownload(accepted);
    const unseen = this.added.filter((name) => !this.addedBefore.has(name));
    const gained = unseen.filter((name) => this.isLatest(name)).length;
    const lost = this.addedBefore.size - (this.added.length - unseen.length);
    this.hasNewerModels = gained > 0 && gained >= lost;
  }

  modelsOf(provider: string): readonly ModelInfo[] {
    return this.accepted.find(({ id }) => id === provider)?.models ?? [];
  }

  /** Returns the model's prices in the last download, if that had prices of its own for it. */
  entryOf(provider: string, model: string): PriceEntry | undefined {
    const isAccepted = this.modelsOf(provider).some(({ id }) => id === model);
    return isAccepted ? this.catalog.listedEntry(provider, model, this.now) : undefined;
  }

  /** Throws if the listing lacks the newest models that the last download added. */
  requireCurrent(listing: CatalogData[number]): void {
    if (this.hasNewerModels) return;
    const withdrawn = this.modelsOf(listing.id)
      .map(({ id }) => id)
      .filter((id) => this.addedBefore.has(`${listing.id}/${id}`))
      .filter((id) => !this.added.includes(`${listing.id}/${id}`));
    const [sign] = lostSuccessors(listing, { models: () => withdrawn });
    if (sign === undefined) return;
    // The provider keeps these models, so the next download is compared with them too.
    this.added.push(...withdrawn.map((id) => `${listing.id}/${id}`));
    throw new Error(`it is older than the last download: it ${sign}`);
  }

  /** Returns why `model`, whose present prices are `entry`, seems older than the last download. */
  undoneChange(
    provider: string,
    model: ModelInfo,
    entry: PriceEntry | undefined,
  ): string | undefined {
    const last = this.modelsOf(provider).find(({ id }) => id === model.id);
    if (this.hasNewerModels) return undefined;
    if (this.replacedBefore.includes(pricesDigest(provider, model))) {
      return `returns ${provider}/${model.id} to the price of an earlier download`;
    }
    if (last === undefined) return undefined;
    const isUndone =
      !isDeepStrictEqual(entry, this.entryOf(provider, model.id)) &&
      isDeepStrictEqual(entry, this.installed.listedEntry(provider, model.id, this.now));
    if (isUndone) return `returns ${provider}/${model.id} to its price before the last download`;
    return lostDatedPrice(provider, last, model, this.now);
  }

  /** Returns digests of the downloaded prices that `next` or an earlier download has replaced. */
  replacedBy(next: CatalogData): string[] {
    const digestsOf = (data: CatalogData): string[] =>
      data.flatMap(({ id, models }) => models.map((model) => pricesDigest(id, model)));
    const current = new Set(digestsOf(next));
    // A model that a new source lacks is dropped, but its price was not replaced.
    const stillListed = this.accepted.map((listing) => {
      const listed = new Set(listedIds(this.source, listing.id));
      return { ...listing, models: listing.models.filter(({ id }) => listed.has(id)) };
    });
    const all = new Set([...this.replacedBefore, ...digestsOf(stillListed)]);
    return [...all.difference(current)].slice(-REPLACED_MAX);
  }

  /**
   * Returns whether a model is the newest of its family. Old data can also list a model that is new
   * here, because it has since been retired.
   */
  private isLatest(name: string): boolean {
    const [provider = '', ...rest] = name.split('/');
    const model = rest.join('/');
    const known = this.catalog.models(provider);
    const [newest] = new ModelFamilies(known).relativesOf(model);
    if (newest !== undefined) return newestFirst(model, newest) <= 0;
    const own = generationOf(model);
    const peers = known.map(generationOf).filter((one) => one?.family === own?.family);
    const [major = 0] = own?.version ?? [];
    return major > 0 && peers.every((one) => (one?.version[0] ?? 0) <= major);
  }
}

function pricesDigest(provider: string, { id, prices }: ModelInfo): string {
  return hash('sha256', JSON.stringify([provider, id, prices]), 'base64url').slice(0, 16);
}

/**
 * Returns the models that the installed catalog lacks. It includes invalid and doubtful entries,
 * which would otherwise look new in every download.
 */
function addedModels(installed: PriceCatalog, data: unknown): string[] {
  const names = CATALOG_PROVIDERS.flatMap((provider) => {
    const known = new Set(installed.ids(provider));
    const ids = listedIds(data, provider).filter((id) => !known.has(id));
    return ids.map((id) => `${provider}/${id}`);
  });
  return [...new Set(names)];
}

function listedIds(data: unknown, provider: string): string[] {
  const listing = recordsIn(data).find(({ id }) => id === provider);
  return recordsIn(listing?.['models']).map(({ id }) => String(id));
}

function recordsIn(list: unknown): Readonly<Record<string, unknown>>[] {
  return Array.isArray(list) ? list.filter(isRecord) : [];
}
