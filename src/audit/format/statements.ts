/**
 * The audit log's own records: genesis, checkpoint, key rotation and accepted restore. Each
 * function returns an encoded event that bypasses the outbox and must be linked at exactly the
 * given head.
 */
import { CodedError } from '#runtime/failure.js';
import type { Masking } from '../masking/masking.js';
import { type ChainHead, linkEvent } from './chain.js';
import { encodeStatement, type Party } from './event.js';
import {
  GENESIS_ALGORITHMS,
  KIND_CHECKPOINT,
  KIND_GENESIS,
  KIND_KEY_ROTATED,
  KIND_RESTORE_ACCEPTED,
  ROTATION_PREFIX,
} from './format.js';
import type { SigningKey } from './keyring.js';

/** The fields that all of these records have in common. */
export interface Statement {
  readonly ref: string;
  readonly at: string;
  readonly by: Party;
  readonly masking: Masking;
}

/** Record 0. Its hash is the ID of the audit log. */
export function genesisEvent(statement: Statement, key: SigningKey): string {
  const data = { ...GENESIS_ALGORITHMS, public_key: hexOf(key.publicKey) };
  return encode(statement, KIND_GENESIS, data);
}

/** A checkpoint of all records up to the head. Its `size` equals its own sequence number. */
export function checkpointEvent(statement: Statement, chainId: string, head: ChainHead): string {
  const data = { chain: chainId, head_hash: head.hash, size: head.seq + 1 };
  return encode(statement, KIND_CHECKPOINT, data);
}

/**
 * The record after which `next` signs. The current key signs it like any other record. `next` signs
 * a proof over the whole record except that proof, so a thief of the retired key cannot rewrite it.
 * It must therefore be linked at exactly `head` and `chainedAt`. Throws `evidence_invalid` if both
 * keys are the same.
 */
export function rotationEvent(
  statement: Statement,
  head: ChainHead,
  keys: { readonly current: SigningKey; readonly next: SigningKey },
  chainedAt: string,
): string {
  const { current, next } = keys;
  if (current.id === next.id) {
    throw new CodedError('evidence_invalid', 'a key cannot be rotated to itself');
  }
  const data = { next_key_id: next.id, next_public_key: hexOf(next.publicKey) };
  const unproven = encode(statement, KIND_KEY_ROTATED, data);
  const { text } = linkEvent(head, unproven, { chainedAt, keyId: current.id });
  const proof = next.sign(Buffer.from(ROTATION_PREFIX + text.join('')));
  return encode(statement, KIND_KEY_ROTATED, { ...data, proof: hexOf(proof) });
}

/** A range of records that was published and is no longer in the chain. */
export interface LostRange {
  /** The first record known to be lost. At most the `seq` that the restore record gets. */
  readonly fromSeq: number;
  /** The last record that is known to be lost: a published checkpoint. */
  readonly toSeq: number;
  /** The hash of that checkpoint. */
  readonly toHash: string;
}

/**
 * Records that an operator accepts the loss of published records in a restore. Throws
 * `evidence_invalid` for an invalid range.
 */
export function restoreAcceptedEvent(
  statement: Statement,
  head: ChainHead,
  lost: LostRange,
): string {
  const { fromSeq, toSeq, toHash } = lost;
  if (fromSeq < 1 || fromSeq > toSeq || fromSeq > head.seq + 1) {
    throw new CodedError('evidence_invalid', 'the lost range is invalid');
  }
  const data = { lost_from: fromSeq, lost_hash: toHash, lost_to: toSeq };
  return encode(statement, KIND_RESTORE_ACCEPTED, data);
}

function encode(
  { ref, at, by, masking }: Statement,
  kind: string,
  data: Readonly<Record<string, string | number>>,
): string {
  return encodeStatement({ ref, kind, at, by, data }, masking);
}

function hexOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('hex');
}
