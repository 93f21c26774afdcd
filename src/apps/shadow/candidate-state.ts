/**
 * What this process has learned about a candidate model from its responses: when a rate limit ends,
 * and how far it exceeds its output cap, which later reservations must cover.
 */
import { Price } from '#pricing/price.js';
import type { Clock } from '#runtime/time/clock.js';
import type { CallResult } from './call-candidate.js';
import type { CandidateRequest } from './candidate-request.js';
import { type Candidate, currentKey } from './config.js';

/** Bounds the effect of one absurd usage report on later reservations. */
const EXCESS_TOKENS_MAX = 200_000;

export class CandidateState {
  readonly price: Price;
  private pausedUntilMs = Number.NEGATIVE_INFINITY;
  /** The most output tokens billed beyond the cap. Some providers add reasoning tokens to it. */
  private excessTokens = 0;

  constructor(
    public candidate: Candidate,
    private readonly clock: Clock,
  ) {
    this.price = new Price(candidate.price, 'openai');
  }

  /** Whether a `Retry-After` delay has yet to elapse. */
  get isPaused(): boolean {
    return this.clock.monotonicMs() < this.pausedUntilMs;
  }

  /** Rereads the API key. Call it before each request, so that a rotation needs no restart. */
  async renewKey(): Promise<void> {
    this.candidate = { ...this.candidate, key: await currentKey(this.candidate) };
  }

  /** The amount to reserve, in microusd. */
  maxCost({ bounds }: CandidateRequest): number {
    return this.price.maxCost({ ...bounds, outputTokens: bounds.outputTokens + this.excessTokens });
  }

  learn({ bounds }: CandidateRequest, { retryAfterMs, completion }: CallResult): void {
    if (retryAfterMs !== undefined) {
      this.pausedUntilMs = Math.max(this.pausedUntilMs, this.clock.monotonicMs() + retryAfterMs);
    }
    const excess = (completion?.usage?.output ?? 0) - bounds.outputTokens;
    this.excessTokens = Math.max(this.excessTokens, Math.min(excess, EXCESS_TOKENS_MAX));
  }
}
