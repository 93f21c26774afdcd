/**
 * Finds where a schema has entities inside a value. There, `{type, id}` refers to an entity and
 * user names are canonicalized; anywhere else it is a record of two strings and is left unchanged.
 */
import type { Json, JsonObject } from '#audit/format/canonical-json.js';
import { canonicalEntity } from '../request/user-name.js';

/** Entities are the value itself (`here`), in each member of a set, or in a record's members. */
export type EntityPaths =
  'here' | { readonly each: EntityPaths } | ReadonlyMap<string, EntityPaths>;

/** Canonicalizes the user names at these paths. */
function canonicalIn(value: Json, places: EntityPaths | undefined): Json {
  if (places === undefined || typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) {
    if (typeof places !== 'object' || !('each' in places)) return value;
    return (value as readonly Json[]).map((one) => canonicalIn(one, places.each));
  }
  const members = value as JsonObject;
  if (places === 'here') return canonicalReference(members);
  return places instanceof Map ? canonicalMembers(members, places) : value;
}

export function canonicalMembers(
  members: JsonObject,
  places: ReadonlyMap<string, EntityPaths> | undefined,
): JsonObject {
  if (places === undefined) return members;
  // Unlike assignment, `fromEntries` keeps `__proto__` as an ordinary member.
  return Object.fromEntries(
    Object.entries(members).map(([name, value]) => [name, canonicalIn(value, places.get(name))]),
  );
}

/** Cedar reads `{type, id}` and `{__entity: {type, id}}` alike. */
function canonicalReference(reference: JsonObject): JsonObject {
  const { type, id, __entity: written } = reference;
  if (written !== undefined) return { ...reference, __entity: canonicalIn(written, 'here') };
  return typeof type === 'string' && typeof id === 'string'
    ? canonicalEntity({ ...reference, type, id })
    : reference;
}
