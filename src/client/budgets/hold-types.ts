/** The types of a hold, an amount that is reserved on budgets until actual usage settles it. */
import type { BudgetAmount } from '../usage/usage-batch.js';

/** An amount to hold. */
export interface HoldItem extends BudgetAmount {
  /** The unit of `amount`. If the budget has another, the hold fails with `unit_mismatch`. */
  readonly unit?: 'microusd' | 'tokens' | 'requests';
}

/** A metered hold may overdraw its budgets. `start` is a call's first, `continue` a later one. */
export type Metering = 'start' | 'continue';

export interface HoldRequest {
  readonly id: string;
  readonly items: readonly HoldItem[];
  readonly ttlSeconds?: number | undefined;
  readonly metered?: Metering | undefined;
}

/** The status of a subject in a budget that lacked capacity for a hold. */
export interface FullBudget {
  readonly budget: string;
  readonly subject: string;
  readonly limit: number;
  /** Current usage, including holds. */
  readonly used: number;
  /** For an admission or a metered hold: the part of `used` that is not settled. */
  readonly held?: number;
  /** When the denied amount fits again, in RFC 3339 format. Absent if usage never expires. */
  readonly resetAt?: string;
}
