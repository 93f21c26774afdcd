/** Resolves a schema's types through its aliases (`type Caller = …`). */
import type { SchemaJson } from '@cedar-policy/cedar-wasm/nodejs';
import type { EntityPaths } from './entity-paths.js';

/** A type as the engine writes it: `type` is a kind of types, or the name of one. */
export interface SchemaType {
  readonly type?: string;
  /** Of an entity: its type. */
  readonly name?: string;
  readonly element?: SchemaType;
  readonly required?: boolean;
  readonly attributes?: Readonly<Record<string, SchemaType>>;
}

/** The type of all actions, behind its namespace. */
export const ACTION_TYPE = 'Action';

/** What has no attributes is a record without any. */
export const NO_ATTRIBUTES: SchemaType = { type: 'Record' };

const PLAIN_TYPES: readonly string[] = ['String', 'Long', 'Bool', 'Boolean'];
/** Before the names of built-in types, where a schema says so. */
export const BUILT_IN = /^__cedar::/;

/** Of one schema, whose names are resolved as far as namespaces go. */
export class SchemaTypes {
  private readonly common = new Map<string, SchemaType>();

  constructor(schema: SchemaJson<string>) {
    for (const [namespace, { commonTypes = {} }] of Object.entries(schema)) {
      for (const [name, type] of Object.entries(commonTypes)) {
        this.common.set(inNamespace(namespace, name), type as SchemaType);
      }
    }
  }

  /** What stands behind a name; every other type is itself. */
  resolve(type: SchemaType): SchemaType {
    const found = this.common.get(type.type ?? '');
    return found === undefined ? type : this.resolve(found);
  }

  /** The type with every alias in it replaced, and built-in names without their prefix. */
  expanded(type: SchemaType): SchemaType {
    const { type: name = '', element, attributes, ...others } = this.resolve(type);
    const members = Object.entries(attributes ?? {}).map(([key, one]) => [key, this.expanded(one)]);
    return {
      ...others,
      type: name.replace(BUILT_IN, ''),
      required: type.required !== false,
      ...(element && { element: this.expanded(element) }),
      ...(attributes && { attributes: Object.fromEntries(members) }),
    };
  }

  /** Whether that is a built-in type of that name. */
  is(type: SchemaType | undefined, name: string): boolean {
    return type !== undefined && this.resolve(type).type?.replace(BUILT_IN, '') === name;
  }

  /** Undefined: there are none. */
  entityPlaces(type: SchemaType): EntityPaths | undefined {
    const { type: name, element } = this.resolve(type);
    if (name === 'Entity') return 'here';
    if (name === 'Set' && element !== undefined) {
      const each = this.entityPlaces(element);
      return each === undefined ? undefined : { each };
    }
    return name === 'Record' ? this.entityPlacesWithin(type) : undefined;
  }

  /** `entityPlaces` of a record. */
  entityPlacesWithin(record: SchemaType): ReadonlyMap<string, EntityPaths> | undefined {
    const places = new Map<string, EntityPaths>();
    for (const [name, type] of Object.entries(this.resolve(record).attributes ?? {})) {
      const within = this.entityPlaces(type);
      if (within !== undefined) places.set(name, within);
    }
    return places.size === 0 ? undefined : places;
  }

  /**
   * Whether the engine reads its values alike with and without the schema: texts, integers,
   * booleans, and records and sets of these. Names with two underscores in front are the engine's
   * own, and change how a value is read. What a record has under `others` does not count.
   */
  isPlain(type: SchemaType, others: readonly string[] = []): boolean {
    const { type: name = '', element, attributes = {} } = this.resolve(type);
    if (PLAIN_TYPES.includes(name.replace(BUILT_IN, ''))) return true;
    if (name === 'Set') return element !== undefined && this.isPlain(element);
    return (
      name === 'Record' &&
      Object.entries(attributes).every(
        ([attribute, of]) =>
          others.includes(attribute) || (!attribute.startsWith('__') && this.isPlain(of)),
      )
    );
  }
}

/** The full name of what a namespace has under a name; that without a name is empty. */
export function inNamespace(namespace: string, name: string): string {
  return namespace === '' ? name : `${namespace}::${name}`;
}
