/**
 * The hash chain: an event gets a sequence number, its predecessor's hash, its own hash, and a
 * signature over that hash. Linking and signing are separate, because the next link needs only the
 * hash: a batch is linked under the head lock and signed in parallel.
 */
import { hash } from 'node:crypto';
import { CodedError } from '#runtime/failure.js';
import { decodeEvent } from './event.js';
import {
  CHECKPOINT_AGE_MAX_MS,
  CHECKPOINT_RECORDS_MAX,
  GENESIS_PREV_HASH,
  HASH_PREFIX,
  KIND_GENESIS,
  TIME_PATTERN,
} from './format.js';

/** The newest record of a chain; before record 0, `EMPTY_CHAIN`. */
export interface ChainHead {
  readonly seq: number;
  /** Hexadecimal. */
  readonly hash: string;
}

export const EMPTY_CHAIN: ChainHead = { seq: -1, hash: GENESIS_PREV_HASH };

/** A record that lacks only its signature. */
export interface LinkedRecord {
  readonly seq: number;
  readonly ref: string;
  readonly kind: string;
  readonly prevHash: string;
  /** Hexadecimal; its 32 bytes are what is signed. */
  readonly hash: string;
  readonly keyId: string;
  /** The record's canonical text before `hash`, between `hash` and `sig`, and after `sig`. */
  readonly text: readonly [head: string, middle: string, tail: string];
}

export interface ChainRecord {
  readonly seq: number;
  readonly ref: string;
  readonly kind: string;
  readonly prevHash: string;
  readonly hash: string;
  /** The canonical text without a newline. It is stored, exported and verified verbatim. */
  readonly text: string;
}

export interface LinkOptions {
  /** RFC 3339, UTC, milliseconds. */
  readonly chainedAt: string;
  /** The chain's current key. */
  readonly keyId: string;
}

/**
 * Links an encoded event after `head`. The result serves as the next head. Throws as `decodeEvent`
 * does, and `evidence_invalid` if record 0 is not a genesis record or another record is one.
 */
export function linkEvent(head: ChainHead, eventText: string, options: LinkOptions): LinkedRecord {
  const { chainedAt, keyId } = options;
  const { ref, kind, pieces } = decodeEvent(eventText);
  const seq = head.seq + 1;
  if ((kind === KIND_GENESIS) !== (seq === 0))
    throw invalid('the genesis record must be record 0, and record 0 must be a genesis record');
  if (!Number.isSafeInteger(seq)) throw invalid('the audit log has run out of sequence numbers');
  if (!TIME_PATTERN.test(chainedAt)) throw invalid('the append time is not an RFC 3339 timestamp');
  const [begin, ownData, ownKind, ownRef, tail] = pieces;
  const before = `${begin}"chained_at":"${chainedAt}",${ownData}`;
  const middle = `"key_id":"${keyId}",${ownKind}"prev_hash":"${head.hash}",${ownRef}"seq":${seq},`;
  const digest = hash('sha256', `${HASH_PREFIX}${before}${middle}${tail}`, 'hex');
  return {
    seq,
    ref,
    kind,
    prevHash: head.hash,
    hash: digest,
    keyId,
    text: [before, middle, tail],
  };
}

export function signedBytes(record: { readonly hash: string }): Uint8Array {
  return Buffer.from(record.hash, 'hex');
}

export function sealRecord(record: LinkedRecord, signature: Uint8Array): ChainRecord {
  const { seq, ref, kind, prevHash, hash, text } = record;
  const sig = Buffer.from(signature).toString('hex');
  const [before, middle, tail] = text;
  return {
    seq,
    ref,
    kind,
    prevHash,
    hash,
    text: `${before}"hash":"${hash}",${middle}"sig":"${sig}",${tail}`,
  };
}

/** Times are in milliseconds, on the same clock as `nowMs`. */
export interface CheckpointState {
  readonly head: ChainHead;
  /** The newest checkpoint, or the genesis record if there is none. */
  readonly lastCheckpoint: { readonly seq: number; readonly atMs: number };
}

/**
 * A checkpoint is due after `CHECKPOINT_RECORDS_MAX` records, or after `CHECKPOINT_AGE_MAX_MS` if
 * there is any new record. An idle log gets none.
 */
export function isCheckpointDue({ head, lastCheckpoint }: CheckpointState, nowMs: number): boolean {
  const uncovered = head.seq - lastCheckpoint.seq;
  if (uncovered >= CHECKPOINT_RECORDS_MAX) return true;
  return uncovered > 0 && nowMs - lastCheckpoint.atMs >= CHECKPOINT_AGE_MAX_MS;
}

function invalid(why: string): CodedError {
  return new CodedError(
    'evidence_invalid',
    `the event cannot be appended to the audit log: ${why}`,
  );
}
