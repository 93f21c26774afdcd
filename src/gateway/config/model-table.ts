/** The models of a configuration: those that it names, and those that its patterns match. */
import { ALIAS_SUFFIX } from '../../client/catalog.js';
import type { CatalogData } from '../../pricing/catalog-data.js';
import { Price } from '../../pricing/price.js';
import type { Prices } from '../../pricing/price-file.js';
import type { PriceCatalog } from '../../pricing/published-prices.js';
import type { Dialect } from '../../pricing/usage.js';
import { isSameModel } from '../../runtime/text/aliases.js';
import type { ConfigFile } from './config-file.js';
import type { Model, Provider } from './model.js';
import { ModelAliases } from './model-aliases.js';
import { ModelPrices, ownName } from './model-prices.js';

/** One provider of a model. `model` is its name there; `*` stands for the requested name. */
interface Server {
  readonly provider: Provider;
  readonly model?: string | undefined;
}

/** An entry of `models`, with at least one provider. All of them have the same dialect. */
export interface Entry extends Omit<ConfigFile['models'][number], 'provider' | 'providers'> {
  readonly servers: readonly Server[];
}

/** The catalog has no output limits. Both defaults are high, because they size holds. */
const OUTPUT_TOKENS_DEFAULT = 128_000;
const INPUT_TOKENS_DEFAULT = 1_000_000;
/** Callers choose the names, so the cache is emptied when it is full. */
const RESOLVED_MAX = 1_000;
/**
 * The text that `*` can match: lowercase, without special characters. Otherwise a provider that
 * ignores case, or decodes or trims names, could serve a model under a spelling that kills and
 * policies miss.
 */
const WILDCARD = /^(?:[a-z0-9._-]{0,99}[a-z0-9])?(?:@\d{8})?$/;

export function isPattern(name: string): boolean {
  return name.endsWith('*');
}

function dialectOf({ servers }: Entry): Dialect {
  return (servers[0] as Server).provider.dialect;
}

function matches({ name: pattern }: Entry, name: string): boolean {
  const prefix = pattern.slice(0, -1);
  return name !== '' && name.startsWith(prefix) && WILDCARD.test(name.slice(prefix.length));
}

/**
 * Iteration yields the named models and the catalog's matches. `get` also resolves any other name
 * that a pattern matches. A dated alias gets the `name` of its model, so that permits, prices and
 * reports cover it, and keeps its own as `providerModel`.
 */
export class ModelTable extends Map<string, Model> {
  /** One for each entry of the file, including patterns. */
  readonly declared: readonly Model[];
  readonly aliases: ModelAliases;
  private readonly named: ReadonlyMap<string, Entry>;
  /** The longest first. */
  private readonly patterns: readonly Entry[];
  private readonly modelPrices: ModelPrices;
  private readonly resolved = new Map<string, Model>();

  static async open(
    entries: readonly Entry[],
    prices: Prices | undefined,
    update?: CatalogData,
  ): Promise<ModelTable> {
    const isNeeded = entries.some((one) => isPattern(one.name) || !one.maxInputTokens);
    const library = isNeeded ? await import('../../pricing/published-prices.js') : undefined;
    return new ModelTable(entries, prices, library && new library.PriceCatalog(update));
  }

  private constructor(
    entries: readonly Entry[],
    private readonly prices: Prices | undefined,
    private readonly catalog: PriceCatalog | undefined,
  ) {
    super();
    this.modelPrices = new ModelPrices(prices, catalog);
    this.named = new Map(entries.map((entry) => [entry.name, entry]));
    this.patterns = entries
      .filter(({ name }) => isPattern(name))
      .sort((one, other) => other.name.length - one.name.length);
    this.declared = entries.map((entry) => this.modelOf(entry));
    for (const model of this.declared) if (!isPattern(model.name)) this.set(model.name, model);
    this.aliases = new ModelAliases([...this.values()]);
    for (const dialect of new Set(this.patterns.map(dialectOf))) {
      for (const id of catalog?.models(dialect) ?? []) {
        const model = this.get(id);
        if (model?.name === id && model.price && !model.fallback && !model.estimatedFrom)
          this.set(id, model);
      }
    }
  }

  override get(name: string): Model | undefined {
    return super.get(name) ?? this.resolved.get(name) ?? this.resolve(name);
  }

  private resolve(requested: string): Model | undefined {
    const pattern = this.patterns.find((one) => matches(one, requested));
    if (pattern === undefined) return undefined;
    const name = this.undated(requested, dialectOf(pattern));
    const entry = this.named.get(name) ?? {
      ...pattern,
      name,
      outputCap: this.lowestCap(requested, pattern),
    };
    const { providerModel = name === requested ? undefined : requested } = entry;
    const model = this.modelOf({ ...entry, providerModel }, pattern, providerModel === requested);
    if (this.resolved.size >= RESOLVED_MAX) this.resolved.clear();
    this.resolved.set(requested, model);
    return model;
  }

  /** A pattern must not bypass the cap that an entry sets on another name of the model. */
  private lowestCap(requested: string, pattern: Entry): number | undefined {
    const caps = [...this.named.values()]
      .filter((one) => one.outputCap !== undefined)
      .filter((one) => one === pattern || isSameModel(one.name, requested))
      .flatMap(({ outputCap }) => outputCap ?? []);
    return caps.length === 0 ? undefined : Math.min(...caps);
  }

  /** Adds `-0` where the catalog does: `claude-sonnet-4-20250514` becomes `claude-sonnet-4-0`. */
  private undated(requested: string, dialect: Dialect): string {
    const name = requested.replace(ALIAS_SUFFIX, '') || requested;
    return this.catalog?.models(dialect).includes(`${name}-0`) ? `${name}-0` : name;
  }

  /** Providers without a price are left out, unless none has one. */
  private modelOf(entry: Entry, matched?: Entry, isAlias = false): Model {
    const all = entry.servers.map((server) => this.servedBy(server, entry, matched, isAlias));
    const candidates = all.filter(({ price }) => price !== undefined);
    const first = (candidates[0] ?? all[0]) as Model;
    return candidates.length < 2 ? first : { ...first, candidates };
  }

  private servedBy(server: Server, whole: Entry, matched?: Entry, isAlias = false): Model {
    const { servers: _, ...entry } = whole;
    const { name, providerModel = name } = entry;
    const { provider, model: template } = server;
    const own = ownName({ template, providerModel });
    const pattern = matched ?? this.patterns.find((one) => matches(one, name));
    const { rates, priceSource, estimatedFrom, contextWindow } = this.modelPrices.find({
      provider,
      template,
      name,
      providerModel,
      isAlias,
      pattern: pattern?.name,
      isAutomatic: pattern !== undefined || isPattern(name) || !entry.maxInputTokens,
    });
    const gaps = this.prices?.estimates ? 'gaps' : 'none';
    const isGuess = estimatedFrom !== undefined || (priceSource === 'fallback' && gaps !== 'none');
    const estimates = isGuess ? 'all' : gaps;
    return {
      ...entry,
      ...(own !== undefined && { providerModel: own }),
      provider,
      maxInputTokens: entry.maxInputTokens ?? contextWindow ?? INPUT_TOKENS_DEFAULT,
      maxOutputTokens: entry.maxOutputTokens ?? OUTPUT_TOKENS_DEFAULT,
      price: rates && new Price(rates, provider.dialect, provider.priceFactor, estimates),
      rates,
      priceSource,
      estimatedFrom,
      fallback: priceSource === 'fallback',
      pattern: this.named.has(name) ? undefined : pattern?.name,
    };
  }
}
