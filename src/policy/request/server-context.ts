/**
 * Context values that the server supplies where the schema declares them: the caller and the time.
 * Callers cannot set them.
 */
import type { Json, JsonObject } from '#audit/format/canonical-json.js';
import { MINUTE_MS, SECOND_MS } from '#runtime/time/units.js';
import type { SchemaType, SchemaTypes } from '../analysis/schema-types.js';
import type { EntityUid } from '../entity-uid.js';

export type ServerName = 'caller' | 'now' | 'hour';

interface Declaration {
  /** The required type, for error messages. */
  readonly as: string;
  fits(types: SchemaTypes, type: SchemaType): boolean;
}

const DECLARATIONS: Readonly<Record<ServerName, Declaration>> = {
  caller: {
    as: '{type: String, id: String}',
    fits: (types, type) => {
      const { type: callerType, id } = types.resolve(type).attributes ?? {};
      return types.is(callerType, 'String') && types.is(id, 'String');
    },
  },
  now: { as: 'datetime', fits: (types, type) => types.is(type, 'datetime') },
  hour: { as: 'Long', fits: (types, type) => types.is(type, 'Long') },
};
const NAMES = Object.keys(DECLARATIONS) as ServerName[];

/** The server-supplied names that a context declares, and errors for those with a wrong type. */
export function serverNamesOf(
  types: SchemaTypes,
  context: SchemaType,
): { readonly declared: readonly ServerName[]; readonly faults: ReadonlyMap<ServerName, string> } {
  const attributes = types.resolve(context).attributes ?? {};
  const declared = NAMES.filter((name) => Object.hasOwn(attributes, name));
  const wrong = declared.filter((name) => {
    const type = attributes[name];
    return type !== undefined && !DECLARATIONS[name].fits(types, type);
  });
  const faults = wrong.map((name) => {
    return [name, `context.${name} with a type other than ${DECLARATIONS[name].as}`] as const;
  });
  return { declared, faults: new Map(faults) };
}

export function withoutServerNames(context: JsonObject): JsonObject {
  if (!NAMES.some((name) => Object.hasOwn(context, name))) return context;
  const { caller: _caller, now: _now, hour: _hour, ...supplied } = context;
  return supplied;
}

export class ServerContext {
  private readonly hours: Intl.DateTimeFormat;
  /** Cached because formatting takes several microseconds. */
  private last = { minute: Number.NaN, hour: 0 };

  constructor(timeZone: string) {
    this.hours = new Intl.DateTimeFormat('en', { timeZone, hour: '2-digit', hourCycle: 'h23' });
  }

  /** Returns the context with the named values added. `atMs` is in ms since the Unix epoch. */
  added(
    supplied: JsonObject,
    names: readonly ServerName[],
    caller: EntityUid,
    atMs: number,
  ): JsonObject {
    const context: Record<string, Json> = { ...supplied };
    for (const name of names) context[name] = this.value(name, caller, atMs);
    return context;
  }

  private value(name: ServerName, { type, id }: EntityUid, atMs: number): Json {
    if (name === 'caller') return { type, id };
    if (name === 'hour') return this.hourAt(atMs);
    // Whole seconds, so that requests in the same second can share a cached result.
    const second = new Date(Math.floor(atMs / SECOND_MS) * SECOND_MS);
    return { __extn: { fn: 'datetime', arg: second.toISOString() } };
  }

  private hourAt(atMs: number): number {
    const minute = Math.floor(atMs / MINUTE_MS);
    if (minute !== this.last.minute) {
      this.last = { minute, hour: Number(this.hours.format(minute * MINUTE_MS)) };
    }
    return this.last.hour;
  }
}
