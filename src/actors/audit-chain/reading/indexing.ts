/**
 * Builds the audit log index in the background, one part per tick. A log that an older version
 * wrote without an index is indexed within minutes, and nothing waits for it.
 */

import type { Log } from '#runtime/log/log.js';
import type { Clock } from '#runtime/time/clock.js';
import type { EvidenceStore } from '#storage/evidence-store.js';

/** Indexing takes at most a quarter of a tick. */
const INDEXING_MAX_MS = 500;

export class Indexing {
  private failure = '';

  constructor(
    private readonly chain: EvidenceStore,
    private readonly clock: Clock,
    private readonly log: Log,
  ) {}

  get hasFailed(): boolean {
    return this.failure !== '';
  }

  /** Indexes for one tick. It never rejects: without an index, searches are slower but correct. */
  async indexForTick(isClosed: () => boolean): Promise<void> {
    const untilMs = this.clock.monotonicMs() + INDEXING_MAX_MS;
    try {
      while (!isClosed() && this.clock.monotonicMs() < untilMs && (await this.chain.indexMore()));
      this.failure = '';
    } catch (error) {
      const failure = String(error);
      if (failure !== this.failure)
        this.log.warn({ error: failure }, 'Indexing the audit log failed.');
      this.failure = failure;
    }
  }
}
