/**
 * Bounds the extra attempts of a client, so that they cannot overload a service that is merely
 * slow. Each extra attempt adds to a debt, and each request pays off a fraction of one.
 *
 * Attempts that lead to a prompt result are refunded. With one bad replica of two, half of all
 * requests need one, and the healthy replica has just shown that it has the capacity.
 */

/** The number of requests that pay for one extra attempt which did not help. */
export const REQUESTS_PER_EXTRA_ATTEMPT = 5;

/** Holds the debt, in requests. A short-lived program keeps it in a file. */
export interface Debt {
  value: number;
}

export class AttemptBudget {
  /** `burst` is the number of extra attempts that a client without debt can make. */
  constructor(
    private readonly burst: number,
    private readonly debt: Debt = { value: 0 },
  ) {}

  /** Pays off one request's share of the debt. Call it once for each request. */
  earn(): void {
    this.payOff(1);
  }

  /** Pays for one extra attempt. False if the debt is at its limit. */
  take(): boolean {
    const after = this.debt.value + REQUESTS_PER_EXTRA_ATTEMPT;
    if (after > this.burst * REQUESTS_PER_EXTRA_ATTEMPT) return false;
    this.debt.value = after;
    return true;
  }

  refund(attempts: number): void {
    this.payOff(attempts * REQUESTS_PER_EXTRA_ATTEMPT);
  }

  private payOff(requests: number): void {
    const { value } = this.debt;
    if (value > 0) this.debt.value = Math.max(0, value - requests);
  }
}
