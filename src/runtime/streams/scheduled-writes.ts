/**
 * Queues the writes that an actor schedules for itself, such as lifting expired kills. They use the
 * write queue, so a drain waits for them.
 */
import type { ActorCall, ActorContext } from '../actors/actor.js';
import { isFailure } from '../failure.js';
import type { Log } from '../log/log.js';

export class ScheduledWrites {
  /** The number of writes that are queued or running. */
  private pending = 0;

  constructor(
    private readonly actor: string,
    private readonly context: ActorContext,
    private readonly log: Log,
  ) {}

  /** Does nothing while earlier writes are pending, because `findDue` would return them again. */
  offer(findDue: () => readonly ActorCall[] | undefined): void {
    if (this.pending > 0) return;
    const due = findDue() ?? [];
    this.pending = due.length;
    for (const call of due) {
      this.context.offer(call, (answer) => {
        this.pending -= 1;
        if (!isFailure(answer)) return;
        const { kind } = call;
        this.log.warn({ actor: this.actor, kind, error: answer }, 'A scheduled write failed.');
      });
    }
  }
}
