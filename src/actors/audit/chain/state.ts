/** This replica's in-memory view of the audit log, and its counters. */
import type { StoredHead } from '../../../storage/evidence-store.js';
import type { AuditFacts } from './contract.js';

/** Forgotten at a crash: the store has what matters. */
export class AuditState {
  /** The newest record as this replica saw it last. */
  head: StoredHead = { seq: -1, hash: '' };
  /** null: the store did not say. */
  lagRecords: number | null = null;
  /** Why nothing is chained here: a code and what is wrong; '' while all is well. */
  stopped = '';
  private drains = 0;
  private drained = 0;
  private errors = 0;

  /** A transaction took so many events to their places. */
  chained(events: number): void {
    if (events === 0) return;
    this.drains += 1;
    this.drained += events;
  }

  /**
   * Records why nothing is chained, and returns whether that reason is new. An outage is one
   * reason, although its message changes as connections are cut, refused or time out.
   */
  failed(code: string, message: string): boolean {
    const stopped = `${code}: ${message}`;
    const isSameOutage = code === 'store_unavailable' && this.stopped.startsWith(`${code}: `);
    const isNew = stopped !== this.stopped && !isSameOutage;
    this.errors += 1;
    this.stopped = stopped;
    return isNew;
  }

  facts(mode: AuditFacts['mode'], verifiedUpTo: number): AuditFacts {
    const { head, lagRecords, drains, drained, errors, stopped } = this;
    return { mode, lagRecords, headSeq: head.seq, verifiedUpTo, drains, drained, errors, stopped };
  }
}
