/**
 * Decides when `ActorChannel` may send the next of several identical queries to an actor. While one
 * is in flight, new callers wait in the channel and then share the next; they cannot share the
 * running one, which may have read its state before they asked. Under load, many callers thus share
 * one database read.
 */
import type { Clock } from '../time/clock.js';

/** After a query with this many callers, the next one is sent no sooner than `PAUSE_MS` later. */
const MANY = 8;
/**
 * The pause lets more requests share a catch-up read, which saves CPU time here and in the
 * database. It is the shortest possible timer.
 */
const PAUSE_MS = 1;

interface Pace {
  isInFlight: boolean;
  /** A query with `MANY` callers was sent less than `PAUSE_MS` ago. */
  pausing: boolean;
}

export class CoalescedQueries {
  private readonly paces = new Map<string, Pace>();

  /** `onFree` is called when a held query may be sent. */
  constructor(
    private readonly clock: Clock,
    private readonly onFree: () => void,
  ) {}

  /**
   * Returns whether a query with `count` callers may be sent now. If so, the caller must send it.
   */
  trySend(name: string, count: number): boolean {
    const pace = this.paceOf(name);
    if (pace.isInFlight || pace.pausing) return false;
    pace.isInFlight = true;
    if (count >= MANY) {
      pace.pausing = true;
      this.clock.schedule(() => {
        pace.pausing = false;
        if (!pace.isInFlight) this.onFree();
      }, PAUSE_MS);
    }
    return true;
  }

  /** Records that the query has a response or has failed, so that the next may be sent. */
  settled(name: string): void {
    const pace = this.paceOf(name);
    pace.isInFlight = false;
    if (!pace.pausing) this.onFree();
  }

  private paceOf(name: string): Pace {
    let pace = this.paces.get(name);
    if (pace === undefined) {
      pace = { isInFlight: false, pausing: false };
      this.paces.set(name, pace);
    }
    return pace;
  }
}
