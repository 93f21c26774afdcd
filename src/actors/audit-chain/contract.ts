/**
 * The calls of the audit chainer, which extends the signed audit log and serves reads of it. A
 * checkpoint, a key rotation and an accepted restore are called statements: the chainer appends
 * them itself, while other records begin as events of other actors.
 */
import type { Party } from '#audit/format/event.js';
import type { EvidenceFilter } from '#audit/format/lookup.js';
import type { Info } from '#http/schema/info.js';
import { actor, read, write } from '#runtime/actors/contract.js';
import type { ChainedRecord, FoundEvidence, StoredHead } from '#storage/evidence-store.js';
import type { PartyFilter } from './reading/party-filter.js';
import type { omission, verification } from './schemas.js';

export type Verification = Info<typeof verification>;

export type Omission = Info<typeof omission>;

export interface AuditPage {
  readonly records: readonly ChainedRecord[];
  /** The next page's `afterSeq`. Absent on the last page. */
  readonly nextAfterSeq?: number;
  /** For a tail, the next older page's `beforeSeq`. Absent on the oldest page. */
  readonly nextBeforeSeq?: number;
  readonly head: StoredHead;
  /** Records that could match, and were not searched. */
  readonly omitted?: readonly Omission[];
  /** The searched fraction of the archives, if any were read. */
  readonly searched?: number;
  /** The highest sequence number that this replica has verified; -1 for none. */
  readonly verifiedUpTo: number;
  readonly verification: Verification;
  /** The records of this page that fail verification. */
  readonly failedSeqs: readonly number[];
}

/** A record or a pending event. `failedCheck` is set if the record fails verification. */
export type CheckedEvidence = FoundEvidence & { readonly failedCheck?: string };

/** Matching records, oldest first. */
export interface ReadAudit extends EvidenceFilter, PartyFilter {
  readonly afterSeq: number;
  readonly limit: number;
}

/** Raw records for an export, without filters, verification or a head query. */
export type ReadRecords = Pick<ReadAudit, 'afterSeq' | 'limit'>;

/** The newest matching records, newest first. */
export interface TailAudit extends EvidenceFilter, PartyFilter {
  readonly limit: number;
  /** Only records before this sequence number. By default, starts at the head. */
  readonly beforeSeq?: number;
}

export interface AuditStatement {
  readonly by: Party;
}

/** A rotation of the signing key: to `nextKeyId`, or else to the only other key in the key file. */
export interface RotateKey extends AuditStatement {
  readonly nextKeyId?: string;
}

/** The names of the admin tokens that changed when a replica reloaded them. */
export interface TokensChange {
  readonly added: readonly string[];
  readonly replaced: readonly string[];
  readonly removed: readonly string[];
}

/** Notes that an export began, with the period as it was requested. */
export interface NoteExport extends AuditStatement {
  readonly since: string | null;
  readonly until: string | null;
}

export interface AcceptedLosses {
  readonly accepted: number;
  /** The first audit event, if any loss was accepted. */
  readonly ref?: string | undefined;
}

export type EvidenceName = { readonly seq: number } | { readonly ref: string };

export interface AuditFacts {
  readonly mode: 'direct' | 'deferred';
  /** Events waiting to be chained (`chain_lag_records`). Null if storage did not respond. */
  readonly lagRecords: number | null;
  readonly headSeq: number;
  readonly verifiedUpTo: number;
  readonly verification: Verification;
  /** The batches that this replica chained, and the records in them. */
  readonly drains: number;
  readonly drained: number;
  readonly errors: number;
  /** Why chaining has stopped on this replica, as `code: message`; otherwise ''. */
  readonly stopped: string;
}

/** `checkpoint`, `rotateKey` and `acceptRestore` return the record that they appended. */
export const auditChainer = actor(
  'audit-chainer',
  { threadIndex: 4 },
  {
    /** A chained record or a pending event; null if there is neither. */
    find: read<EvidenceName, CheckedEvidence | null>(),
    page: read<ReadAudit, AuditPage>(),
    records: read<ReadRecords, readonly ChainedRecord[]>(),
    tail: read<TailAudit, AuditPage>(),
    /** Appends a checkpoint and publishes it. This replica then requires the log to contain it. */
    checkpoint: write<AuditStatement, ChainedRecord>(),
    rotateKey: write<RotateKey, ChainedRecord>(),
    acceptRestore: write<AuditStatement, ChainedRecord>(),
    acceptLoss: write<AuditStatement, AcceptedLosses>(),
    noteExport: write<NoteExport, null>(),
    noteTokens: write<TokensChange, null>(),
  },
);
