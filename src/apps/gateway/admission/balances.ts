/**
 * Tracks what is left of each budget, so that the gateway can still limit spend during an outage.
 *
 * A balance starts from the usage that the server reports with an admission or a denial. That
 * figure lacks the charges that are still in this process's usage queue, so those are added. A
 * running call counts against the balance through a `Claim`.
 */
import type { BudgetUse } from '#client/admissions/admission-types.js';
import type { FullBudget, HoldItem } from '#client/budgets/hold-types.js';
import type { UsageCounts } from '#client/usage/usage-events.js';
import type { Clock } from '#runtime/time/clock.js';
import { periodMinutes } from '../http/budget-headers.js';

/**
 * The most balances kept: a few for each of several thousand users. Those confirmed longest ago are
 * dropped.
 */
const BALANCES_MAX = 50_000;
/**
 * The most entries in `unsent`. Further charges join the last, which can only understate what is
 * left.
 */
const UNSENT_MAX = 1_000;
const CALENDAR_PERIODS = new Set(['day', 'week', 'month']);

export type Amounts = Readonly<Record<NonNullable<HoldItem['unit']>, number>>;

interface Balance {
  limit: number;
  period: string;
  /** Wall time at which everything in `spent` has expired. */
  renewsAtMs: number;
  spent: number;
  /** What this process's running calls hold. */
  running: number;
  /** All that this process has charged. */
  charged: number;
  /** Recent charges: the position of each in the usage queue, and `charged` before it. */
  readonly unsent: { readonly queuePosition: number; readonly chargedBefore: number }[];
}

/** One running call's share of the balances, or of an outage report. */
export interface Claim {
  /** Releases what the call held, and charges any `amounts`. Call it after the usage is queued. */
  end(amounts?: Amounts): void;
}

export class Balances {
  private readonly balances = new Map<string, Balance>();

  constructor(
    private readonly usage: { readonly counts: UsageCounts },
    private readonly clock: Clock,
  ) {}

  /** How many usage records have left the queue. Read it before a request, for `learn`. */
  get sent(): number {
    const { counted, refused, lost } = this.usage.counts;
    return counted + refused + lost;
  }

  /**
   * Updates the balances from the usage that the server reported with an admission of these items.
   * `sentBefore` is the value of `sent` when that request began.
   */
  learn(items: readonly HoldItem[], usage: readonly BudgetUse[], sentBefore: number): void {
    for (const { budget, period, limit, settled, resetAt } of usage) {
      const item = items.find((one) => one.budget === budget);
      if (item === undefined) continue;
      const balance = this.touch(keyOf(item));
      balance.period = period;
      this.applyReported(balance, { limit, settled, resetAt }, sentBefore);
    }
  }

  /**
   * Uses the usage in a denial, which also covers budgets that other callers share. The caller's
   * API key may have run out before this process started, so its balance is added if it is unknown.
   */
  learnDenial(refusedBy: readonly FullBudget[], sentBefore: number, apiKey?: string): void {
    for (const full of refusedBy) {
      const { limit, used, held = 0, resetAt } = full;
      const balance =
        full.subject === apiKey ? this.touch(keyOf(full)) : this.balances.get(keyOf(full));
      if (balance)
        this.applyReported(balance, { limit, settled: used - held, resetAt }, sentBefore);
    }
  }

  /** Returns the first item that exceeds what is left. An unknown balance limits nothing. */
  exceeded(items: readonly HoldItem[]): HoldItem | undefined {
    return items.find((item) => {
      const balance = this.balances.get(keyOf(item));
      if (balance === undefined) return false;
      this.renewIfDue(balance);
      const left = balance.limit - balance.spent - balance.running;
      return left <= 0 || item.amount > left;
    });
  }

  /** Counts a running call's reserved amounts against the balances, until the claim ends. */
  claim(items: readonly HoldItem[]): Claim {
    const parts = items.flatMap((item) => {
      const balance = this.balances.get(keyOf(item));
      if (balance === undefined) return [];
      balance.running += item.amount;
      return { balance, held: item.amount, unit: item.unit ?? 'microusd' };
    });
    return {
      end: (amounts) => {
        for (const part of parts) {
          part.balance.running -= part.held;
          part.held = 0;
          if (amounts !== undefined) this.charge(part.balance, amounts[part.unit]);
        }
      },
    };
  }

  private charge(balance: Balance, amount: number): void {
    this.renewIfDue(balance);
    const { unsent } = balance;
    const merged = unsent.length < UNSENT_MAX ? undefined : unsent.pop();
    const queuePosition = this.sent + this.usage.counts.waiting;
    unsent.push({ queuePosition, chargedBefore: merged?.chargedBefore ?? balance.charged });
    balance.charged += amount;
    balance.spent += amount;
  }

  /**
   * Updates a balance from the server's figures. The server may or may not have counted the charges
   * that were sent during the request, which gives a lower and an upper bound. Within those, this
   * process's own count decides.
   */
  private applyReported(
    balance: Balance,
    reported: { limit: number; settled: number; resetAt: string | undefined },
    sentBefore: number,
  ): void {
    const { unsent, charged, period } = balance;
    const chargedAfter = (sent: number): number =>
      charged -
      (unsent.find(({ queuePosition }) => queuePosition > sent)?.chargedBefore ?? charged);
    const spentMin = reported.settled + chargedAfter(this.sent);
    const spentMax = reported.settled + chargedAfter(sentBefore);
    balance.spent = Math.min(Math.max(balance.spent, spentMin), spentMax);
    balance.limit = reported.limit;
    // A denial does not name the period.
    const usesReset =
      (period === '' || CALENDAR_PERIODS.has(period)) && reported.resetAt !== undefined;
    balance.renewsAtMs = usesReset ? Date.parse(reported.resetAt ?? '') : this.afterPeriod(period);
    const first = unsent.findIndex(({ queuePosition }) => queuePosition > sentBefore);
    unsent.splice(0, first < 0 ? unsent.length : first);
  }

  private renewIfDue(balance: Balance): void {
    if (this.clock.wallMs() < balance.renewsAtMs) return;
    balance.spent = 0;
    balance.unsent.length = 0;
    balance.renewsAtMs = this.afterPeriod(balance.period);
  }

  private afterPeriod(period: string): number {
    return this.clock.wallMs() + (periodMinutes(period) ?? Infinity) * 60_000;
  }

  /** Returns the balance, creating it if needed, and makes it the last to be evicted. */
  private touch(key: string): Balance {
    const { balances } = this;
    const balance = balances.get(key) ?? newBalance();
    balances.delete(key);
    balances.set(key, balance);
    if (balances.size <= BALANCES_MAX) return balance;
    for (const oldest of balances.keys()) {
      if (balances.size <= BALANCES_MAX * 0.9) break;
      balances.delete(oldest);
    }
    return balance;
  }
}

function newBalance(): Balance {
  return { limit: 0, period: '', renewsAtMs: 0, spent: 0, running: 0, charged: 0, unsent: [] };
}

function keyOf({ budget, subject }: Pick<HoldItem, 'budget' | 'subject'>): string {
  return `${budget}\n${subject}`;
}
