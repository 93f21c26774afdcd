/** Describes for the audit log how a downloaded model's prices differ from the installed ones. */
import type { ModelInfo, ModelPrice } from '@pydantic/genai-prices';
import { isRecord } from '#runtime/json.js';
import { PRICE_KEYS } from './catalog-data.js';

const NAMED_KEYS = Object.values(PRICE_KEYS).flatMap((group): [string, string][] =>
  Object.entries(group),
);

/** Describes the changes, such as `input $5 -> $3, output from 2027-02-01 none -> $20`. */
export function movedPrices(installed: ModelInfo | undefined, downloaded: ModelInfo): string {
  const after = namedPrices(downloaded);
  if (installed === undefined) {
    const prices = [...after].map(([name, price]) => `${name} $${price}`);
    return `new model: ${prices.join(', ')}; matches ${JSON.stringify(downloaded.match)}`;
  }
  const before = namedPrices(installed);
  const shown = (price: number | undefined): string => (price === undefined ? 'none' : `$${price}`);
  return [...new Set([...before.keys(), ...after.keys()])]
    .filter((name) => before.get(name) !== after.get(name))
    .map((name) => `${name} ${shown(before.get(name))} -> ${shown(after.get(name))}`)
    .join(', ');
}

/**
 * Returns each price that Halos uses, by a name such as `flex input above 200000 from 2027-02-01`.
 */
function namedPrices({ prices, price_variants: variants = [] }: ModelInfo): Map<string, number> {
  const standard = Array.isArray(prices) ? prices : [{ prices, constraint: undefined }];
  const tiers = variants.filter(({ when }) => Object.keys(when).join() === 'service_tier');
  return new Map([
    ...standard.flatMap((one) => pricesOf(one.prices, '', one.constraint)),
    ...tiers.flatMap((one) => pricesOf(one.prices, `${one.when['service_tier']} `, one.constraint)),
  ]);
}

function pricesOf(prices: ModelPrice, prefix: string, constraint: unknown): [string, number][] {
  const period = periodOf(constraint);
  return NAMED_KEYS.flatMap(([name, key]): [string, number][] => {
    const price = prices[key];
    if (price === undefined) return [];
    if (typeof price === 'number') return [[prefix + name + period, price]];
    const steps = price.tiers.map((step): [string, number] => [
      `${prefix}${name} above ${step.start}${period}`,
      step.price,
    ]);
    return [[prefix + name + period, price.base], ...steps];
  });
}

function periodOf(constraint: unknown): string {
  if (!isRecord(constraint)) return '';
  const { start_date: date, start_time: start, end_time: end } = constraint;
  return date === undefined ? ` from ${start} to ${end}` : ` from ${date}`;
}
