/** The stored catalogs: one expiring document per gateway. */
import { CATALOG_LIMITS } from '#client/catalog.js';
import { fromJson } from '#runtime/json.js';
import type { OpenUnitOfWork } from '#storage/writes/unit-of-work.js';
import type { Catalog, Publish } from './contract.js';

export const KIND = 'gateway-catalog';
/** Gateways publish every few minutes, so one that is silent for this long has stopped. */
const KEPT_MS = 20 * 60_000;

export type Stored = Omit<Catalog, 'gateway' | 'name'>;

export function publish(unit: OpenUnitOfWork, { gateway, publication }: Publish): null {
  const key = { kind: KIND, id: gateway };
  const body = unit.document(key);
  const models = merged(publication, body === undefined ? undefined : fromJson(body));
  const stored: Stored = { ...publication, models, publishedAtMs: unit.nowMs };
  unit.putDocument(key, JSON.stringify(stored), unit.nowMs + KEPT_MS);
  return null;
}

/** Adds `other`'s used models, because each gateway process reports only those it served. */
export function merged(one: Publish['publication'], other: Stored | undefined): Stored['models'] {
  const used = other?.revision === one.revision ? other.models.filter(({ used }) => used) : [];
  const all = [...one.models, ...used];
  // A model is listed once for each of its APIs.
  const distinct = new Map(all.map((model) => [`${model.dialect} ${model.name}`, model]));
  return [...distinct.values()].slice(0, CATALOG_LIMITS.models);
}
