/** Finds a model's price: in the price file, in the catalog, by its family, or the fallback. */
import { isOtherVersion, ModelFamilies } from '#pricing/model-family.js';
import type { PriceEntry, Prices } from '#pricing/price-file.js';
import type { PriceCatalog, PublishedPrice } from '#pricing/published-prices.js';
import type { Dialect } from '#pricing/usage.js';
import { catalogNames, vendorOf } from '../clouds/cloud.js';
import type { Model, Provider } from './model.js';

export interface PricedModel {
  readonly provider: Provider;
  /** Its name at this provider, if the provider's entry has one; `*` stands for `providerModel`. */
  readonly template: string | undefined;
  readonly name: string;
  readonly providerModel: string;
  readonly cloudId: string | undefined;
  /** `providerModel` is a dated name that the caller requested. */
  readonly isAlias: boolean;
  readonly pattern: string | undefined;
  /** Otherwise only the price file's own entries apply. */
  readonly isAutomatic: boolean;
}

export interface FoundPrice extends Pick<Model, 'rates' | 'priceSource' | 'estimatedFrom'> {
  readonly contextWindow?: number | undefined;
}

export class ModelPrices {
  private readonly families = new Map<Dialect, ModelFamilies>();

  constructor(
    private readonly prices: Prices | undefined,
    private readonly catalog: PriceCatalog | undefined,
  ) {}

  find(model: PricedModel): FoundPrice {
    const listed = this.listed(model);
    if (listed.rates !== undefined || !model.isAutomatic) return listed;
    const estimated = this.prices?.estimates ? this.estimated(model) : undefined;
    const { fallback } = this.prices ?? {};
    return estimated ?? { rates: fallback, priceSource: fallback && 'fallback' };
  }

  private listed(model: PricedModel): FoundPrice {
    const { provider, name, providerModel, isAlias, pattern } = model;
    const own = ownName(model);
    const shared = isAlias ? [providerModel, name] : [name, providerModel];
    const written = this.written([`${provider.name}/${name}`, own, ...shared, pattern]);
    const published = this.published(model);
    const rates = written ?? published?.entry;
    const priceSource = rates && (written ? 'file' : 'catalog');
    return { rates, priceSource, contextWindow: published?.contextWindow };
  }

  private written(keys: readonly (string | undefined)[]): PriceEntry | undefined {
    return keys.map((key) => this.prices?.byModel.get(key ?? '')).find(Boolean);
  }

  private published(model: PricedModel): PublishedPrice | undefined {
    const { provider, name, providerModel, isAutomatic } = model;
    if (!isAutomatic || name.endsWith('*')) return undefined;
    const own = ownName(model);
    const ids = provider.cloud && own ? [own, providerModel] : [providerModel];
    // With a `priceFactor`, the vendor's list price comes first.
    if (model.cloudId && provider.priceFactor === undefined) ids.unshift(model.cloudId);
    for (const [seller, id] of ids.flatMap((one) => catalogNames(provider, one))) {
      const found = this.catalog?.price(seller, id);
      // Some rules of the catalog match by prefix, and so take later versions for their own model.
      if (found && !(this.prices?.estimates && isOtherVersion(found.id, id))) return found;
    }
    return undefined;
  }

  /** The context window is not copied: a newer model's may be larger, and it bounds holds. */
  private estimated(model: PricedModel): FoundPrice | undefined {
    if (model.name.endsWith('*')) return undefined;
    const families = this.familiesOf(vendorOf(model.providerModel, model.provider.dialect));
    const template = model.template?.includes('*') ? model.template : undefined;
    const names = [ownName(model) ?? model.providerModel, model.providerModel];
    // A new snapshot most likely costs as much as its own model.
    const undated = model.isAlias ? [model.name] : [];
    for (const name of [...undated, ...names.flatMap((one) => families.relativesOf(one))]) {
      const { rates, priceSource } = this.listed({ ...model, template, name, providerModel: name });
      if (rates !== undefined) return { rates, priceSource, estimatedFrom: name };
    }
    return undefined;
  }

  private familiesOf(dialect: Dialect): ModelFamilies {
    let families = this.families.get(dialect);
    if (families === undefined) {
      // A key such as `aws/claude-sonnet-4-6` names a provider first.
      const written = [...(this.prices?.byModel.keys() ?? [])].map((key) =>
        key.replace(/^.*\//, ''),
      );
      families = new ModelFamilies([...(this.catalog?.models(dialect) ?? []), ...written]);
      this.families.set(dialect, families);
    }
    return families;
  }
}

export function ownName({
  template,
  providerModel,
}: Pick<PricedModel, 'template' | 'providerModel'>): string | undefined {
  return template?.replace('*', () => providerModel);
}
