/**
 * The versioned envelope around journal records. A release reads `FORMAT_NEWEST` and the previous
 * format, and writes the one that storage specifies (`halo_store.write_format`), so that old and
 * new releases can run side by side in a rolling upgrade.
 *
 * Format 1 is an object, `{"v":1,"type":"device","data":{…}}`. Format 2 is an array,
 * `[2,"device",…fields]`: a third shorter and twice as fast to parse, because names are not
 * repeated. The package that owns a type defines its data in each format.
 */

import { fromJson } from '#runtime/json.js';
import { StoreError } from './store-error.js';

export const FORMAT_NEWEST = 2;
/** The oldest format that this release reads: the one that the previous release writes. */
export const FORMAT_OLDEST = FORMAT_NEWEST - 1;
/**
 * The newest format of a database. Format 3 has the envelopes of format 2, and an audit log whose
 * first records may be removed, which older releases take for damage.
 */
export const DATABASE_FORMAT_NEWEST = FORMAT_NEWEST + 1;

export type Format = 1 | 2;

export interface Envelope {
  readonly format: Format;
  readonly type: string;
  /** Format 1: an object. Format 2: the array of fields. */
  readonly data: unknown;
}

/** The envelope format that a database in this format is written in. */
export function envelopeFormatOf(databaseFormat: number): number {
  return Math.min(databaseFormat, FORMAT_NEWEST);
}

/** `data` must have the shape of the envelope's format. */
export function encodeEnvelope(envelope: Envelope): string {
  if (envelope.format === 1) {
    return JSON.stringify({ v: 1, type: envelope.type, data: envelope.data });
  }
  return JSON.stringify([2, envelope.type, ...(envelope.data as unknown[])]);
}

/**
 * Encodes named fields in the given format. Use null for an absent value. Format 2 depends on their
 * order, so add new fields last.
 */
export function encodeFields(
  format: Format,
  type: string,
  fields: Readonly<Record<string, unknown>>,
): string {
  const data = format === 2 ? Object.values(fields) : fields;
  return encodeEnvelope({ format, type, data });
}

/** The values that `encodeFields` wrote. `names` must be in the same order. */
export function decodedFields({ format, data }: Envelope, names: readonly string[]): unknown[] {
  if (format === 2) return data as unknown[];
  return names.map((name) => (data as Readonly<Record<string, unknown>>)[name]);
}

/** Throws `StoreError` `incompatible` for a format or a shape that this binary does not know. */
export function decodeEnvelope(body: string): Envelope {
  let value: unknown;
  try {
    value = fromJson(body);
  } catch (cause) {
    throw new StoreError('incompatible', 'A stored record is not valid JSON.', { cause });
  }
  if (Array.isArray(value)) {
    // By index: destructuring an array costs a fifth of a replay.
    const format: unknown = value[0];
    const type: unknown = value[1];
    if (isReadable(format, 2) && typeof type === 'string') {
      return { format: 2, type, data: value.slice(2) };
    }
    throw unknownFormat(format);
  }
  const { v, type, data } = (value ?? {}) as Record<string, unknown>;
  if (isReadable(v, 1) && typeof type === 'string') return { format: 1, type, data };
  throw unknownFormat(v);
}

function isReadable(format: unknown, shape: Format): boolean {
  return format === shape && shape >= FORMAT_OLDEST && shape <= FORMAT_NEWEST;
}

function unknownFormat(format: unknown): StoreError {
  const seen = typeof format === 'number' ? String(format) : 'unreadable';
  return new StoreError(
    'incompatible',
    `A stored record has envelope format ${seen}; this release reads formats ${FORMAT_OLDEST} ` +
      `to ${FORMAT_NEWEST}.`,
  );
}
