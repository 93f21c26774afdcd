/** Resolves a schema's types through its aliases (`type Caller = …`). */
import type { SchemaJson } from '@cedar-policy/cedar-wasm/nodejs';
import type { EntityPaths } from './entity-paths.js';

/** A type in Cedar's JSON schema format. `type` is a kind, such as `Set`, or a type's name. */
export interface SchemaType {
  readonly type?: string;
  /** The entity type, if `type` is `Entity`. */
  readonly name?: string;
  readonly element?: SchemaType;
  readonly required?: boolean;
  readonly attributes?: Readonly<Record<string, SchemaType>>;
}

export const ACTION_TYPE = 'Action';

export const NO_ATTRIBUTES: SchemaType = { type: 'Record' };

const PLAIN_TYPES: readonly string[] = ['String', 'Long', 'Bool', 'Boolean'];
/** The optional prefix of built-in type names. */
export const BUILT_IN = /^__cedar::/;

/** Requires a schema whose names are fully qualified. */
export class SchemaTypes {
  private readonly common = new Map<string, SchemaType>();

  constructor(schema: SchemaJson<string>) {
    for (const [namespace, { commonTypes = {} }] of Object.entries(schema)) {
      for (const [name, type] of Object.entries(commonTypes)) {
        this.common.set(inNamespace(namespace, name), type as SchemaType);
      }
    }
  }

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

  is(type: SchemaType | undefined, name: string): boolean {
    return type !== undefined && this.resolve(type).type?.replace(BUILT_IN, '') === name;
  }

  /** Returns where a value of this type has entities, or undefined if it has none. */
  entityPaths(type: SchemaType): EntityPaths | undefined {
    const { type: name, element } = this.resolve(type);
    if (name === 'Entity') return 'here';
    if (name === 'Set' && element !== undefined) {
      const each = this.entityPaths(element);
      return each === undefined ? undefined : { each };
    }
    return name === 'Record' ? this.entityPathsWithin(type) : undefined;
  }

  entityPathsWithin(record: SchemaType): ReadonlyMap<string, EntityPaths> | undefined {
    const places = new Map<string, EntityPaths>();
    for (const [name, type] of Object.entries(this.resolve(record).attributes ?? {})) {
      const within = this.entityPaths(type);
      if (within !== undefined) places.set(name, within);
    }
    return places.size === 0 ? undefined : places;
  }

  /**
   * Whether the engine parses its values the same with and without the schema: strings, integers,
   * booleans, and records and sets of these. Names that start with `__` are Cedar escapes, which
   * change parsing. Attributes listed in `others` are ignored.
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

export function inNamespace(namespace: string, name: string): string {
  return namespace === '' ? name : `${namespace}::${name}`;
}
