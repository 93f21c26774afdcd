/**
 * Searches and exports archived audit records for the routes of an HTTP thread. It gets the list of
 * archives from the retention actor, skips those that their index rules out, and reads the others
 * one at a time on a CPU pool (`cpu-tasks.ts`). An archive that cannot be read is reported as an
 * omission, and does not fail the request.
 *
 * A "span" is a range of archived records, usually one archive file.
 */

import { basename, dirname } from 'node:path';
import type { Client } from '#runtime/actors/contract.js';
import type { CpuPool } from '#runtime/threads/cpu-pool.js';
import type { Clock } from '#runtime/time/clock.js';
import type { ChainedRecord } from '#storage/evidence-store.js';
import type { Omission } from '../../audit-chain/contract.js';
import type {
  ArchiveFilter,
  ArchivePage,
  ArchiveSearch,
  AuditArchives,
  SeqRange,
} from '../../audit-chain/reading/whole-log.js';
import { sizeOf } from '../archive-files.js';
import type { retention } from '../contract.js';
import { mayMatch } from './archive-index.js';
import type { SearchTask, Unreadable } from './cpu-tasks.js';
import type { Span } from './spans.js';

/** A search returns after this long, so that its caller can show progress or cancel. */
const PAGE_MS = 1_000;
/** A search also returns once its records exceed this size. */
const PAGE_BYTES_MAX = 1024 * 1024;
/** Indexes fetched in one call to the actor: at most about 300 KB. */
const INDEXES_PER_CALL = 50;

export class ArchiveReader implements AuditArchives {
  constructor(
    private readonly storage: () => Pick<Client<typeof retention>, 'spans' | 'indexes'>,
    private readonly pool: Pick<CpuPool, 'run'>,
    private readonly publicKeys: SearchTask['publicKeys'],
    private readonly clock: Pick<Clock, 'monotonicMs'>,
  ) {}

  publicKey(keyId: string): string | undefined {
    return this.publicKeys[keyId];
  }

  /**
   * Searches span by span until the page is full or its time is up. `next` is where to continue,
   * and `searched` is the share of all spans that is done.
   */
  async search(search: ArchiveSearch): Promise<ArchivePage> {
    const { filter, isBack, limit } = search;
    const endMs = this.clock.monotonicMs() + PAGE_MS;
    const all = await this.storage().spans(filter);
    const spans = within(isBack ? [...all].reverse() : all, search);
    const records: ChainedRecord[] = [];
    const omitted: Omission[] = [];
    let spansLeft = spans.length;
    let next: number | undefined;
    for await (const { span, isRuledOut } of this.screened(spans, filter)) {
      const rest = { ...search, limit: limit - records.length };
      const found = (await obviousFault(span)) ?? (isRuledOut ? [] : await this.scan(span, rest));
      if (typeof found !== 'string') records.push(...found);
      else if (isInPeriod(span, filter)) omitted.push(omissionOf(span, found));
      spansLeft -= 1;
      if (records.length === limit) next = records.at(-1)?.seq;
      else if (spansLeft > 0 && this.isPageOver(records, endMs))
        next = span[isBack ? 'from' : 'to'];
      if (next !== undefined) break;
    }
    return { records, next, omitted, searched: 1 - spansLeft / Math.max(1, all.length) };
  }

  async gaps(range: SeqRange): Promise<Omission[]> {
    const gaps: Omission[] = [];
    for (const span of within(await this.storage().spans({}), range)) {
      const fault = await obviousFault(span);
      if (fault !== undefined) gaps.push(omissionOf(span, fault));
    }
    return gaps;
  }

  async *lines(range: SeqRange): ReturnType<AuditArchives['lines']> {
    for (const file of within(await this.storage().spans({}), range)) {
      const read = await this.pool.run<Uint8Array | Unreadable>('readArchive', { file, range });
      if (typeof read === 'string') yield omissionOf(file, read);
      else yield { to: file.to, bytes: Buffer.from(read.buffer, read.byteOffset, read.length) };
    }
  }

  private isPageOver(records: readonly ChainedRecord[], endMs: number): boolean {
    const bytes = records.reduce((sum, { text }) => sum + text.length, 0);
    return bytes > PAGE_BYTES_MAX || this.clock.monotonicMs() >= endMs;
  }

  private scan(file: Span, search: ArchiveSearch): Promise<ChainedRecord[] | Unreadable> {
    const task: SearchTask = { file, search, publicKeys: this.publicKeys };
    return this.pool.run('searchArchive', task);
  }

  /** Yields each span, and whether its index rules out a match. One without an index never is. */
  private async *screened(spans: readonly Span[], filter: ArchiveFilter) {
    for (let at = 0; at < spans.length; at += INDEXES_PER_CALL) {
      const batch = spans.slice(at, at + INDEXES_PER_CALL);
      const indexes = await this.storage().indexes(batch.map(({ from }) => from));
      for (const span of batch) {
        const index = indexes.find(({ sha256 }) => sha256 === span.sha256);
        yield { span, isRuledOut: index !== undefined && !mayMatch(index, filter) };
      }
    }
  }
}

function within(spans: readonly Span[], { from, to }: SeqRange): Span[] {
  return spans.filter((span) => span.to >= from && span.from <= to);
}

function isInPeriod({ firstAtMs = 0, lastAtMs }: Span, filter: ArchiveFilter): boolean {
  return lastAtMs >= (filter.fromMs ?? 0) && firstAtMs < (filter.untilMs ?? Infinity);
}

/** Returns a fault that shows without reading the file: it is absent, or has the wrong size. */
async function obviousFault({ path, bytes }: Span): Promise<Unreadable | undefined> {
  const size = path === '' ? undefined : await sizeOf(dirname(path), basename(path));
  if (size === undefined) return 'missing';
  return size === bytes ? undefined : 'damaged';
}

function omissionOf(span: Span, fault: Unreadable): Omission {
  const { from, to, firstAtMs, lastAtMs, ifAbsent } = span;
  const cause = fault === 'missing' ? ifAbsent : fault;
  return { from, to, lastAtMs, cause, ...(firstAtMs !== undefined && { firstAtMs }) };
}
