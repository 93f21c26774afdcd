/**
 * Builds audit records for a backend: validates queued events, links them and has them signed.
 * Stateless: the newest record identifies the current key.
 */

import {
  type ChainHead,
  EMPTY_CHAIN,
  type LinkedRecord,
  linkEvent,
  sealRecord,
  signedBytes,
} from '#audit/format/chain.js';
import { isOutboxMac } from '#audit/format/event.js';
import { KIND_KEY_ROTATED } from '#audit/format/format.js';
import type { Keyring, SigningKey } from '#audit/format/keyring.js';
import {
  checkpointEvent,
  genesisEvent,
  type LostRange,
  restoreAcceptedEvent,
  rotationEvent,
  type Statement,
} from '#audit/format/statements.js';
import type { Masking } from '#audit/masking/masking.js';
import { CodedError } from '#runtime/failure.js';
import { parseJson } from '#runtime/json.js';
import { type Random, uuidV7 } from '#runtime/random.js';
import type { Clock } from '#runtime/time/clock.js';
import type {
  ChainedRecord,
  ChainLinker,
  ChainStatement,
  ChainTail,
  EvidenceEvent,
  EvidenceStore,
  QueuedEvent,
  StoredHead,
} from './evidence-store.js';

/** HKDF label of the MACs over rows of the outbox. */
export const OUTBOX_LABEL = 'evidence-outbox';
const SERVER = { type: 'server', id: 'server' } as const;

export interface LinkerOptions {
  readonly keyring: Keyring;
  readonly masking: Masking;
  readonly clock: Clock;
  readonly random: Random;
}

/** A request for one of the audit log's own records. `by` defaults to the server. */
export type StatementRequest = ChainStatement & { readonly by?: Statement['by'] } & (
    | { readonly kind: 'checkpoint' }
    /** `nextKeyId` must be in the key file. Default: the file's only other key. */
    | { readonly kind: 'rotation'; readonly nextKeyId?: string }
    | { readonly kind: 'restore'; readonly lost: LostRange }
  );

/** A synchronous linker, as the file backend requires. */
export interface DirectLinker extends ChainLinker {
  link(tail: ChainTail, events: readonly EvidenceEvent[]): readonly ChainedRecord[];
  state(tail: ChainTail, statement: ChainStatement): readonly ChainedRecord[];
}

/** Signs in this thread. */
export function directLinker(options: LinkerOptions): DirectLinker {
  const seal = (records: readonly LinkedRecord[]): ChainedRecord[] =>
    records.map((record) =>
      sealRecord(record, signingKey(options, record).sign(signedBytes(record))),
    );
  return {
    link: (tail, events) => seal(linkEvents(options, tail, events)),
    state: (tail, statement) => seal(linkStatement(options, tail, statement)),
  };
}

/** Signs hexadecimal hashes with that key. Returns 64-byte signatures in the same order. */
export type SignHashes = (keyId: string, hashes: readonly string[]) => Promise<Uint8Array[]>;

/** Signs whole batches through `sign`, so that this thread is not blocked. */
export function pooledLinker(options: LinkerOptions, sign: SignHashes): ChainLinker {
  const seal = async (records: readonly LinkedRecord[]): Promise<ChainedRecord[]> => {
    const [first] = records;
    if (first === undefined) return [];
    const hashes = records.map(({ hash }) => hash);
    const signatures = await sign(signingKey(options, first).id, hashes);
    return records.map((record, at) => {
      const signature = signatures[at];
      if (signature === undefined) throw new RangeError(`Record ${record.seq} was not signed.`);
      return sealRecord(record, signature);
    });
  };
  return {
    link: async (tail, events) => seal(linkEvents(options, tail, events)),
    state: async (tail, statement) => seal(linkStatement(options, tail, statement)),
  };
}

/**
 * The key for the next record: that of the newest one, or its successor after a rotation. Throws
 * `signing_key_missing` if this process lacks it, in which case another replica must append.
 */
export function keyAfter(keyring: Keyring, tail: ChainTail): SigningKey {
  if (tail.seq === -1) return keyring.current;
  const { kind, key_id: keyId, data } = tailRecord(tail);
  return keyring.select(kind === KIND_KEY_ROTATED ? (data.next_key_id ?? '') : keyId).current;
}

/**
 * Returns the head after checking that this process holds the next signing key, without which it
 * must not enqueue events. Throws as `keyAfter` does, or `damaged` if the newest record is missing.
 */
export async function requireKey(evidence: EvidenceStore, keyring: Keyring): Promise<StoredHead> {
  const head = await evidence.head();
  if (head.seq < 0) return head;
  const [record] = await evidence.page(head.seq - 1, 1);
  if (record === undefined) {
    throw new CodedError('damaged', 'The newest audit record is missing.');
  }
  keyAfter(keyring, { ...head, record: record.text, chainId: '' });
  return head;
}

interface TailRecord {
  readonly kind: string;
  readonly key_id: string;
  readonly hash: string;
  readonly data: { readonly next_key_id?: string };
}

/** Throws `damaged` if the head does not match its record, so nothing is appended after it. */
function tailRecord({ seq, hash, record }: ChainTail): TailRecord {
  const found = parseJson(record) as Partial<TailRecord> | undefined;
  if (found?.hash === hash && found.data !== undefined) return found as TailRecord;
  throw new CodedError('damaged', `Audit record ${seq} does not match the head of the audit log.`);
}

