/**
 * Exposes temporary access grants to policies as `principal.grants`, a set of records with a kind
 * and an item. The server supplies it wherever the schema declares it that way.
 */
import type { Json, JsonObject } from '#audit/format/canonical-json.js';
import type { SchemaType, SchemaTypes } from '../analysis/schema-types.js';

export interface Granted {
  readonly kind: string;
  readonly item: string;
}

export const GRANTS = 'grants';

/**
 * Whether an entity type has `grants` as `Set<{ kind: String, item: String }>`. With any other
 * type, it is an ordinary attribute.
 */
export function declaresGrants(types: SchemaTypes, shape: SchemaType): boolean {
  const grants = types.resolve(shape).attributes?.[GRANTS];
  if (grants === undefined) return false;
  const { element } = types.resolve(grants);
  if (!types.is(grants, 'Set') || element === undefined) return false;
  const { attributes = {} } = types.resolve(element);
  const { kind, item, ...others } = attributes;
  const isValid = [kind, item].every((one) => types.is(one, 'String') && one?.required !== false);
  return isValid && Object.keys(others).length === 0;
}

/** Merges the permanent grants from `halos.yaml` with the temporary ones. */
export function withGrants(
  attrs: JsonObject,
  declared: JsonObject | undefined,
  granted: readonly Granted[],
): JsonObject {
  const always = (declared?.[GRANTS] ?? []) as readonly Json[];
  return { ...attrs, [GRANTS]: [...always, ...granted.map(({ kind, item }) => ({ kind, item }))] };
}
