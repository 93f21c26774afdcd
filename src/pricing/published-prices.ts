/**
 * Looks up a model's list prices in the data that `@pydantic/genai-prices` ships, without network
 * access. Import it dynamically: the data is large, and many configurations do not need it.
 */
import { calcPrice, findProvider, type ModelPrice } from '@pydantic/genai-prices';
import { dependencyVersion } from '../command-line/version.js';
import type { PriceEntry, RatesEntry, TierEntry } from './price-file.js';

const PACKAGE = '@pydantic/genai-prices';
const TOOLS = { web_search: 'web_searches_kcount', file_search: 'storage_searches_kcount' };
const CACHE_RATES = {
  cacheRead: 'cache_read_mtok',
  cacheWrite: 'cache_write_mtok',
  cacheWrite1h: 'cache_write_1h_mtok',
};

export interface PublishedPrice {
  readonly entry: PriceEntry;
  readonly contextWindow: number | undefined;
  /** The package and its version, for a comment in the price file. */
  readonly source: string;
}

/** The IDs of a provider's current models. */
export function publishedModels(provider: string): string[] {
  const { models = [] } = findProvider({ providerId: provider }) ?? {};
  return models.filter(({ deprecated }) => !deprecated).map(({ id }) => id);
}

/** Undefined if the data has no token prices for it. `provider` is an ID such as `openai`. */
export function publishedPrice(provider: string, model: string): PublishedPrice | undefined {
  const find = (priceContext = {}) => calcPrice({}, model, { providerId: provider, priceContext });
  const found = find();
  if (found === null) return undefined;
  // A model that is priced in another unit, such as minutes of audio, must not look free.
  const { input_mtok: input, ...others } = found.model_price;
  if (input === undefined && Object.values(others).some(Boolean)) return undefined;
  const standard = tierOf(found.model_price);
  const tiers = (found.model.price_variants ?? []).flatMap(({ when }): [string, TierEntry][] => {
    const name = when['service_tier'];
    if (name === undefined || name === 'default') return [];
    return [[name, tierOf(find(when)?.model_price ?? found.model_price)]];
  });
  const tools = listed(TOOLS, found.model_price, 0);
  return {
    entry: {
      ...standard,
      ...(tiers.length === 0 ? {} : { tiers: Object.fromEntries(tiers) }),
      ...(Object.keys(tools).length === 0 ? {} : { tools }),
    },
    contextWindow: found.model.context_window ?? undefined,
    source: `${PACKAGE} ${dependencyVersion(PACKAGE)}`,
  };
}

/** The price of the first of these pairs of provider and model that has one. */
export function firstPublishedPrice(
  names: readonly (readonly [provider: string, model: string])[],
): PublishedPrice | undefined {
  return names.map((pair) => publishedPrice(...pair)).find(Boolean);
}

/**
 * Merges several long-context price steps into one, with the lowest threshold and the highest
 * prices.
 */
function tierOf(prices: ModelPrice): TierEntry {
  const starts = Object.values(prices).flatMap((price) =>
    typeof price === 'object' ? price.tiers.map(({ start }) => start) : [],
  );
  if (starts.length === 0) return ratesOf(prices, 0);
  const long = ratesOf(prices, Number.POSITIVE_INFINITY);
  return { ...ratesOf(prices, 0), longContext: { above: Math.min(...starts), ...long } };
}

function ratesOf(prices: ModelPrice, inputTokens: number): RatesEntry {
  return {
    input: priceAt(prices['input_mtok'], inputTokens) ?? 0,
    output: priceAt(prices['output_mtok'], inputTokens) ?? 0,
    ...listed(CACHE_RATES, prices, inputTokens),
  };
}

function listed(
  keys: Readonly<Record<string, string>>,
  prices: ModelPrice,
  inputTokens: number,
): Record<string, number> {
  return Object.fromEntries(
    Object.entries(keys).flatMap(([name, key]) => {
      const price = priceAt(prices[key], inputTokens);
      return price === undefined ? [] : [[name, price]];
    }),
  );
}

function priceAt(price: ModelPrice[string], inputTokens: number): number | undefined {
  if (typeof price !== 'object') return price;
  const reached = price.tiers.filter(({ start }) => inputTokens > start);
  return Math.max(price.base, ...reached.map((step) => step.price));
}
