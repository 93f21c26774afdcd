/**
 * Exposes temporary access grants to policies as `principal.grants`, a set of records with a kind
 * and an item. The server supplies it wherever the schema declares it that way.
 */
import type { Json, JsonObject } from '../../audit-format/canonical-json.js';
import type { SchemaType, SchemaTypes } from '../analysis/schema-types.js';

/** One thing that somebody was given. */
export interface Granted {
  readonly kind: string;
  readonly item: string;
}

/** The attribute. */
export const GRANTS = 'grants';

/**
 * Whether entities of that shape declare it as `Set<{ kind: String, item: String }>`. An attribute
 * of that name and another type is the policy's own affair.
 */
export function declaresGrants(types: SchemaTypes, shape: SchemaType): boolean {
  const grants = types.resolve(shape).attributes?.[GRANTS];
  if (grants === undefined) return false;
  const { element } = types.resolve(grants);
  if (!types.is(grants, 'Set') || element === undefined) return false;
  const { attributes = {} } = types.resolve(element);
  const { kind, item, ...others } = attributes;
  const isRight = [kind, item].every((one) => types.is(one, 'String') && one?.required !== false);
  return isRight && Object.keys(others).length === 0;
}

/** What is known of an entity, with its grants: those of `halos.yaml`, and these. */
export function withGrants(
  attrs: JsonObject,
  declared: JsonObject | undefined,
  granted: readonly Granted[],
): JsonObject {
  const always = (declared?.[GRANTS] ?? []) as readonly Json[];
  return { ...attrs, [GRANTS]: [...always, ...granted.map(({ kind, item }) => ({ kind, item }))] };
}
