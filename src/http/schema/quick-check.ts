/**
 * A fast check for values that are already valid and canonical. Superstruct explains errors and
 * normalizes values, but is much slower for a value that needs neither. Without this check, a batch
 * of 100 usage records takes about twice the server CPU time (`npm run load -- usage`).
 */

import { is, type Struct } from 'superstruct';
import { isRecord } from '#runtime/json.js';

/** Whether a value is known to be valid. False means only that Superstruct must validate it. */
export type QuickCheck = (value: unknown) => boolean;

type AnyStruct = Struct<unknown, unknown>;
type Shape = Readonly<Record<string, AnyStruct>>;

/** Checks are keyed by a struct's `schema`, which `optional` preserves. */
const leaves = new WeakMap<object, QuickCheck>();
const shapes = new WeakSet<object>();
/** For a struct without a schema of its own, such as a list. `optional` preserves `entries`. */
const byEntries = new WeakMap<object, QuickCheck>();
const checks = new WeakMap<AnyStruct, QuickCheck>();

export function quickLeaf(schema: object, test: QuickCheck): void {
  leaves.set(schema, test);
}

/** Registers a schema as an object with exactly these fields. */
export function quickShape(schema: object): void {
  shapes.add(schema);
}

export function quickStruct(struct: AnyStruct, check: QuickCheck): void {
  byEntries.set(struct.entries, check);
}

/**
 * Returns a struct's check. For an unregistered struct, it passes only an absent optional value.
 */
export function quickCheck(struct: AnyStruct): QuickCheck {
  let check = checks.get(struct);
  if (check === undefined) {
    check = orAbsent(struct, byEntries.get(struct.entries) ?? checkOf(struct.schema));
    checks.set(struct, check);
  }
  return check;
}

function checkOf(schema: unknown): QuickCheck {
  if (typeof schema !== 'object' || schema === null) return () => false;
  if (!shapes.has(schema)) return leaves.get(schema) ?? (() => false);
  const fields = new Map(
    Object.entries(schema as Shape).map(([name, struct]) => [name, quickCheck(struct)]),
  );
  const needed = [...fields].filter(([, check]) => !check(undefined)).map(([name]) => name);
  return (value) => {
    if (!isRecord(value)) return false;
    const members = value as Readonly<Record<string, unknown>>;
    for (const name of Object.keys(members)) if (!fields.get(name)?.(members[name])) return false;
    return needed.every((name) => Object.hasOwn(members, name));
  };
}

function orAbsent(struct: AnyStruct, check: QuickCheck): QuickCheck {
  return is(undefined, struct) ? (value) => value === undefined || check(value) : check;
}
