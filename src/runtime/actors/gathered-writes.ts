/**
 * Decides when `ActorChannel` sends waiting writes of one kind to an actor. Sending them together
 * pays, because a commit costs more than several of its writes. The next message waits for as many
 * callers as were waiting when the last one returned. So a lone caller never waits, and neither do
 * a few that each send again upon their response.
 */
import type { Clock, Timer } from '../time/clock.js';

/** A message waits at most until this long after the previous one was sent. */
export const GATHER_MS = 20;
/**
 * A message waits for at most this many callers. More would save little, and would leave the actor
 * idle while the message fills.
 */
const ENOUGH = 16;

export class GatheredWrites {
  /** The number of callers that the next message waits for. */
  private expected = 1;
  private inFlight = 0;
  private waiting = 0;
  private sentAtMs = Number.NEGATIVE_INFINITY;
  private timer: Timer | undefined;

  /** `onDue` is called when a held message must be sent. */
  constructor(
    private readonly clock: Clock,
    private readonly onDue: () => void,
  ) {}

  /** Notes a new caller. Returns whether the callers that wait are enough for a message. */
  add(): boolean {
    this.waiting += 1;
    return this.waiting >= this.expected;
  }

  /**
   * Returns whether a message of `count` callers may be sent now. If so, the caller must send it.
   */
  trySend(count: number): boolean {
    const nowMs = this.clock.monotonicMs();
    const leftMs = this.sentAtMs + GATHER_MS - nowMs;
    if (this.waiting < this.expected && leftMs > 0) {
      this.timer ??= this.clock.schedule(() => this.due(), leftMs);
      return false;
    }
    this.timer?.cancel();
    this.timer = undefined;
    this.sentAtMs = nowMs;
    this.waiting -= count;
    this.inFlight += count;
    return true;
  }

  /** Records that a sent message has all its responses, or has failed. */
  settled(count: number): void {
    this.expected = Math.min(this.inFlight + this.waiting, ENOUGH);
    this.inFlight -= count;
  }

  close(): void {
    this.timer?.cancel();
  }

  private due(): void {
    this.timer = undefined;
    this.sentAtMs = Number.NEGATIVE_INFINITY;
    this.onDue();
  }
}
