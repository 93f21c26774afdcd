/** What each actor counts about its mailbox, for `/metrics` and the status page. */
import {
  BATCH_BOUNDS,
  Histogram,
  type HistogramSnapshot,
  LATENCY_BOUNDS_MS,
} from '../histogram.js';

/** An actor accepts calls only while `running`. In the other states, calls fail immediately. */
export type CellState = 'opening' | 'running' | 'restarting' | 'stopped';

/**
 * One actor's figures at one moment. Counters and histograms start with the thread and survive
 * actor restarts. Depths are the current queue lengths.
 */
export interface ActorSnapshot {
  readonly name: string;
  readonly state: CellState;
  /** The error code that calls fail with; absent while the actor is running. */
  readonly reason?: string;
  /** Why a running actor cannot serve calls. */
  readonly problem?: string;
  readonly readDepth: number;
  readonly writeDepth: number;
  readonly restarts: number;
  readonly rejected: number;
  readonly expired: number;
  readonly catchUps: number;
  readonly catchUpFailures: number;
  readonly commits: number;
  readonly readBatch: HistogramSnapshot;
  readonly writeBatch: HistogramSnapshot;
  readonly readWaitMs: HistogramSnapshot;
  readonly writeWaitMs: HistogramSnapshot;
  readonly readHandleMs: HistogramSnapshot;
  readonly writeHandleMs: HistogramSnapshot;
  /** The actor's own figures, from `ActorHandlers.inspect`. */
  readonly facts: Readonly<Record<string, unknown>>;
}

/** Counters of one cell: plain fields, because every request increments some of them. */
export class ActorMetrics {
  restarts = 0;
  rejected = 0;
  expired = 0;
  catchUps = 0;
  catchUpFailures = 0;
  commits = 0;
  readonly readBatch = new Histogram(BATCH_BOUNDS);
  readonly writeBatch = new Histogram(BATCH_BOUNDS);
  readonly readWaitMs = new Histogram(LATENCY_BOUNDS_MS);
  readonly writeWaitMs = new Histogram(LATENCY_BOUNDS_MS);
  readonly readHandleMs = new Histogram(LATENCY_BOUNDS_MS);
  readonly writeHandleMs = new Histogram(LATENCY_BOUNDS_MS);

  snapshot(): Pick<ActorSnapshot, Exclude<keyof ActorMetrics, 'snapshot'>> {
    return {
      restarts: this.restarts,
      rejected: this.rejected,
      expired: this.expired,
      catchUps: this.catchUps,
      catchUpFailures: this.catchUpFailures,
      commits: this.commits,
      readBatch: this.readBatch.snapshot(),
      writeBatch: this.writeBatch.snapshot(),
      readWaitMs: this.readWaitMs.snapshot(),
      writeWaitMs: this.writeWaitMs.snapshot(),
      readHandleMs: this.readHandleMs.snapshot(),
      writeHandleMs: this.writeHandleMs.snapshot(),
    };
  }
}
