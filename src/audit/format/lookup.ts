/**
 * Search criteria for audit records: time, and marks (substrings that appear verbatim, because
 * records are canonical). An index may return false positives for a mark but never false negatives;
 * the record itself is authoritative.
 */
import { crc32 } from 'node:zlib';
import { fromJson } from '#runtime/json.js';
import { canonicalJson, type Json } from './canonical-json.js';

/** A record must match every criterion that is set. */
export interface EvidenceFilter {
  readonly kind?: string;
  /** The principal of a decision. Users have their canonical names. */
  readonly principal?: { readonly type: string; readonly id: string };
  /** `allow`, `deny` or `needs_approval`. */
  readonly decision?: string;
  /** Milliseconds since the Unix epoch. `fromMs` is inclusive, and `untilMs` exclusive. */
  readonly fromMs?: number;
  readonly untilMs?: number;
}

/** One mark per searchable field; '' if the field is absent. */
export type Marks = readonly [kind: string, principal: string, decision: string];

export interface RecordMarks {
  readonly ref: string;
  readonly atMs: number;
  readonly marks: Marks;
}

/** Returns undefined for a damaged record. */
export function marksOf(text: string): RecordMarks | undefined {
  try {
    const { at, ref, kind, data } = fromJson(text) as {
      readonly at: string;
      readonly ref: string;
      readonly kind: string;
      readonly data: Readonly<Record<string, Json | undefined>>;
    };
    const { principal, decision } = data;
    return { ref, atMs: Date.parse(at) || 0, marks: marks({ kind, principal, decision }) };
  } catch {
    return undefined;
  }
}

/** The marks that a matching record must have; '' matches anything. */
export function marksWanted({ kind, principal, decision }: EvidenceFilter): Marks {
  const { type, id } = principal ?? {};
  const entity = type === undefined || id === undefined ? undefined : { type, id };
  return marks({ kind, principal: entity, decision });
}

function marks(fields: Readonly<Record<string, Json | undefined>>): Marks {
  const mark = (name: string): string => {
    const value = fields[name];
    return value === undefined ? '' : `"${name}":${canonicalJson(value)}`;
  };
  return [mark('kind'), mark('principal'), mark('decision')];
}

/** A damaged record matches no filter. */
export function isWanted(text: string, filter: EvidenceFilter): boolean {
  const found = marksOf(text);
  if (found === undefined) return false;
  const { fromMs = -Infinity, untilMs = Infinity } = filter;
  const wanted = marksWanted(filter);
  const isInTime = found.atMs >= fromMs && found.atMs < untilMs;
  return isInTime && wanted.every((mark, at) => mark === '' || mark === found.marks[at]);
}

/** The hash under which an index stores a mark or a ref. 0 is reserved for the empty string. */
export function indexNumber(text: string): number {
  return text === '' ? 0 : crc32(text) || 1;
}
