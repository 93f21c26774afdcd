/**
 * Audit events before they are appended to the log. An event is masked and size-limited once, on
 * entry; the resulting text is what is stored, compared, authenticated and appended.
 */

import { createHmac, timingSafeEqual } from 'node:crypto';
import { CodedError } from '#runtime/failure.js';
import { fromJson, isRecord } from '#runtime/json.js';
import type { Masking } from '../masking/masking.js';
import { canonicalJson, type Json, type JsonObject } from './canonical-json.js';
import {
  CHAIN_KIND_PREFIX,
  DEPTH_MAX,
  EVENT_BYTES_MAX,
  EVIDENCE_VERSION,
  KIND_CHARACTERS_MAX,
  KIND_PATTERN,
  OUTBOX_PREFIX,
  REF_PATTERN,
  TIME_PATTERN,
} from './format.js';

export interface Party {
  readonly type: string;
  readonly id: string;
}

/** An event before masking. Never store or log it. */
export interface EventDraft {
  /** `ev_` and a lowercase UUID. It is returned to the caller immediately, and never changes. */
  readonly ref: string;
  /** Such as `device.revoked`. The prefix `chain.` is reserved. */
  readonly kind: string;
  /** When it was decided: RFC 3339, UTC, milliseconds. */
  readonly at: string;
  readonly by: Party;
  readonly data: JsonObject;
}

export interface EventParts {
  readonly ref: string;
  readonly kind: string;
  readonly at: string;
  /**
   * The event's text, split where a record inserts fields: before `data`, `kind`, `ref` and `v`.
   */
  readonly pieces: readonly [begin: string, data: string, kind: string, ref: string, end: string];
}

interface EventFields {
  readonly at: string;
  readonly by: JsonObject;
  readonly data: JsonObject;
  readonly kind: string;
  readonly masked: readonly string[];
  readonly ref: string;
}

/**
 * Masks and encodes an event as the canonical text that is committed with the change it records.
 * Throws `evidence_too_large` (over `EVENT_BYTES_MAX` after masking) or `evidence_invalid`. Neither
 * error quotes a value.
 */
export function encodeEvent(draft: EventDraft, masking: Masking): string {
  if (draft.kind.startsWith(CHAIN_KIND_PREFIX))
    throw invalid('its kind is reserved for the audit log’s own records');
  const data = masking.mask(draft.data, 'data');
  return encode(draft, masking, data.value, data.pointers);
}

/**
 * Encodes one of the audit log's own records. Only `by` is masked: the data consists of hashes and
 * keys, and a pattern that happened to match one would break the chain.
 */
export function encodeStatement(draft: EventDraft, masking: Masking): string {
  if (!draft.kind.startsWith(CHAIN_KIND_PREFIX))
    throw invalid('it is not one of the audit log’s own records');
  return encode(draft, masking, draft.data, []);
}

function encode(
  draft: EventDraft,
  masking: Masking,
  data: Json,
  pointers: readonly string[],
): string {
  const { ref, kind, at } = draft;
  if (!REF_PATTERN.test(ref)) throw invalid('its ref is invalid');
  if (!isKind(kind)) throw invalid('its kind is invalid');
  if (!TIME_PATTERN.test(at)) throw invalid('its time is not RFC 3339 in UTC with milliseconds');
  const by = masking.mask({ type: draft.by.type, id: draft.by.id }, 'by');
  if (!isParty(by.value)) throw invalid('it does not identify who performed the action');
  if (!isRecord(data)) throw invalid('its data is not an object');
  const masked = [...by.pointers, ...pointers];
  const text = piecesOf({ at, by: by.value, data, kind, masked, ref }).join('');
  if (Buffer.byteLength(text) > EVENT_BYTES_MAX) {
    const message = `the event is larger than ${EVENT_BYTES_MAX} bytes`;
    throw new CodedError('evidence_too_large', message);
  }
  return text;
}

/**
 * Parses a stored event. Throws `evidence_newer` if a newer release wrote it and must append it,
 * and `evidence_unreadable` for any text that is not a well-formed event in canonical form.
 * Such an event is reported, never skipped.
 */
