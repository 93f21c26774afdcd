/**
 * Notices that a database has lost its newest audit records. What remains is still a valid log, so
 * only a replica that saw the longer one can tell. After a known restore, the watch starts over.
 */
import type { Clock } from '#runtime/time/clock.js';
import type { EvidenceStore, StoredHead } from '#storage/evidence-store.js';

export interface Rewind {
  /** The newest record that this replica saw before. */
  readonly lost: StoredHead;
  /** The first record that is known to be gone. */
  readonly seq: number;
  readonly sinceMs: number;
}

export class RewindWatch {
  /** The loss that was noticed. It ends if the records are put back. */
  rewind: Rewind | undefined;
  /** The newest head that was read, and a newer record that a pass has verified since. */
  private head: StoredHead | undefined;
  private verified: StoredHead | undefined;

  constructor(
    private readonly store: EvidenceStore,
    private readonly clock: Clock,
  ) {}

  noteVerified(last: StoredHead): void {
    const newestSeq = Math.max(this.head?.seq ?? -1, this.verified?.seq ?? -1);
    if (last.seq > newestSeq) this.verified = last;
  }

  /** Looks for a loss. It costs one read while the log is idle, and up to three while it grows. */
  async check(): Promise<void> {
    // The file backend keeps its head in memory, and a pass compares the segments with it.
    if (this.store.mode === 'direct') return;
    const { rewind, verified } = this;
    const seen = rewind === undefined ? [verified, this.head] : [rewind.lost];
    const head = await this.store.head();
    for (const lost of seen) {
      if (lost === undefined || lost.hash === head.hash || (await this.isInLog(lost))) continue;
      const seq = Math.min(lost.seq, head.seq + 1);
      this.rewind ??= { lost, seq, sinceMs: this.clock.monotonicMs() };
      return;
    }
    // An overlapping check may have found a rewind, which must stay.
    if (this.rewind === rewind) this.rewind = undefined;
    if (this.verified === verified) this.verified = undefined;
    if (head.seq >= 0) this.head = head;
  }

  /** Whether a record is still in the log, or has been archived. */
  private async isInLog({ seq, hash }: StoredHead): Promise<boolean> {
    const [record] = await this.store.page(seq - 1, 1);
    if (record?.seq === seq) return record.hash === hash;
    const [oldest] = await this.store.page(-1, 1);
    return oldest !== undefined && oldest.seq > seq;
  }
}
