/**
 * Parses the body of a SCIM POST, PUT or PATCH of a user into a `PersonChange` for the actor. Only
 * the attributes in `../attributes.ts` are kept. A PATCH becomes a list of edits, which the actor
 * applies to the latest stored attributes.
 */

import { NAME_LENGTH_MAX } from '#http/schema/schema.js';
import { isRecord } from '#runtime/json.js';
import { problemError } from '#runtime/problem.js';
import {
  type Attribute,
  attributeOf,
  CORE_USER,
  ENTERPRISE_ATTRIBUTES,
  ENTERPRISE_USER,
  PERSON_ATTRIBUTES,
  type StoredAttributes,
} from '../attributes.js';
import type { Edit, Where } from '../edits.js';
import { scimProblems } from '../problems.js';
import type { Condition } from './filters.js';
import { memberOf, type Operation, operationsOf, requireValue, simpleValue } from './operations.js';
import { isSchema, nameIn, pathInvalid } from './paths.js';
import { flag, onlyOne, type Received, storedValue, text, valueInvalid } from './values.js';

export interface PersonChange {
  readonly userName?: string;
  readonly active?: boolean;
  /** Null removes it. */
  readonly externalId?: string | null;
  /** Replaces all stored attributes. */
  readonly attributes?: string;
  readonly edits?: readonly Edit[];
}

export type NewPerson = PersonChange & { readonly userName: string; readonly attributes: string };

/** Read-only attributes. `schemas` is derived from the stored attributes. */
const FIXED = new Set(['id', 'meta', 'schemas', 'groups']);

/** Trims a name, and requires 1 to 256 characters without control characters. */
export function writtenName(name: string, value: unknown): string {
  const written = text(name, value ?? '').trim();
  const isSound = written.length > 0 && !/[\p{Cc}\p{Zl}\p{Zp}]/u.test(written);
  if (isSound && [...written].length <= NAME_LENGTH_MAX) return written;
  throw valueInvalid(name, `text of 1 to ${NAME_LENGTH_MAX} characters`);
}

export function externalIdOf(value: unknown): string | null {
  return value === undefined || value === null || value === ''
    ? null
    : writtenName('externalId', value);
}

/** Parses a POST or PUT body. An omitted `active` or `externalId` stays unchanged. */
export function parseUser(body: Received): NewPerson {
  const active = memberOf(body, 'active');
  const externalId = memberOf(body, 'externalId');
  return {
    userName: writtenName('userName', memberOf(body, 'userName')),
    ...(active === undefined || active === null ? {} : { active: flag('active', active) }),
    ...(externalId === undefined ? {} : { externalId: externalIdOf(externalId) }),
    attributes: JSON.stringify(storedAttributesIn(body)),
  };
}

function storedAttributesIn(body: Received): StoredAttributes {
  const kept = knownAttributes(PERSON_ATTRIBUTES, body);
  const enterprise = memberOf(body, ENTERPRISE_USER);
  const extension = isRecord(enterprise) ? knownAttributes(ENTERPRISE_ATTRIBUTES, enterprise) : {};
  return Object.keys(extension).length === 0 ? kept : { ...kept, [ENTERPRISE_USER]: extension };
}

function knownAttributes(attributes: readonly Attribute[], object: Received): StoredAttributes {
  const kept: StoredAttributes = {};
  for (const [key, value] of Object.entries(object)) {
    const attribute = attributeOf(attributes, key);
    const known = attribute && storedValue(attribute, value);
    if (attribute !== undefined && known !== undefined) kept[attribute.name] = known;
  }
  return kept;
}

/** The edits that remove the whole enterprise extension. */
const WITHOUT_EXTENSION = ENTERPRISE_ATTRIBUTES.map(
  ({ name, isMany = false }): Edit => ({ op: 'remove', isEnterprise: true, name, isMany }),
);

