/** Validation rules for the audit log's own records, each checked against its enclosing record. */
import {
  CHAIN_KIND_PREFIX,
  DEPTH_MAX,
  GENESIS_ALGORITHMS,
  HASH_PATTERN,
  KEY_ID_CHARACTERS,
  KEY_ID_PATTERN,
  KIND_CHECKPOINT,
  KIND_GENESIS,
  KIND_KEY_ROTATED,
  KIND_RESTORE_ACCEPTED,
  ROTATION_PREFIX,
  SIGNATURE_PATTERN,
} from '../format/format.js';
import { canonicalForm, type JsonMembers } from './canonical-form.js';
import { type Check, displayValue } from './findings.js';
import { isPublicKey } from './public-key.js';
import type { ReadRecord } from './record-line.js';
import { isSignature, keyIdOf } from './signatures.js';

export interface StatementFault {
  readonly check: Check;
  readonly expected: string;
  readonly found: string;
}

/** A key from a genesis or key rotation record. */
export interface IntroducedKey {
  readonly id: string;
  /** Hexadecimal. */
  readonly publicKey: string;
}

const CHAIN_KINDS = new Set([
  KIND_GENESIS,
  KIND_CHECKPOINT,
  KIND_KEY_ROTATED,
  KIND_RESTORE_ACCEPTED,
]);

/** Any kind is allowed, except under `chain.`, where the format version fixes the set. */
export function isKnownKind(kind: string): boolean {
  return !kind.startsWith(CHAIN_KIND_PREFIX) || CHAIN_KINDS.has(kind);
}

/** Returns the first key if this is the genesis. Record 0, and no other, must be the genesis. */
export function readGenesis(read: ReadRecord): {
  readonly key?: IntroducedKey;
  readonly fault?: StatementFault;
} {
  const isGenesis = read.kind === KIND_GENESIS;
  if (isGenesis !== (read.seq === 0)) {
    const expected = isGenesis ? 'record 0' : KIND_GENESIS;
    return { fault: faultOf('genesis', expected, isGenesis ? read.seq : read.kind) };
  }
  if (!isGenesis) return {};
  const { data } = read;
  const publicKey = publicKeyIn(data, 'public_key');
  const isKnown =
    data['hash'] === GENESIS_ALGORITHMS.hash && data['signature'] === GENESIS_ALGORITHMS.signature;
  if (!hasNames(data, ['hash', 'public_key', 'signature']) || !isKnown || publicKey === undefined) {
    return {
      fault: faultOf('genesis', 'the algorithms and a public key that is not of small order', data),
    };
  }
  return { key: { id: keyIdOf(publicKey, KEY_ID_CHARACTERS), publicKey } };
}

/** Validates `chain.*` records other than the genesis. `chain` is undefined until it is known. */
export function statementFault(
  read: ReadRecord,
  chain: string | undefined,
): StatementFault | undefined {
  switch (read.kind) {
    case KIND_CHECKPOINT:
      return checkpointFault(read, chain);
    case KIND_KEY_ROTATED:
      return rotationFault(read);
    case KIND_RESTORE_ACCEPTED:
      return restoreFault(read);
    default:
      return undefined;
  }
}

/** The key that a rotation record introduces. Call this only for a validated record. */
export function readRotation({ kind, data }: ReadRecord): IntroducedKey | undefined {
  if (kind !== KIND_KEY_ROTATED) return undefined;
  return { id: String(data['next_key_id']), publicKey: String(data['next_public_key']) };
}

function checkpointFault(
  { seq, prevHash, data }: ReadRecord,
  chain: string | undefined,
): StatementFault | undefined {
  const stated = textOf(data, 'chain', HASH_PATTERN);
  if (!hasNames(data, ['chain', 'head_hash', 'size']) || stated === undefined) {
    return faultOf('checkpoint', 'chain, head_hash and size', data);
  }
  if (data['size'] !== seq) return faultOf('checkpoint', `the size ${seq}`, data['size']);
  if (data['head_hash'] !== prevHash) {
    return faultOf('checkpoint', `the head ${prevHash}`, data['head_hash']);
  }
  if (chain !== undefined && stated !== chain) {
    return faultOf('checkpoint', `the chain ${chain}`, stated);
  }
  return undefined;
}

function rotationFault({ keyId, data, fields }: ReadRecord): StatementFault | undefined {
  const nextId = textOf(data, 'next_key_id', KEY_ID_PATTERN);
  const publicKey = publicKeyIn(data, 'next_public_key');
  const proof = textOf(data, 'proof', SIGNATURE_PATTERN);
  const isComplete = hasNames(data, ['next_key_id', 'next_public_key', 'proof']);
  if (!isComplete || nextId === undefined || publicKey === undefined || proof === undefined) {
    return faultOf('key_rotated', 'a next key that is not of small order, and its proof', data);
  }
  const computedId = keyIdOf(publicKey, KEY_ID_CHARACTERS);
  if (nextId !== computedId) return faultOf('key_rotated', `the key ${computedId}`, nextId);
  if (nextId === keyId) return faultOf('key_rotated', 'a different key', nextId);
  const message = ROTATION_PREFIX + unprovenForm(fields);
  if (isSignature(publicKey, message, proof)) return undefined;
  return faultOf('key_rotated', 'a proof of this record by the next key', proof);
}

/** The text that the next key signs: all hashed fields except the proof. */
function unprovenForm({ hash: _hash, sig: _sig, data, ...rest }: JsonMembers): string {
  const { proof: _proof, ...unproven } = data as JsonMembers;
  return canonicalForm({ ...rest, data: unproven }, DEPTH_MAX) ?? '';
}

function restoreFault({ seq, data }: ReadRecord): StatementFault | undefined {
  const from = numberOf(data, 'lost_from');
  const to = numberOf(data, 'lost_to');
  const isComplete =
    hasNames(data, ['lost_from', 'lost_hash', 'lost_to']) &&
    textOf(data, 'lost_hash', HASH_PATTERN) !== undefined;
  if (!isComplete || from === undefined || to === undefined) {
    return faultOf('restore_accepted', 'the lost range', data);
  }
  if (from >= 1 && from <= to && from <= seq) return undefined;
  return faultOf('restore_accepted', `a range from 1 to ${seq}`, `${from} to ${to}`);
}

function hasNames(data: JsonMembers, names: readonly string[]): boolean {
  const found = Object.keys(data);
  return found.length === names.length && names.every((name) => found.includes(name));
}

function textOf(data: JsonMembers, name: string, pattern: RegExp): string | undefined {
  const value = Object.hasOwn(data, name) ? data[name] : undefined;
  return typeof value === 'string' && pattern.test(value) ? value : undefined;
}

function publicKeyIn(data: JsonMembers, name: string): string | undefined {
  const value = Object.hasOwn(data, name) ? data[name] : undefined;
  return typeof value === 'string' && isPublicKey(value) ? value : undefined;
}

function numberOf(data: JsonMembers, name: string): number | undefined {
  const value = Object.hasOwn(data, name) ? data[name] : undefined;
  return typeof value === 'number' && Number.isSafeInteger(value) ? value : undefined;
}

export function faultOf(check: Check, expected: unknown, found: unknown): StatementFault {
  return { check, expected: displayValue(expected), found: displayValue(found) };
}
