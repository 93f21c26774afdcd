/** The names of the verifier's checks, and its result type. */
import { DEPTH_MAX } from '../audit-format/format.js';
import { canonicalForm, type JsonValue } from './canonical-form.js';
import type { UnmetCheckpoint } from './pinned-checkpoint.js';

/**
 * What was checked when something was found. The order is that in which one record is checked;
 * `docs/reference/audit-format.md` says what each of them compares.
 */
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
/** One of them. */
export type Check = (typeof CHECKS)[number];

/**
 * How a verification ended. `tampered`: something is not as the chain's own rules or the pins say.
 * `incomplete`: what is there is right, a beginning or an end is missing. `unreadable`: a newer
 * version, which this verifier cannot judge.
 */
export type Status = 'verified' | 'tampered' | 'incomplete' | 'unreadable';

/** What is wrong first, and where. */
export interface Finding {
  readonly status: Exclude<Status, 'verified'>;
  /** The number that the record has, or should have. */
  readonly seq: number;
  readonly check: Check;
  readonly expected: string;
  readonly found: string;
}

/** The end of a verification. */
export interface VerificationResult {
  readonly status: Status;
  /**
   * Whether a pin was given, all pins were met, and every signature was checked or is covered by
   * the pinned checkpoint; otherwise the chain only vouches for itself.
   */
  readonly isPinned: boolean;
  /** How many records stand before the finding, or in all. */
  readonly records: number;
  /** The chain's id, where its beginning or a checkpoint says it. */
  readonly chain?: string;
  /** The last record that was verified. */
  readonly head?: { readonly seq: number; readonly hash: string };
  /** Of a database: how many events wait for their place, about which nothing is said. */
  readonly pending?: number;
  readonly finding?: Finding;
  /** Where the beginning is missing: that the end is, too. */
  readonly endFinding?: Finding;
  /**
   * The first and last record whose signatures could not be checked, since the beginning, and with
   * it their key, is missing. Of what follows the keys are those that these records name.
   */
  readonly unchecked?: { readonly from: number; readonly to: number };
  /** How many accepted restores are in it: each lost records that had been published. */
  readonly restores: number;
  /** Where a pinned checkpoint is not met: what is known of it. */
  readonly unmetCheckpoint?: UnmetCheckpoint;
}

/** A found value is shown for people: so much is enough, and it may be anything. */
const SHOWN_CHARACTERS_MAX = 80;

/** A value as a finding shows it, however deep it nests. */
export function displayValue(value: unknown): string {
  const text = typeof value === 'string' ? value : formOf(value);
  if (text.length <= SHOWN_CHARACTERS_MAX) return text;
  return `${text.slice(0, SHOWN_CHARACTERS_MAX)}…`;
}

function formOf(value: unknown): string {
  if (value === undefined) return 'nothing';
  return canonicalForm(value as JsonValue, DEPTH_MAX) ?? 'a value without a canonical form';
}
