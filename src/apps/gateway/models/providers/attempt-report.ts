/**
 * Translates what the relay sees of one provider's attempt into calls of `Failover`, which updates
 * the provider's health and decides whether the call moves. The attempt's first output and its end
 * are each reported at most once.
 */
import type { Failover, NextStep } from './failover.js';
import { type ProviderFailure, STALLED, STREAM_BROKEN } from './provider-errors.js';

/** The relay's state when the provider fails. */
export interface Delivery {
  /** The provider has begun to stream its output. */
  readonly hasOutput: boolean;
  /** The client is waiting, and has received nothing of this provider's response. */
  readonly canMove: boolean;
  /** The provider stopped reading the request, or dropped it without a response. */
  readonly isUnanswered: boolean;
}

export class AttemptReport {
  private reported: 'nothing' | 'output' | 'end' = 'nothing';

  constructor(private readonly failover: Failover) {}

  get hasEnded(): boolean {
    return this.reported === 'end';
  }

  output(): void {
    if (this.reported !== 'nothing') return;
    this.reported = 'output';
    this.failover.responded(true);
  }

  completed(): void {
    this.output();
    this.failover.completed();
    this.reported = 'end';
  }

  /** Reports that the provider found the request invalid. */
  rejected(): void {
    this.failover.responded(false);
    this.reported = 'end';
  }

  /** Reports that the provider refused the request on purpose. */
  refused(): void {
    this.failover.refused();
    this.reported = 'end';
  }

  /**
   * Reports a stall. It does not end the attempt: a provider that keeps the call can complete it.
   */
  stalled(canMove: boolean): NextStep {
    this.reported = 'output';
    return this.failover.failed(STALLED, canMove);
  }

  /**
   * Reports a failure. After output, it counts as a broken stream, which costs the client a retry.
   */
  failed(failure: ProviderFailure, { hasOutput, canMove, isUnanswered }: Delivery): NextStep {
    const { scope } = failure;
    this.reported = 'end';
    if (isUnanswered && scope === 'model') {
      // One large request can provoke this, so it takes a second caller to show an outage.
      return this.failover.failed({ ...failure, scope: 'caller' }, canMove);
    }
    const isBroken = hasOutput && scope !== 'account';
    return this.failover.failed(isBroken ? { ...STREAM_BROKEN, scope } : failure, canMove);
  }
}
