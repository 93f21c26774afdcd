/**
 * Runs a thread's leader tasks during the process's leadership terms. A task subscribes to a lease
 * here and is called for each term. The supervisor reports when a term begins and ends; the term
 * board shows at any moment whether it is still valid.
 */

import { CodedError, describe } from '../failure.js';
import type { Log } from '../log/log.js';
import { type Clock, delay } from '../time/clock.js';
import { type Fence, isSameTerm } from './lease.js';
import type { TermBoard } from './term-board.js';

/** The error code of a write whose term is no longer the lease's current one. */
export const FENCED = 'fenced';

export interface ActiveTerm {
  /** The fence to pass as `UnitOfWork.fence` with each write that only the leader may make. */
  readonly fence: Fence;
  /** Aborts when the term ends, possibly a little after `isTrusted` turns false. */
  readonly signal: AbortSignal;
  /** Whether the term is still valid. Check this immediately before each side effect. */
  isTrusted(): boolean;
}

/**
 * A leader task, which runs until the signal aborts. Rejecting with `fenced` ends the term. Any
 * other failure is logged, and the task is restarted.
 */
export type TermWork = (term: ActiveTerm) => Promise<void>;

interface RunningTerm {
  readonly fence: Fence;
  readonly abort: AbortController;
  readonly working: Set<Promise<void>>;
}

export interface ThreadTermsEnvironment {
  readonly board: TermBoard;
  readonly clock: Clock;
  readonly log: Log;
  /** Tells the elector that storage rejected a write with this fence. */
  readonly onFenced: (fence: Fence) => void;
}

const RESTART_DELAY_MS = 1_000;

export class ThreadTerms {
  private readonly running = new Map<string, RunningTerm>();
  private readonly followers = new Map<string, Set<TermWork>>();

  constructor(private readonly environment: ThreadTermsEnvironment) {}

  /**
   * Calls `work` for the current term of the lease and every later one. Returns a function that
   * unsubscribes, aborts the work and resolves when it has stopped.
   */
  follow(lease: string, work: TermWork): () => Promise<void> {
    const own = new AbortController();
    const pending = new Set<Promise<void>>();
    const stoppable: TermWork = (term) => {
      const signal = AbortSignal.any([term.signal, own.signal]);
      const isTrusted = (): boolean => !own.signal.aborted && term.isTrusted();
      const working = work({ fence: term.fence, signal, isTrusted });
      pending.add(working);
      return working.finally(() => pending.delete(working));
    };
    const works = this.followers.getOrInsert(lease, new Set()).add(stoppable);
    const current = this.running.get(lease);
    if (current !== undefined) this.start(current, stoppable);
    return async () => {
      works.delete(stoppable);
      own.abort();
      await Promise.allSettled(pending);
    };
  }

  /**
   * Starts the tasks of a term that the supervisor reports. A repeat of the current term is
   * ignored, and an earlier term is aborted.
   */
  begin(fence: Fence): void {
    const earlier = this.running.get(fence.lease);
    if (earlier !== undefined) {
      if (isSameTerm(earlier.fence, fence)) return;
      earlier.abort.abort();
    }
    const running = { fence, abort: new AbortController(), working: new Set<Promise<void>>() };
    this.running.set(fence.lease, running);
    for (const work of this.followers.get(fence.lease) ?? []) this.start(running, work);
  }

  /** Aborts the tasks of a term, and resolves when all have stopped. */
  async end(fence: Fence): Promise<void> {
    const running = this.running.get(fence.lease);
    if (running === undefined || !isSameTerm(running.fence, fence)) return;
    this.running.delete(fence.lease);
    running.abort.abort();
    await Promise.all(running.working);
  }

  private start(running: RunningTerm, work: TermWork): void {
    const working = this.work(running, work).finally(() => running.working.delete(working));
    running.working.add(working);
  }

  private async work({ fence, abort }: RunningTerm, work: TermWork): Promise<void> {
    const { board, clock, log, onFenced } = this.environment;
    const { signal } = abort;
    const isTrusted = (): boolean => !signal.aborted && board.isTrusted(fence);
    const followed = this.followers.get(fence.lease);
    while (!signal.aborted && followed?.has(work)) {
      try {
        await work({ fence, signal, isTrusted });
        return;
      } catch (error) {
        if (error instanceof CodedError && error.code === FENCED) {
          abort.abort();
          onFenced(fence);
          return;
        }
        if (signal.aborted) return;
        log.error({ lease: fence.lease, error: describe(error) }, 'A leader task failed.');
        await delay(clock, RESTART_DELAY_MS);
      }
    }
  }
}
