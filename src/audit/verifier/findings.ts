import { DEPTH_MAX } from '../format/format.js';
import { canonicalForm, type JsonValue } from './canonical-form.js';
import type { UnmetCheckpoint } from './pinned-checkpoint.js';

/** The checks that a finding can name. `docs/reference/audit-format.md` describes them. */
export const CHECKS = [
  'line',
  'version',
  'fields',
  'canonical',
  'beginning',
  'seq',
  'prev_hash',
  'hash',
  'kind',
  'genesis',
  'key_id',
  'checkpoint',
  'key_rotated',
  'restore_accepted',
  'signature',
  'columns',
  'segment',
  'pinned_checkpoint',
  'outbox',
  'pinned_key',
  'head',
  'end',
] as const;
export type Check = (typeof CHECKS)[number];

/**
 * - `tampered`: the log violates its own rules or a pin.
 * - `incomplete`: the records are valid, but the beginning or end is missing.
 * - `unreadable`: the format is newer than this verifier.
 */
export type Status = 'verified' | 'tampered' | 'incomplete' | 'unreadable';

/** The first problem found. */
export interface Finding {
  readonly status: Exclude<Status, 'verified'>;
  /** The record's actual or expected sequence number. */
  readonly seq: number;
  readonly check: Check;
  readonly expected: string;
  readonly found: string;
}

export interface VerificationResult {
  readonly status: Status;
  /**
   * True if there are pins, all are satisfied, and every signature was checked or is covered by the
   * pinned checkpoint. Otherwise the log is only known to be self-consistent.
   */
  readonly isPinned: boolean;
  /** The number of records; if `tampered` or `unreadable`, only those before the finding. */
  readonly records: number;
  /** The log's ID, if its genesis or a checkpoint provides it. */
  readonly chain?: string;
  /** The last record; absent if `tampered` or `unreadable`. */
  readonly head?: { readonly seq: number; readonly hash: string };
  /** For a database, the events still in the outbox, whose authenticity is not verified. */
  readonly pending?: number;
  readonly finding?: Finding;
  /** Set if the end is missing as well as the beginning. */
  readonly endFinding?: Finding;
  /**
   * The range of records whose signatures could not be checked, because their key is in the missing
   * beginning. Later records are checked with the keys that these records introduce.
   */
  readonly unchecked?: { readonly from: number; readonly to: number };
  /** The records before the input, which a signed event removed. They were not checked. */
  readonly removed?: { readonly from: number; readonly to: number };
  /** For a verified period: its first record, and the times between which none is missing. */
  readonly period?: { readonly from: number; readonly since: string; readonly until: string };
  /** The number of accepted restores, each of which lost published records. */
  readonly restores: number;
  readonly unmetCheckpoint?: UnmetCheckpoint;
}

/** Limits the length of an untrusted value in a finding. */
const SHOWN_CHARACTERS_MAX = 80;

/** Safe for values of any size or depth. */
export function displayValue(value: unknown): string {
  const text = typeof value === 'string' ? value : formOf(value);
  if (text.length <= SHOWN_CHARACTERS_MAX) return text;
  return `${text.slice(0, SHOWN_CHARACTERS_MAX)}…`;
}

function formOf(value: unknown): string {
  if (value === undefined) return 'nothing';
  return canonicalForm(value as JsonValue, DEPTH_MAX) ?? 'a value without a canonical form';
}
