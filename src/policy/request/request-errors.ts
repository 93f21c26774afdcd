/**
 * Explains, in the caller's terms, why the engine rejected a request's attributes. The engine's own
 * errors either name no attribute or repeat its value, which a reason must never do.
 */

import type { SchemaJson } from '@cedar-policy/cedar-wasm/nodejs';
import type { Json, JsonObject } from '#audit/format/canonical-json.js';
import { isRecord } from '#runtime/json.js';
import {
  ACTION_TYPE,
  BUILT_IN,
  inNamespace,
  NO_ATTRIBUTES,
  type SchemaType,
  SchemaTypes,
} from '../analysis/schema-types.js';
import { type EntityUid, entityKey } from '../entity-uid.js';

/** `attrs` includes the resource's attributes from `halos.yaml`. */
export interface QueryAttributes {
  readonly action: EntityUid;
  readonly resource: EntityUid;
  readonly attrs: JsonObject;
  readonly context: JsonObject;
}

interface Form {
  /** Completes "must be". */
  readonly as: string;
  readonly isOf: (value: Json) => boolean;
}

const IDENTIFIER = /^[A-Za-z_]\w*$/;
const isText = (value: Json): value is string => typeof value === 'string';

const DATETIME = /^(\d{4}-\d\d-\d\d)(T([01]\d|2[0-3])(:[0-5]\d){2}(\.\d{3})?(Z|[+-]\d{4}))?$/;
const DECIMAL = /^-?\d+\.\d{1,4}$/;
/** Cedar decimals are 64-bit fixed-point numbers with four fractional digits. */
const DECIMALS_END = 922_337_203_685_478;
const DURATION = /^-?(?=\d)(\d+d)?(\d+h)?(\d+m(?!s))?(\d+s)?(\d+ms)?$/;
const BYTE = '(25[0-5]|2[0-4]\\d|1?\\d?\\d)';
const ADDRESS = new RegExp(
  `^(${BYTE}(\\.${BYTE}){3}(/(3[0-2]|[12]?\\d))?|(?=.*:)[\\da-f:.]+(/\\d{1,3})?)$`,
  'i',
);

/** String forms of the extension types. The engine reports errors that these tests miss. */
const EXTENSIONS: Readonly<Record<string, readonly [as: string, (text: string) => boolean]>> = {
  datetime: ['a datetime such as "2026-12-21" or "2026-12-21T10:00:00Z"', isDatetime],
  decimal: [
    'a decimal as text, such as "1.50", with up to four places',
    (text) => DECIMAL.test(text) && Math.abs(Number(text)) < DECIMALS_END,
  ],
  duration: ['a duration such as "1h30m"', (text) => DURATION.test(text)],
  ipaddr: ['an IP address such as "192.0.2.1" or "192.0.2.0/24"', (text) => ADDRESS.test(text)],
};

const PLAIN: Readonly<Record<string, Form>> = {
  String: { as: 'text', isOf: isText },
  Long: { as: 'a whole number', isOf: (value) => Number.isSafeInteger(value) },
  Bool: { as: 'true or false', isOf: (value) => typeof value === 'boolean' },
  Boolean: { as: 'true or false', isOf: (value) => typeof value === 'boolean' },
  Set: { as: 'a list', isOf: Array.isArray },
  Record: { as: 'an object', isOf: isRecord },
};

/** Finds the first value of a request that does not match the schema. */
export class RequestFaults {
  private readonly types: SchemaTypes;
  /** Keyed by the action's `entityKey`. */
  private readonly contexts = new Map<string, SchemaType>();
  /** Keyed by entity type. */
  private readonly shapes = new Map<string, SchemaType>();

  constructor(schema: SchemaJson<string>) {
    this.types = new SchemaTypes(schema);
    for (const [namespace, { actions, entityTypes }] of Object.entries(schema)) {
      const type = inNamespace(namespace, ACTION_TYPE);
      for (const [id, { appliesTo }] of Object.entries(actions)) {
        const context = appliesTo?.context as SchemaType | undefined;
        this.contexts.set(entityKey({ type, id }), context ?? NO_ATTRIBUTES);
      }
      for (const [name, entity] of Object.entries(entityTypes)) {
        if ('enum' in entity) continue;
        const shape = entity.shape as SchemaType | undefined;
        this.shapes.set(inNamespace(namespace, name), shape ?? NO_ATTRIBUTES);
      }
    }
  }

