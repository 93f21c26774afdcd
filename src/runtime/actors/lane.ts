/** The read queue or the write queue of an actor's mailbox: bounded, and drained in batches. */

import { failure } from '../failure.js';

/** The response when a queue is full. Callers must wait a second, in which a full queue drains. */
export const LANE_FULL = failure('overloaded', 'The mailbox is full.', 1);

export interface Reply {
  reply(index: number, answer: unknown, freshSinceMs: number): void;
}

export interface Message {
  readonly kind: string;
  readonly payload: unknown;
  /** Monotonic time after which the call must not run. */
  readonly deadlineMs: number;
  /** Monotonic time of its arrival in the actor's thread. */
  readonly arrivedMs: number;
  /** See `AskOptions.sinceMs`. */
  readonly sinceMs?: number | undefined;
  readonly operator: boolean;
  readonly to: Reply;
  /** The call's position in its group, which is passed to `Reply`. */
  readonly index: number;
}

export interface LaneBounds<Call = Pick<Message, 'kind' | 'payload'>> {
  /** Calls beyond this fail immediately with `overloaded`. */
  readonly depthMax: number;
  /** Extra capacity for operator calls, so that the call that ends an overload gets through. */
  readonly operatorReserve: number;
  /** A call also fails if its wait, estimated from the last batch, would exceed this. */
  readonly waitMaxMs?: number;
  /** `waitMaxMs` applies only from this depth on, so that one slow batch cannot fail a burst. */
  readonly burstDepth?: number;
  /** A call's share of the batch limit. Default: 1. */
  readonly weigh?: (call: Call) => number;
}

/** The smallest batch that predicts a wait. The duration of a smaller one is mostly overhead. */
const ESTIMATE_BATCH_MIN = 32;

export class Lane {
  private waiting: Message[] = [];
  /** The time per call in the last batch; 0 if unknown. */
  private msPerCall = 0;

  constructor(private readonly bounds: LaneBounds) {}

  get depth(): number {
    return this.waiting.length;
  }

  /** Queues a call, or returns false if the queue is full. The caller must then fail the call. */
  offer(message: Message): boolean {
    const { depthMax, operatorReserve, waitMaxMs = Number.POSITIVE_INFINITY } = this.bounds;
    const depth = this.waiting.length;
    if (depth >= depthMax + (message.operator ? operatorReserve : 0)) return false;
    const isBurst = depth < (this.bounds.burstDepth ?? 0);
    if (!message.operator && !isBurst && depth * this.msPerCall > waitMaxMs) return false;
    this.waiting.push(message);
    return true;
  }

  recordBatch(count: number, ms: number): void {
    this.msPerCall = count < ESTIMATE_BATCH_MIN ? 0 : ms / count;
  }

  /** Takes the oldest calls, up to a total weight of `weightMax`, but at least one. */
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

  takeExpired(nowMs: number): Message[] {
    if (!this.waiting.some((message) => message.deadlineMs <= nowMs)) return [];
    const expired = this.waiting.filter((message) => message.deadlineMs <= nowMs);
    this.waiting = this.waiting.filter((message) => message.deadlineMs > nowMs);
    return expired;
  }
}