function signingKey({ keyring }: LinkerOptions, { keyId }: LinkedRecord): SigningKey {
  return keyring.select(keyId).current;
}

function linkEvents(
  options: LinkerOptions,
  tail: ChainTail,
  events: readonly (EvidenceEvent | QueuedEvent)[],
): LinkedRecord[] {
  const { keyring, clock } = options;
  const key = keyAfter(keyring, tail);
  const link = { chainedAt: isoTime(clock), keyId: key.id };
  const records: LinkedRecord[] = [];
  let head: ChainHead = tail.seq === -1 ? EMPTY_CHAIN : tail;
  const append = (text: string): void => {
    const record = linkEvent(head, text, link);
    records.push(record);
    head = record;
  };
  if (tail.seq === -1) append(genesisEvent(statementBy(options, SERVER), key));
  const counts = new Map<string, number>();
  for (const event of events) {
    if (!('writer' in event)) {
      append(event.text);
      continue;
    }
    try {
      checkQueued(outboxSecret(keyring, event.keyId), event, counts);
      append(event.text);
      if (head !== tail && records.at(-1)?.ref !== event.ref)
        throw forged('its ref does not match');
    } catch (error) {
      throw inRow(event, error);
    }
  }
  return records;
}

/** Deriving a secret costs more than several MACs, so it is done once per key. */
const outboxSecrets = new WeakMap<SigningKey, Uint8Array>();

function outboxSecret(keyring: Keyring, keyId: string): Uint8Array {
  const key = keyring.find(keyId) ?? keyring.select(keyId).current;
  const secret = outboxSecrets.get(key) ?? key.derive(OUTBOX_LABEL);
  outboxSecrets.set(key, secret);
  return secret;
}

/** Verifies an event's MAC, and that it is the next in its writer's sequence. */
function checkQueued(secret: Uint8Array, event: QueuedEvent, counts: Map<string, number>): void {
  const { writer, count, text, mac, chainedCount } = event;
  if (!isOutboxMac(secret, { writer, count }, text, mac)) throw forged('its MAC is invalid');
  const expected = (counts.get(writer) ?? chainedCount) + 1;
  if (count < expected) throw forged('it is already in the audit log');
  if (count > expected) {
    const message = `events ${expected} to ${count - 1} from its writer are missing`;
    throw new CodedError('evidence_missing', message);
  }
  counts.set(writer, count);
}

function linkStatement(
  options: LinkerOptions,
  tail: ChainTail,
  request: ChainStatement,
): LinkedRecord[] {
  const { keyring, clock } = options;
  const { by, ...rest } = request as StatementRequest;
  const begun = tail.seq === -1 ? linkEvents(options, tail, []) : [];
  const [genesis] = begun;
  const head = genesis ?? tail;
  const key = keyAfter(keyring, tail);
  const statement = statementBy(options, by ?? SERVER);
  const link = { chainedAt: isoTime(clock), keyId: key.id };
  const text = statementText(rest, statement, {
    head,
    chainId: genesis?.hash ?? tail.chainId,
    current: key,
    keyring,
    chainedAt: link.chainedAt,
  });
  return [...begun, linkEvent(head, text, link)];
}

interface Stage {
  readonly head: ChainHead;
  readonly chainId: string;
  readonly current: SigningKey;
  readonly keyring: Keyring;
  readonly chainedAt: string;
}

function statementText(
  request: Omit<StatementRequest, 'by'>,
  statement: Statement,
  { head, chainId, current, keyring, chainedAt }: Stage,
): string {
  switch (request.kind) {
    case 'checkpoint':
      return checkpointEvent(statement, chainId, head);
    case 'rotation': {
      const next = nextKey(keyring, current, request['nextKeyId'] as string | undefined);
      return rotationEvent(statement, head, { current, next }, chainedAt);
    }
    case 'restore':
      return restoreAcceptedEvent(statement, head, request['lost'] as LostRange);
    default:
      throw new CodedError('evidence_invalid', 'unknown kind of audit log statement');
  }
}

function nextKey(keyring: Keyring, current: SigningKey, id: string | undefined): SigningKey {
  if (id !== undefined) return keyring.select(id).current;
  const others = keyring.keys.filter((key) => key.id !== current.id);
  const [next] = others;
  if (next !== undefined && others.length === 1) return next;
  const message =
    next === undefined
      ? 'the signing key file contains no other key to rotate to'
      : 'the signing key file contains several other keys: specify one';
  throw new CodedError('signing_key_missing', message);
}

function statementBy({ masking, clock, random }: LinkerOptions, by: Statement['by']): Statement {
  return { ref: newRef(random, clock), at: isoTime(clock), by, masking };
}

export function newRef(random: Random, clock: Clock): string {
  return `ev_${uuidV7(random, clock.wallMs())}`;
}

function isoTime(clock: Clock): string {
  return new Date(clock.wallMs()).toISOString();
}

function forged(why: string): CodedError {
  return new CodedError('evidence_forged', why);
}

/** Adds the outbox row's ID to the error, but never the event's text. */
function inRow(event: QueuedEvent, error: unknown): unknown {
  if (!(error instanceof CodedError)) return error;
  return new CodedError(error.code, `outbox row ${event.id}: ${error.message}`, { cause: error });
}
