/**
 * YAML reads a key with nothing under it as null. That is what remains when the last entry of a
 * list is deleted, often to remove access, so it must not invalidate the file.
 */

import type { Struct } from 'superstruct';
import { isMap, isScalar, isSeq, YAMLSeq } from 'yaml';
import { isRecord } from '../json.js';

/** Whether a key has nothing under it, or an explicit null. */
export function isEmptyNode(node: unknown): boolean {
  return node === null || (isScalar(node) && node.value === null);
}

/**
 * A copy of `value` in which an empty key is an empty list where `struct` expects a list, and is
 * absent where it expects a map. An empty key that needs a scalar stays null and fails validation.
 */
export function withEmptyKeys(value: unknown, struct: object): unknown {
  const { type, schema } = struct as Struct<unknown, unknown>;
  if (type === 'array' && Array.isArray(value)) {
    return value.map((item) => withEmptyKeys(item, schema as object));
  }
  if (type !== 'object' || !isRecord(value)) {
    return value;
  }
  const fields = new Map(Object.entries(schema as Record<string, Struct<unknown, unknown>>));
  const entries = Object.entries(value).flatMap(([key, item]) => {
    const field = fields.get(key);
    if (field === undefined) return [[key, item]];
    if (item !== null) return [[key, withEmptyKeys(item, field)]];
    return field.type === 'object' ? [] : [[key, field.type === 'array' ? [] : null]];
  });
  return Object.fromEntries(entries);
}

/** Turns every empty key below `node` into an empty list, for free-form data without a schema. */
export function fillEmptyKeys(node: unknown): void {
  if (isSeq(node)) for (const item of node.items) fillEmptyKeys(item);
  if (!isMap(node)) return;
  for (const pair of node.items) {
    if (isEmptyNode(pair.value)) pair.value = new YAMLSeq();
    else fillEmptyKeys(pair.value);
  }
}
