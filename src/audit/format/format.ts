/**
 * The constants of the audit log format. They are all that the writer (this folder) and the
 * verifier (`src/audit/verifier`) share. `docs/reference/audit-format.md` specifies them; changing
 * one that is hashed or signed requires a new format version. No constant contains the product
 * name.
 */

import { HOUR_MS } from '#runtime/time/units.js';

/** The only version of events and records that this release writes and reads. */
export const EVIDENCE_VERSION = 1;

/** Prepended to the canonical record before hashing, for domain separation. */
export const HASH_PREFIX = 'evidence-record-v1\n';
/** Prepended to a rotation record (without its proof) when the next key signs the proof. */
export const ROTATION_PREFIX = 'evidence-rotation-v1\n';
/** Prepended to the input of an outbox MAC. */
export const OUTBOX_PREFIX = 'evidence-outbox-v1\n';
/** Prepended to a masked value before its HMAC is computed. */
export const MASK_PREFIX = 'evidence-mask-v1\n';

export const GENESIS_PREV_HASH = '0'.repeat(64);

/** Reserved for the audit log's own records. */
export const CHAIN_KIND_PREFIX = 'chain.';
/** Record 0: names the algorithms and the first public key. */
export const KIND_GENESIS = 'chain.started';
/** A published record that covers all records before it. */
export const KIND_CHECKPOINT = 'chain.checkpoint';
/** Introduces the key that signs everything after it. */
export const KIND_KEY_ROTATED = 'chain.key_rotated';
/** Records that an operator accepted the loss of a published range in a restore. */
export const KIND_RESTORE_ACCEPTED = 'chain.restore_accepted';

/** The algorithms named in record 0. Other values require another format version. */
export const GENESIS_ALGORITHMS = { hash: 'sha-256', signature: 'ed25519' } as const;

/** The fields of a record, in canonical order. All are required, and no others are allowed. */
export const RECORD_FIELDS = [
  'at',
  'by',
  'chained_at',
  'data',
  'hash',
  'key_id',
  'kind',
  'masked',
  'prev_hash',
  'ref',
  'seq',
  'sig',
  'v',
] as const;

/** `ev_` and a lowercase UUID. The prefix distinguishes a ref from a `seq` in lookups. */
export const REF_PATTERN = /^ev_[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;
/** Dotted lower-case words, such as `device.revoked`. */
export const KIND_PATTERN = /^[a-z][a-z0-9_-]*(?:\.[a-z][a-z0-9_-]*)*$/;
/** Kept short, because kinds also appear in metric labels and filters. */
export const KIND_CHARACTERS_MAX = 64;
/** RFC 3339 in UTC with milliseconds, the only allowed time format. */
export const TIME_PATTERN = /^\d{4}-\d{2}-\d{2}T\d{2}:\d{2}:\d{2}\.\d{3}Z$/;
/** SHA-256 in lower-case hexadecimal. */
export const HASH_PATTERN = /^[0-9a-f]{64}$/;
/** An Ed25519 signature in lowercase hexadecimal, so each has exactly one encoding. */
export const SIGNATURE_PATTERN = /^[0-9a-f]{128}$/;
/** An Ed25519 public key in lower-case hexadecimal. */
export const PUBLIC_KEY_PATTERN = /^[0-9a-f]{64}$/;
/** The first half of SHA-256 of the raw public key, in lower-case hexadecimal. */
export const KEY_ID_PATTERN = /^[0-9a-f]{32}$/;
export const KEY_ID_CHARACTERS = 32;

/** The size limit of an event, in bytes of canonical UTF-8. */
export const EVENT_BYTES_MAX = 262_144;
/** Linking adds at most 397 bytes: two hashes, a key ID, a signature, `seq`, a time and names. */
export const RECORD_OVERHEAD_BYTES_MAX = 1024;
/** The longest line of an export, without its line end. */
export const RECORD_BYTES_MAX = EVENT_BYTES_MAX + RECORD_OVERHEAD_BYTES_MAX;
/** The nesting limit, counting the event itself. Exceeds that of requests; safe for the stack. */
export const DEPTH_MAX = 32;

/** The most records between checkpoints, which bounds the tail that none covers. */
export const CHECKPOINT_RECORDS_MAX = 1_000;
/** The longest time that a record waits for a checkpoint: one hour. */
export const CHECKPOINT_AGE_MAX_MS = HOUR_MS;

/** A segment file is named after the `seq` of its first record. */
export const SEGMENT_NAME_PATTERN = /^\d{16}\.jsonl$/;
/** A segment that is compressed with gzip. */
export const ARCHIVE_NAME_PATTERN = /^\d{16}\.jsonl\.gz$/;
/** Where a data directory keeps its archives, unless another folder is configured. */
export const ARCHIVE_FOLDER = 'archive';

/** Ordinary events that name a range of records, which left the live log or the archive. */
export const KIND_ARCHIVED = 'audit.archived';
export const KIND_ARCHIVE_DELETED = 'audit.archive-deleted';
export const KIND_ARCHIVES_MOVED = 'audit.archives-moved';
