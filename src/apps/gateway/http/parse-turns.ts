/**
 * Lets each caller parse one body per event-loop iteration. Parsing blocks the thread, and the
 * bodies of a flood tend to arrive together, so other callers would otherwise wait for all of them.
 */
import type { Clock } from '#runtime/time/clock.js';

export class ParseTurns {
  /** By owner, the calls that wait. An owner has an entry if it has had this iteration's turn. */
  private readonly waiting = new Map<string, (() => void)[]>();

  constructor(private readonly clock: Clock) {}

  /** Returns undefined if the owner may parse now, as it nearly always may. */
  wait(owner: string): Promise<void> | undefined {
    const queue = this.waiting.get(owner);
    if (queue !== undefined) return new Promise((resolve) => queue.push(resolve));
    this.waiting.set(owner, []);
    this.endTurn(owner);
    return undefined;
  }

  private endTurn(owner: string): void {
    this.clock.afterTurn(() => {
      const next = this.waiting.get(owner)?.shift();
      if (next === undefined) this.waiting.delete(owner);
      else this.endTurn(owner);
      next?.();
    });
  }
}
