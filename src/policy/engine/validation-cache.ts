/**
 * Caches schema validation. Whether a request matches the schema depends on its types, not its
 * values, and validation takes a third of the engine's time. Once a request shape has passed, later
 * requests of that shape are evaluated without the schema.
 *
 * This is equivalent only where the schema does not affect how a value is parsed, as it does for
 * entities and for strings that represent addresses or times: see `ActionFacts.plainContexts`.
 */

import type { Json, JsonObject } from '#audit/format/canonical-json.js';

/** Bounded because callers choose the names in the context. */
export const SHAPES_MAX = 1_000;

/**
 * The same string for values with the same types and attribute names; undefined if the value must
 * always be validated.
 */
export function shapeOf(value: Json): string | undefined {
  switch (typeof value) {
    case 'string':
      return 's';
    case 'boolean':
      return 'b';
    case 'number':
      return Number.isSafeInteger(value) ? 'n' : undefined;
    default:
      return value === null ? undefined : shapeOfMembers(value);
  }
}

/** Names are quoted, so that a name cannot imitate another shape. */
function shapeOfMembers(value: JsonObject | readonly Json[]): string | undefined {
  const isSet = Array.isArray(value);
  const shapes: string[] = [];
  for (const [name, member] of Object.entries(value as JsonObject)) {
    const shape = shapeOf(member);
    if (shape === undefined) return undefined;
    shapes.push(isSet ? shape : `${JSON.stringify(name)}:${shape}`);
  }
  return isSet ? `[${[...new Set(shapes)].join()}]` : `{${shapes.join()}}`;
}
