/** One lane of a mailbox: a bounded queue that is drained as a batch. */

/** Where the answer to one letter goes; carried through the lanes untouched. */
export interface Reply {
  reply(index: number, answer: unknown, freshSinceMs: number): void;
}

/** One ask as it waits in a lane. */
export interface Message {
  readonly kind: string;
  readonly payload: unknown;
  /** Monotonic time after which it must not be run any more. */
  readonly deadlineMs: number;
  /** Monotonic time at which it arrived in the actor's thread. */
  readonly arrivedMs: number;
  readonly operator: boolean;
  readonly to: Reply;
  /** Which ask of its group this is, as `Reply` wants it. */
  readonly index: number;
}

/** How many letters may wait in one lane. */
export interface LaneBounds {
  /** Letters that may wait. One more is answered `overloaded` at once. */
  readonly depthMax: number;
  /** Further places that only operators may use, so that overload never refuses who stops it. */
  readonly operatorReserve: number;
  /** Whoever would wait longer, at the pace of the last batch, is refused at once as well. */
  readonly waitMaxMs?: number;
  /** `waitMaxMs` applies only from this depth on, so that one slow batch cannot fail a burst. */
  readonly burstDepth?: number;
  /** How much of a batch one letter takes, where that differs; default: 1 each. */
  readonly weigh?: (message: Pick<Message, 'kind' | 'payload'>) => number;
}

/** Smaller batches say more of what each costs by itself than of what one more adds. */
const PACED_FROM = 32;

/**
 * The letters that wait for one actor, oldest first. It refuses rather than grows: whoever offers
 * answers the sender.
 */
export class Lane {
  private waiting: Message[] = [];
  /** What each letter of the last batch took; 0: not known. */
  private msEach = 0;

  constructor(private readonly bounds: LaneBounds) {}

  get depth(): number {
    return this.waiting.length;
  }

  /** Appends the letter, or returns false when there is no place for it. */
  offer(message: Message): boolean {
    const { depthMax, operatorReserve, waitMaxMs = Number.POSITIVE_INFINITY } = this.bounds;
    const depth = this.waiting.length;
    if (depth >= depthMax + (message.operator ? operatorReserve : 0)) return false;
    const isBurst = depth < (this.bounds.burstDepth ?? 0);
    if (!message.operator && !isBurst && depth * this.msEach > waitMaxMs) return false;
    this.waiting.push(message);
    return true;
  }

  /** So many were done together in that time. */
  took(count: number, ms: number): void {
    this.msEach = count < PACED_FROM ? 0 : ms / count;
  }

  /** Takes what waits, oldest first: at most `weightMax`, but always one. */
  take(weightMax: number): Message[] {
    const countMax = this.countWithin(weightMax);
    if (this.waiting.length <= countMax) {
      const all = this.waiting;
      this.waiting = [];
      return all;
    }
    return this.waiting.splice(0, countMax);
  }

  private countWithin(weightMax: number): number {
    const { weigh } = this.bounds;
    if (weigh === undefined) return weightMax;
    let weight = 0;
    const tooMuch = this.waiting.findIndex((message, index) => {
      weight += weigh(message);
      return weight > weightMax && index > 0;
    });
    return tooMuch < 0 ? this.waiting.length : tooMuch;
  }

  /** Takes out whoever has waited past their deadline. */
  takeExpired(nowMs: number): Message[] {
    if (!this.waiting.some((message) => message.deadlineMs <= nowMs)) return [];
    const expired = this.waiting.filter((message) => message.deadlineMs <= nowMs);
    this.waiting = this.waiting.filter((message) => message.deadlineMs > nowMs);
    return expired;
  }
}
