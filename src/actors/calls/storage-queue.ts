/**
 * Runs the calls actor's storage operations one at a time, so that the actor uses one database
 * connection. A report takes many steps. The steps of all reports wait in a second queue, which
 * feeds only one at a time into the first, so that reports cannot starve writes.
 */
import { httpProblems } from '#http/problems/problems.js';
import { problemError } from '#runtime/problem.js';
import type { Clock } from '#runtime/time/clock.js';

/** Queued operations. Reads beyond this would not finish before their deadline. */
const WAITING_MAX = 256;

export type Run = <Result>(work: () => Promise<Result>) => Promise<Result>;

class Sequence {
  last: Promise<unknown> = Promise.resolve();
  waiting = 0;

  readonly run: Run = (work) => {
    this.waiting += 1;
    const result = this.last.then(work).finally(() => {
      this.waiting -= 1;
    });
    // Resolves without the result, so that the last report is not kept in memory.
    this.last = Promise.allSettled([result]).then(() => undefined);
    return result;
  };
}

export class StorageQueue {
  private readonly operations = new Sequence();
  /** The next steps of all reports. Only the first is among the operations. */
  private readonly steps = new Sequence();
  readonly write = this.operations.run;

  constructor(private readonly clock: Pick<Clock, 'monotonicMs'>) {}

  /** Returns a function that queues reads, and starts none after the timeout. Throws if full. */
  reader(timeoutMs: number): Run {
    const { clock, operations, steps } = this;
    if (operations.waiting + steps.waiting >= WAITING_MAX) {
      throw problemError(httpProblems.overloaded);
    }
    const deadlineMs = clock.monotonicMs() + timeoutMs;
    return (work) =>
      operations.run(() => {
        if (clock.monotonicMs() > deadlineMs) throw problemError(httpProblems.deadline_exceeded);
        return work();
      });
  }

  /** As `reader`, for a report's steps. Other work waits for one step, however many reports run. */
  reportReader(timeoutMs: number): Run {
    const read = this.reader(timeoutMs);
    return (work) => this.steps.run(() => read(work));
  }

  async settled(): Promise<void> {
    await this.steps.last;
    await this.operations.last;
  }
}