export function decodeEvent(text: string): EventParts {
  const value = parse(text);
  const { v, ref, kind, at, by, data, masked } = value;
  if (typeof v === 'number' && Number.isSafeInteger(v) && v > EVIDENCE_VERSION) {
    throw new CodedError('evidence_newer', `event version ${v} requires a newer release`);
  }
  if (typeof ref !== 'string' || !REF_PATTERN.test(ref)) throw unreadable('its ref is invalid');
  if (typeof kind !== 'string' || !isKind(kind)) throw unreadable('its kind is invalid');
  if (typeof at !== 'string' || !TIME_PATTERN.test(at)) throw unreadable('its time is invalid');
  if (!isParty(by) || !isRecord(data) || !isTexts(masked)) throw unreadable('a field is missing');
  let pieces: EventParts['pieces'];
  try {
    pieces = piecesOf({ at, by, data, kind, masked, ref });
  } catch (cause) {
    const message = 'a stored event cannot be read: it has no canonical form';
    throw new CodedError('evidence_unreadable', message, { cause });
  }
  if (pieces.join('') !== text) throw unreadable('it is not in canonical form');
  // Unlike a slice of the text, a concatenated string would be assembled again for each use.
  let end = 0;
  const sliceFor = ({ length }: string): string => {
    end += length;
    return text.slice(end - length, end);
  };
  const [begin, ownData, ...rest] = pieces;
  return { ref, kind, at, pieces: [sliceFor(begin), sliceFor(ownData), ...rest] };
}

/**
 * Builds the canonical text. `at`, `kind` and `ref` must match their patterns, so they need no
 * escaping. The fields are written here in canonical order.
 */
function piecesOf({ at, by, data, kind, masked, ref }: EventFields): EventParts['pieces'] {
  const inner = (value: Json): string => canonicalJson(value, DEPTH_MAX - 1);
  return [
    `{"at":"${at}","by":${inner(by)},`,
    `"data":${inner(data)},`,
    `"kind":"${kind}","masked":${inner(masked)},`,
    `"ref":"${ref}",`,
    `"v":${EVIDENCE_VERSION}}`,
  ];
}

function parse(text: string): Readonly<Record<string, Json | undefined>> {
  if (Buffer.byteLength(text) > EVENT_BYTES_MAX) throw unreadable('it is too long');
  try {
    const value = fromJson(text) as Json;
    if (isRecord(value)) return value;
  } catch {
    // The parser's message quotes the text, so it is not kept as the cause.
  }
  throw unreadable('it is not a JSON object');
}

export interface OutboxPosition {
  /** A random ID, new for each instance of a writer. */
  readonly writer: string;
  /** The writer's sequence number: from 1, without gaps. */
  readonly count: number;
}

/**
 * The MAC of an outbox event and its position, which detects an inserted, changed or moved row.
 * `secret` is `Keyring.derive('evidence-outbox')`.
 */
export function outboxMac(
  secret: Uint8Array,
  { writer, count }: OutboxPosition,
  text: string,
): string {
  const message = `${OUTBOX_PREFIX}${canonicalJson([writer, count])}\n${text}`;
  return createHmac('sha256', secret).update(message).digest('hex');
}

/** Compares in constant time. */
export function isOutboxMac(
  secret: Uint8Array,
  position: OutboxPosition,
  text: string,
  mac: string,
): boolean {
  const expected = Buffer.from(outboxMac(secret, position, text));
  const found = Buffer.from(mac);
  return expected.length === found.length && timingSafeEqual(expected, found);
}

function isKind(kind: string): boolean {
  return kind.length <= KIND_CHARACTERS_MAX && KIND_PATTERN.test(kind);
}

function isTexts(value: Json | undefined): value is readonly string[] {
  return Array.isArray(value) && value.every((item) => typeof item === 'string');
}

function isParty(value: Json | undefined): value is JsonObject {
  if (!isRecord(value) || Object.keys(value).length !== 2) return false;
  const { type, id } = value;
  return typeof type === 'string' && type !== '' && typeof id === 'string' && id !== '';
}

function invalid(why: string): CodedError {
  return new CodedError('evidence_invalid', `the event cannot be recorded: ${why}`);
}

function unreadable(why: string): CodedError {
  return new CodedError('evidence_unreadable', `a stored event cannot be read: ${why}`);
}