export function parseUserPatch(body: Received): PersonChange {
  const change: { -readonly [Name in keyof PersonChange]: PersonChange[Name] } = {};
  const edits: Edit[] = [];
  for (const operation of operationsOf(body)) {
    const { op, path, isOfObject } = operation;
    requireValue(operation);
    // Another schema may have an unrelated attribute of the same name.
    const name = nameIn(CORE_USER, path);
    if (FIXED.has(name)) {
      if (isOfObject) continue;
      throw problemError(scimProblems.directory_attribute_fixed);
    }
    if (name === 'username')
      change.userName = writtenName('userName', simpleValue(operation, true));
    else if (name === 'externalid') change.externalId = externalIdOf(simpleValue(operation, false));
    else if (name === 'active') change.active = flag('active', simpleValue(operation, true));
    else if (op === 'remove' && isSchema(ENTERPRISE_USER, path)) edits.push(...WITHOUT_EXTENSION);
    else edits.push(...editsOf(operation));
  }
  return { ...change, edits };
}

/**
 * Converts an operation to edits of the stored attributes: none if its attribute is not stored. The
 * cases are, in order: a simple attribute (`title`), a sub-attribute or "part" (`name.givenName`),
 * a whole list (`emails`), a removal, a filtered list (`emails[type eq "work"]`) and an object
 * (`name`).
 */
function editsOf(operation: Operation): readonly Edit[] {
  const { op, path, value } = operation;
  const coreAttribute = attributeOf(PERSON_ATTRIBUTES, nameIn(CORE_USER, path));
  // Entra names the manager without the schema.
  const extended = nameIn(ENTERPRISE_USER, path) || nameIn(CORE_USER, path);
  const attribute = coreAttribute ?? attributeOf(ENTERPRISE_ATTRIBUTES, extended);
  if (attribute === undefined) return [];
  const { name, parts, isMany = false } = attribute;
  const edit = { op, isEnterprise: coreAttribute === undefined, name, isMany };
  if (parts === undefined) {
    return [{ ...edit, value: storedValue(attribute, simpleValue(operation, false)) }];
  }
  if (path.where !== undefined && !isMany) throw pathInvalid(`${name} is not multi-valued.`);
  const where = path.where === undefined ? {} : { where: whereOf(name, parts, path.where) };
  const editOfPart = (partName: string, partValue: unknown): readonly Edit[] => {
    const part = attributeOf(parts, partName);
    if (part === undefined) return [];
    const kept = op === 'remove' ? undefined : storedValue(part, partValue);
    return [{ ...edit, ...where, part: part.name, value: kept }];
  };
  if (path.part !== undefined) return editOfPart(path.part, value);
  if (isMany && path.where === undefined)
    return [{ ...edit, value: listValue(attribute, operation) }];
  if (op === 'remove') return [{ ...edit, ...where }];
  if (isMany) return [{ ...edit, ...where, value: memberValue(attribute, value) }];
  // Sub-attributes that the value does not name stay unchanged (RFC 7644 §3.5.2.3).
  const one = onlyOne(value);
  const named = isRecord(one) ? one : (storedValue(attribute, one) as Received | undefined);
  if (named === undefined) return [edit];
  return Object.entries(named).flatMap(([key, partValue]) => editOfPart(key, partValue));
}

/** Returns an operation's values, or undefined if it has none: a `remove` then removes them all. */
function listValue(attribute: Attribute, { value }: Operation): readonly Received[] | undefined {
  if (value === undefined || value === null) return undefined;
  const all = (storedValue(attribute, value) ?? []) as readonly Received[];
  if (all.filter((one) => one['primary'] === true).length <= 1) return all;
  throw valueInvalid(attribute.name, 'a list with at most one primary value');
}

function memberValue(attribute: Attribute, value: unknown): unknown {
  const { isMany: _list, ...one } = attribute;
  return storedValue(one, value);
}

function whereOf(
  name: string,
  parts: readonly Attribute[],
  conditions: readonly Condition[],
): Where {
  const where: Record<string, unknown> = {};
  for (const { attribute, equals } of conditions) {
    const part = attributeOf(parts, attribute);
    if (part === undefined || equals === undefined || part.name in where) {
      throw pathInvalid(`Select values of ${name} with eq, once for each sub-attribute.`);
    }
    where[part.name] = storedValue(part, equals) ?? equals;
  }
  return where;
}
