/** Finds a catalog price from a model's name alone, for a server that the catalog does not know. */
import { isSameModel } from '#policy/names/aliases.js';
import { CATALOG_PROVIDERS } from '#pricing/catalog-providers.js';
import type { PriceCatalog, PublishedPrice } from '#pricing/published-prices.js';

/**
 * How many other prices resellers may list before a name is ambiguous. One reseller's discount
 * leaves no doubt about a list price, while open models have many prices.
 */
const OTHER_PRICES_MAX = 1;

/**
 * Returns the list price of `VENDOR/MODEL`, or of a name that shows its maker, unless ambiguous.
 */
export function priceByName(catalog: PriceCatalog, name: string): PublishedPrice | undefined {
  const [, prefix, model = name] = /^([^/]+)\/(.+)$/.exec(name) ?? [];
  const vendor = prefix === undefined ? catalog.makerOf(name) : catalog.providerNamed(prefix);
  const found = vendor && exactPrice(catalog, vendor, model);
  if (!found) return undefined;
  const prices = new Set(
    CATALOG_PROVIDERS.flatMap((seller) => exactPrice(catalog, seller, name) ?? []).map(ratesOf),
  );
  prices.delete(ratesOf(found));
  return prices.size > OTHER_PRICES_MAX ? undefined : found;
}

/**
 * Returns the seller's price for the name. It ignores a catalog rule that matches any suffix, which
 * would take `deepseek-r1:8b` for the full model.
 */
export function exactPrice(
  catalog: PriceCatalog,
  seller: string,
  name: string,
): PublishedPrice | undefined {
  const found = catalog.price(seller, name);
  if (found === undefined || isSameModel(found.id, name)) return found;
  return catalog.price(seller, `${name}-other`)?.id === found.id ? undefined : found;
}

function ratesOf({ entry }: PublishedPrice): string {
  return `${entry.input}/${entry.output}`;
}
