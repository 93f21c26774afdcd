/**
 * The status of the actor that appends to the audit log: how far it is, how many events wait, and
 * why it has stopped. It is kept in memory for `/v1/status` and the metrics.
 */
import type { StoredHead } from '#storage/evidence-store.js';
import type { AuditFacts, Verification } from './contract.js';

/** A crash of the actor resets these figures. */
export class AuditState {
  /** The head as this replica last saw it. */
  head: StoredHead = { seq: -1, hash: '' };
  /** Null if storage did not respond. */
  lagRecords: number | null = null;
  /** Why chaining has stopped on this replica, as `code: message`; otherwise ''. */
  stopped = '';
  private drains = 0;
  private drained = 0;
  private errors = 0;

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

  facts(mode: AuditFacts['mode'], verifiedUpTo: number, verification: Verification): AuditFacts {
    const { head, lagRecords, drains, drained, errors, stopped } = this;
    return {
      mode,
      lagRecords,
      headSeq: head.seq,
      verifiedUpTo,
      verification,
      drains,
      drained,
      errors,
      stopped,
    };
  }
}
