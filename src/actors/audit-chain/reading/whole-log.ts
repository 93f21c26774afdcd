/** Searches the archives and the live log as one. Retention can move their boundary at any time. */
import type { EvidenceFilter } from '#audit/format/lookup.js';
import type { RouteContext } from '#http/routes/route.js';
import type { ChainedRecord } from '#storage/evidence-store.js';
import {
  type AuditPage,
  auditChainer,
  type Omission,
  type ReadAudit,
  type TailAudit,
} from '../contract.js';
import type { PartyFilter } from './party-filter.js';

export type ArchiveFilter = EvidenceFilter & PartyFilter & { readonly ref?: string };

/** Sequence numbers, both inclusive. */
export interface SeqRange {
  readonly from: number;
  readonly to: number;
}

export interface ArchiveSearch extends SeqRange {
  readonly filter: ArchiveFilter;
  readonly isBack: boolean;
  readonly limit: number;
}

export interface ArchivePage {
  readonly records: readonly ChainedRecord[];
  /** The last sequence number that was searched. Absent if the whole range was. */
  readonly next: number | undefined;
  readonly omitted: readonly Omission[];
  readonly searched: number;
}

/** Access to the archived part of the log, which the retention module implements. */
export interface AuditArchives {
  /** Searches the archives. It returns after about a second, even if it has found nothing yet. */
  search(search: ArchiveSearch): Promise<ArchivePage>;
  /** The archives of the range that are absent or have the wrong size, oldest first. */
  gaps(range: SeqRange): Promise<Omission[]>;
  /** The archived part of the range as JSON Lines, one archive at a time. */
  lines(range: SeqRange): AsyncIterable<{ readonly to: number; readonly bytes: Buffer } | Omission>;
  /** Returns a public key in hexadecimal, or undefined if this replica does not have it. */
  publicKey(keyId: string): string | undefined;
}

declare module '#http/routes/route.js' {
  interface RouteContext {
    readonly auditArchives: AuditArchives;
  }
}

export type LogContext = Pick<RouteContext, 'ask' | 'auditArchives' | 'clock'>;

export async function tailWithArchives(
  { ask, auditArchives }: LogContext,
  read: TailAudit,
): Promise<AuditPage> {
  const { beforeSeq = Infinity, limit, ...filter } = read;
  const { omitted: [archived] = [], ...live } = await ask(auditChainer).tail(read);
  const { nextBeforeSeq = 0, ...rest } = live;
  if (archived === undefined || nextBeforeSeq > archived.to + 1) return live;
  const to = Math.min(archived.to + 1, live.records.at(-1)?.seq ?? beforeSeq) - 1;
  const wanted = limit - live.records.length;
  if (wanted === 0) return { ...live, nextBeforeSeq: to + 1 };
  const search = { filter, from: 0, to, isBack: true, limit: wanted };
  const { next, ...found } = await auditArchives.search(search);
  const records = [...live.records, ...found.records];
  return { ...rest, ...found, records, ...(next !== undefined && { nextBeforeSeq: next }) };
}

export async function pageWithArchives(
  { ask, auditArchives }: LogContext,
  read: ReadAudit,
): Promise<AuditPage> {
  const { afterSeq, limit, ...filter } = read;
  const { omitted: [archived] = [], ...live } = await ask(auditChainer).page(read);
  if (archived === undefined) return live;
  const search = { filter, from: afterSeq + 1, to: archived.to, isBack: false, limit };
  const { next = archived.to, ...found } = await auditArchives.search(search);
  return { ...live, ...found, nextAfterSeq: next };
}
