/** Parses PATCH operations (RFC 7644 §3.5.2) as real SCIM clients send them. */
import { isRecord } from '#runtime/json.js';
import { problemError } from '#runtime/problem.js';
import { scimProblems } from '../problems.js';
import { isPath, type Path, pathInvalid, pathOf } from './paths.js';
import { type Received, valueInvalid } from './values.js';

/** One operation on one path. An operation without a path is split by attribute. */
export interface Operation {
  readonly op: 'add' | 'replace' | 'remove';
  readonly path: Path;
  readonly value: unknown;
  /**
   * Set if the attribute came from an object value instead of a path. Unknown and read-only
   * attributes are then ignored.
   */
  readonly isOfObject: boolean;
}

/** A schema URN, which stands for all its attributes. */
const SCHEMA = /^urn:.*:(user|group)$/i;

export function memberOf(object: Received, name: string): unknown {
  if (Object.hasOwn(object, name)) return object[name];
  const found = Object.keys(object).find((key) => key.toLowerCase() === name.toLowerCase());
  return found === undefined ? undefined : object[found];
}

export function operationsOf(body: Received): readonly Operation[] {
  const operations = memberOf(body, 'Operations');
  if (!Array.isArray(operations) || operations.length === 0) {
    throw valueInvalid('Operations', 'a non-empty list');
  }
  return operations.flatMap((one) => [...operationsIn(one)]);
}

/** One entry of `Operations`, as one operation for each attribute that it targets. */
export function* operationsIn(operation: unknown): Generator<Operation> {
  if (!isRecord(operation)) throw valueInvalid('Each of the Operations', 'an object');
  const op = parseOp(memberOf(operation, 'op'));
  const path = memberOf(operation, 'path');
  const value = memberOf(operation, 'value');
  if (typeof path === 'string' && SCHEMA.test(path.trim()) && op !== 'remove') {
    yield* splitByAttribute(op, { [path.trim()]: value });
    return;
  }
  if (typeof path === 'string' && path.trim() !== '') {
    yield { op, path: pathOf(path), value, isOfObject: false };
    return;
  }
  if (path !== undefined && path !== null && path !== '') throw valueInvalid('path', 'text');
  if (op === 'remove')
    throw problemError(scimProblems.directory_target_missing, 'remove needs a path.');
  if (!isRecord(value)) throw valueInvalid('The value of an operation without a path', 'an object');
  yield* splitByAttribute(op, value);
}

/**
 * Treats the keys of `{"name.givenName": "Ann"}` and `{"urn:…:User": {"department": "x"}}` as
 * paths. Keys that are not valid paths are ignored, like all attributes that are not stored.
 */
function* splitByAttribute(op: 'add' | 'replace', object: Received): Generator<Operation> {
  for (const [key, value] of Object.entries(object)) {
    if (!SCHEMA.test(key)) {
      if (isPath(key)) yield { op, path: pathOf(key), value, isOfObject: true };
    } else if (value === null) {
      yield { op: 'remove', path: pathOf(key), value, isOfObject: true };
    } else {
      if (!isRecord(value)) throw valueInvalid('The value of a schema', 'an object');
      for (const [name, one] of Object.entries(value)) {
        const path = `${key}:${name}`;
        if (isPath(path)) yield { op, path: pathOf(path), value: one, isOfObject: true };
      }
    }
  }
}

/** Throws if an `add` or a `replace` lacks its value, which would otherwise clear the attribute. */
export function requireValue({ op, value }: Operation): void {
  if (op !== 'remove' && value === undefined) throw valueInvalid(`The value of ${op}`, 'present');
}

/** The value for a simple attribute; null if an optional one is removed. */
export function simpleValue({ op, path, value }: Operation, isRequired: boolean): unknown {
  if (path.where !== undefined || path.part !== undefined) {
    throw pathInvalid(`${path.name} is a single value without sub-attributes.`);
  }
  if (op !== 'remove') return value;
  if (!isRequired) return null;
  throw problemError(scimProblems.directory_attribute_fixed, `${path.name} cannot be removed.`);
}

function parseOp(op: unknown): Operation['op'] {
  const word = typeof op === 'string' ? op.toLowerCase() : '';
  if (word === 'add' || word === 'replace' || word === 'remove') return word;
  throw valueInvalid('op', 'add, replace or remove');
}
