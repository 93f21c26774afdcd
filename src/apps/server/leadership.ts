/** A server's leases: runs the elector and reports its state to threads, metrics and status. */

import { Elector, type LeaseInfo } from '#runtime/leases/elector.js';
import { type Fence, type LeaseStore, leaseTiming } from '#runtime/leases/lease.js';
import { TermBoard, type TermBoardData, termBoardData } from '#runtime/leases/term-board.js';
import type { Log } from '#runtime/log/log.js';
import type { Random } from '#runtime/random.js';
import type { Clock } from '#runtime/time/clock.js';

export interface LeadershipOptions {
  readonly leases: readonly string[];
  readonly replica: string;
  readonly ttlMs: number;
  readonly store: LeaseStore;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

/** Receives the start and end of each leadership term. The supervisor implements it. */
export interface TermThreads {
  beginTerm(fence: Fence): void;
  endTerm(fence: Fence): Promise<void>;
}

/** Runs on the main thread, away from traffic. `stop` is idempotent, and safe before `start`. */
export class Leadership {
  /** Shared with every actor thread. */
  readonly terms: TermBoardData;
  private readonly elector: Elector;
  private threads: TermThreads | undefined;

  constructor(options: LeadershipOptions) {
    const { leases, ttlMs, clock } = options;
    this.terms = termBoardData(leases);
    this.elector = new Elector({
      ...options,
      timing: leaseTiming(ttlMs),
      board: new TermBoard(this.terms, clock),
      onBegin: (fence) => this.threads?.beginTerm(fence),
      onEnd: async (fence) => this.threads?.endTerm(fence),
    });
  }

  /** Starts campaigning. Call it only once the threads can do a leader's work. */
  start(threads: TermThreads): void {
    this.threads = threads;
    this.elector.start();
  }

  stop(): Promise<void> {
    return this.elector.stop();
  }

  held(): readonly Fence[] {
    return this.elector.terms();
  }

  fenced(fence: Fence): void {
    this.elector.fenced(fence);
  }

  inspect(): readonly LeaseInfo[] {
    return this.elector.inspect();
  }
}
