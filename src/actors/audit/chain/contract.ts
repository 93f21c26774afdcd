/** The audit chainer's calls, as plain data that crosses threads. */

import type { Party } from '../../../audit-format/event.js';
import type { EvidenceFilter } from '../../../audit-format/lookup.js';
import { actor, read, write } from '../../../runtime/actors/contract.js';
import type { ChainedRecord, FoundEvidence, StoredHead } from '../../../storage/evidence-store.js';
import type { PartyFilter } from './party-filter.js';

/** A page of the chain. */
export interface AuditPage {
  readonly records: readonly ChainedRecord[];
  /** Where the next page begins: after this number. Absent at the end. */
  readonly nextAfterSeq?: number;
  /** Of a tail where the next, older page begins: before this number. Absent at the beginning. */
  readonly nextBeforeSeq?: number;
  readonly head: StoredHead;
  /** The newest number up to which this replica has verified the chain itself; -1 for none. */
  readonly verifiedUpTo: number;
}

/** Reading in the order of the chain what the filter wants. */
export interface ReadAudit extends EvidenceFilter, PartyFilter {
  readonly afterSeq: number;
  readonly limit: number;
}

/** Records as they are, for an export: nothing is verified for it, nor asked beside it. */
export type ReadRecords = Pick<ReadAudit, 'afterSeq' | 'limit'>;

/** The newest records that the filter wants, newest first. */
export interface TailAudit extends EvidenceFilter, PartyFilter {
  readonly limit: number;
  /** Only older ones than this number; absent: from the head on. */
  readonly beforeSeq?: number;
}

/** A statement that an operator asks for. */
export interface AuditStatement {
  readonly by: Party;
}

/** To the key with that id; absent: to the one that is held beside the current one. */
export interface RotateKey extends AuditStatement {
  readonly nextKeyId?: string;
}

/**
 * A replica has other admin tokens than before, as it says by itself: names alone. `replaced` have
 * another token than they had.
 */
export interface TokensChange {
  readonly added: readonly string[];
  readonly replaced: readonly string[];
  readonly removed: readonly string[];
}

/** A number of a record, or a ref. */
export type EvidenceName = { readonly seq: number } | { readonly ref: string };

/** What the status page and the metrics say of the chain. */
export interface AuditFacts {
  readonly mode: 'direct' | 'deferred';
  /** How many events wait for their place: `chain_lag_records`; null: the store did not say. */
  readonly lagRecords: number | null;
  readonly headSeq: number;
  readonly verifiedUpTo: number;
  /** Batches that this replica has chained, and the records in them. */
  readonly drains: number;
  readonly drained: number;
  /** Drains that failed. */
  readonly errors: number;
  /** Why nothing is chained here: a code and what is wrong; '' while all is well. */
  readonly stopped: string;
}

/** The calls of the audit chainer; a statement answers with the record that was appended. */
export const auditChainer = actor(
  'audit-chainer',
  { place: 4 },
  {
    /** A record or a waiting event; null for a name that leads to nothing. */
    find: read<EvidenceName, FoundEvidence | null>(),
    page: read<ReadAudit, AuditPage>(),
    /** The records after a number, in their order: for whoever reads all of them. */
    records: read<ReadRecords, readonly ChainedRecord[]>(),
    tail: read<TailAudit, AuditPage>(),
    /** A checkpoint over everything that is chained now; what leaves with it binds this replica. */
    checkpoint: write<AuditStatement, ChainedRecord>(),
    rotateKey: write<RotateKey, ChainedRecord>(),
    acceptRestore: write<AuditStatement, ChainedRecord>(),
    noteTokens: write<TokensChange, null>(),
  },
);
