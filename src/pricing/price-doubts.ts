/**
 * Decides whether a change to one model's prices is plausible, before a catalog update or a
 * download is accepted. A doubt is a sentence that explains why it is not.
 */
import type { PriceEntry } from './price-file.js';

/**
 * The largest plausible factor. Providers have cut prices to a fifth; a change in units is 1,000.
 */
const FACTOR_MAX = 10;

export interface PriceChange {
  readonly provider: string;
  readonly model: string;
  /** The current prices; absent for a new model. */
  readonly before?: PriceEntry | undefined;
  /** The new prices; absent if the model has lost its price. */
  readonly after?: PriceEntry | undefined;
}

export function priceDoubts(
  { provider, model, before, after }: PriceChange,
  factorMax = FACTOR_MAX,
): string[] {
  const name = `${provider}/${model}`;
  if (after === undefined) return [];
  if (before === undefined) return after.input + after.output === 0 ? [`${name} is free`] : [];
  const earlier = pricesIn(before);
  return [...pricesIn(after)].flatMap(([kind, price]) => {
    // A new tier is compared with the standard one. A free preview may get any price.
    const old = (earlier.get(kind) ?? earlier.get(kind.replace(/^.*\./, ''))) || price;
    const isNear = price <= old * factorMax && old <= price * factorMax;
    return isNear ? [] : [`the ${kind} price of ${name} changes from $${old} to $${price}`];
  });
}

/**
 * Returns the optional parts of `before` that `after` lacks, such as `longContext` or `tiers.flex`.
 */
export function droppedPrices({ before, after }: Pick<PriceChange, 'before' | 'after'>): string[] {
  if (before === undefined || after === undefined) return [];
  const kept = optionalParts(after);
  return optionalParts(before).filter((part) => !kept.includes(part));
}

function optionalParts({ longContext, tiers = {}, tools = {} }: PriceEntry): string[] {
  return [
    ...(longContext === undefined ? [] : ['longContext']),
    ...Object.keys(tiers).map((tier) => `tiers.${tier}`),
    ...Object.keys(tools).map((tool) => `tools.${tool}`),
  ];
}

/** Returns every price of an entry, by a path such as `tiers.flex.input`. */
export function pricesIn(entry: object, prefix = ''): Map<string, number> {
  return new Map(
    Object.entries(entry).flatMap(([key, value]): [string, number][] => {
      if (typeof value === 'object') return [...pricesIn(value, `${prefix}${key}.`)];
      return key === 'above' ? [] : [[prefix + key, value]];
    }),
  );
}
