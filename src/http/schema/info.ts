/**
 * Converts between HTTP bodies and the values that actors exchange, which are called infos. One
 * schema (a struct) describes both. They differ only in times: over HTTP a time is text,
 * `expiresAt`; in an info it is a number, `expiresAtMs`, in ms since the Unix epoch.
 */
import { instantMs, timeText } from '#runtime/time/instant.js';
import type { TimeLeaf } from './schema.js';

/** The part of a struct that these types read. `TYPE` is the type that it validates. */
export interface Described {
  readonly TYPE: unknown;
  readonly type: string;
  readonly schema: unknown;
  is(value: unknown): boolean;
}
type Shape = Readonly<Record<string, Described>>;
type Absent<T> = Extract<T, null | undefined>;

/**
 * A struct's value in the form that crosses threads. Contracts import only this type, not the
 * validators.
 */
export type Info<S extends Described> = S['schema'] extends TimeLeaf
  ? number | Absent<S['TYPE']>
  : S['schema'] extends Described
    ? ReadonlyArray<Info<S['schema']>> | Absent<S['TYPE']>
    : S['schema'] extends Shape
      ? InfoOfFields<S['schema']> | Absent<S['TYPE']>
      : S['TYPE'];

type InfoOfFields<Fields extends Shape> = Flat<
  {
    readonly [Name in keyof Fields as undefined extends Fields[Name]['TYPE']
      ? never
      : NameIn<Fields, Name>]: Info<Fields[Name]>;
  } & {
    readonly [Name in keyof Fields as undefined extends Fields[Name]['TYPE']
      ? NameIn<Fields, Name>
      : never]?: Exclude<Info<Fields[Name]>, undefined>;
  }
>;
type NameIn<
  Fields extends Shape,
  Name extends keyof Fields,
> = Fields[Name]['schema'] extends TimeLeaf ? `${Name & string}Ms` : Name;
type Flat<T> = { [Name in keyof T]: T[Name] };

/**
 * What a route's handler may return as `info`. It is looser than `Info`: a field that the response
 * omits may be undefined or null, and no list needs to be mutable.
 */
export type ResponseInfo<S extends Described> = S['schema'] extends TimeLeaf
  ? number | Absent<S['TYPE']>
  : S['schema'] extends Described
    ? ReadonlyArray<ResponseInfo<S['schema']>> | Absent<S['TYPE']>
    : S['schema'] extends Shape
      ? ResponseFields<S['schema']> | Absent<S['TYPE']>
      : DeepReadonly<S['TYPE']>;

type ResponseFields<Fields extends Shape> = Flat<
  {
    readonly [Name in keyof Fields as undefined extends Fields[Name]['TYPE']
      ? never
      : NameIn<Fields, Name>]: ResponseInfo<Fields[Name]>;
  } & {
    readonly [Name in keyof Fields as undefined extends Fields[Name]['TYPE']
      ? NameIn<Fields, Name>
      : never]?: ResponseInfo<Fields[Name]> | null;
  }
>;
type DeepReadonly<T> = T extends object ? { readonly [Key in keyof T]: DeepReadonly<T[Key]> } : T;

type Convert = (value: unknown) => unknown;
/** One direction of the conversion: how it maps times and their field names. */
interface Direction {
  readonly time: Convert;
  readonly names: (name: string, isTime: boolean) => readonly [from: string, to: string];
  readonly converters: WeakMap<Described, Convert>;
}

const AS_TEXT: Direction = {
  time: (ms) => timeText(ms as number),
  names: (name, isTime) => [isTime ? `${name}Ms` : name, name],
  converters: new WeakMap(),
};
const AS_NUMBER: Direction = {
  time: (text) => instantMs(text as string),
  names: (name, isTime) => [name, isTime ? `${name}Ms` : name],
  converters: new WeakMap(),
};

/** Builds a response body: only the struct's fields, with times as text. */
export function bodyOf<S extends Described>(struct: S): (info: Info<S>) => S['TYPE'] {
  return cachedConverter(struct, AS_TEXT);
}

/** Converts a validated request body to the input of an actor call. */
export function infoOf<S extends Described>(struct: S): (body: S['TYPE']) => Info<S> {
  return cachedConverter(struct, AS_NUMBER) as (body: S['TYPE']) => Info<S>;
}

function cachedConverter(struct: Described, direction: Direction): Convert {
  const cached = direction.converters.get(struct);
  if (cached !== undefined) return cached;
  const convert = converter(struct, direction);
  direction.converters.set(struct, convert);
  return convert;
}

function converter({ type, schema }: Described, direction: Direction): Convert {
  if (isTimeLeaf(schema)) return orAbsent(direction.time);
  if (type === 'array') {
    const convert = converter(schema as Described, direction);
    return orAbsent((list) => (list as readonly unknown[]).map(convert));
  }
  if (type !== 'object') return (value) => value;
  const fields = Object.entries(schema as Shape).map(([name, field]) => {
    const [from, to] = direction.names(name, isTimeLeaf(field.schema));
    return { from, to, convert: converter(field, direction), isNullable: field.is(null) };
  });
  return orAbsent((value) => {
    const made: Record<string, unknown> = {};
    for (const { from, to, convert, isNullable } of fields) {
      const held = (value as Readonly<Record<string, unknown>>)[from];
      // Actors may return null for a field that the response omits.
      if (held !== undefined && (held !== null || isNullable)) made[to] = convert(held);
    }
    return made;
  });
}

function orAbsent(convert: Convert): Convert {
  return (value) => (value === null || value === undefined ? value : convert(value));
}

function isTimeLeaf(schema: unknown): schema is TimeLeaf {
  return typeof schema === 'object' && schema !== null && 'isTime' in schema;
}