  of({ action, resource, attrs, context }: QueryAttributes): string | undefined {
    const contextType = this.contexts.get(entityKey(action));
    const shape = this.shapes.get(resource.type);
    const inContext = contextType && this.inRecord('context', contextType, context);
    return inContext ?? (shape && this.inRecord('resource', shape, attrs));
  }

  private inRecord(path: string, type: SchemaType, record: JsonObject): string | undefined {
    const { attributes = {} } = this.types.resolve(type);
    for (const [name, value] of Object.entries(record)) {
      const at = IDENTIFIER.test(name) ? `${path}.${name}` : `${path}[${JSON.stringify(name)}]`;
      const declared = Object.hasOwn(attributes, name) ? attributes[name] : undefined;
      if (declared === undefined) return `the schema has no ${at}`;
      const fault = this.inValue(at, declared, value);
      if (fault !== undefined) return fault;
    }
    const missing = Object.entries(attributes).find(
      ([name, { required }]) => required !== false && !Object.hasOwn(record, name),
    );
    return missing && `there is no ${path}.${missing[0]}`;
  }

  private inValue(at: string, declared: SchemaType, value: Json): string | undefined {
    if (value === null) return `${at} must not be null: leave it out`;
    const type = this.types.resolve(declared);
    const name = type.type?.replace(BUILT_IN, '') ?? '';
    const form = formOf(type);
    if (form?.isOf(value) === false) return `${at} must be ${form.as}`;
    if (name === 'Record') return this.inRecord(at, type, value as JsonObject);
    const { element } = type;
    if (name !== 'Set' || element === undefined) return undefined;
    for (const [index, one] of (value as readonly Json[]).entries()) {
      const fault = this.inValue(`${at}[${index}]`, element, one);
      if (fault !== undefined) return fault;
    }
    return undefined;
  }
}

/** The values that a type accepts. It must not be an alias. */
export function formOf({ type = '', name: entityType = '' }: SchemaType): Form | undefined {
  const name = type.replace(BUILT_IN, '');
  return name === 'Entity' ? entityForm(entityType) : (PLAIN[name] ?? extension(name));
}

/**
 * Whether the text is a valid datetime. `Date` rolls an invalid day over into the next month, so
 * the result is compared.
 */
function isDatetime(text: string): boolean {
  const day = DATETIME.exec(text)?.[1];
  const at = new Date(day ?? '');
  return !Number.isNaN(at.getTime()) && at.toISOString().startsWith(day ?? '');
}

/** The form of an entity reference. Also accepts Cedar's `__entity` wrapper. */
function entityForm(type: string): Form {
  const isOf = (value: Json): boolean => {
    if (!isRecord(value)) return false;
    const { type: actual, id } = isRecord(value['__entity'] ?? null)
      ? (value['__entity'] as JsonObject)
      : value;
    return actual === type && isText(id ?? null);
  };
  return { as: `{"type": "${type}", "id": "…"}`, isOf };
}

function extension(name: string): Form | undefined {
  const [as, isValid] = EXTENSIONS[name] ?? [];
  if (as === undefined || isValid === undefined) return undefined;
  // An object is Cedar's explicit form: a call of the type's constructor.
  return { as, isOf: (value) => isRecord(value) || (isText(value) && isValid(value)) };
}

/**
 * Truncates an engine error before the first request value. Reasons go to the audit log, and
 * masking cannot find a secret inside a sentence.
 */
export function withoutValues(message: string): string {
  const shortened = message.replace(/^(context) `\{.*\}`/s, '$1');
  return (VALUELESS.exec(shortened)?.[0] ?? '').replace(/[ ,:]+$/, '');
}

/** Allows quoted attribute, type, action and entity names. Any other quotation may be a value. */
const VALUELESS =
  /^(?:(?! extension function)[^`{]|(?<=attribute |on |type |action |for )`[^`]*`)*/;
