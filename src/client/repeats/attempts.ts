/**
 * Schedules the attempts of one request. Behind one address, each attempt can reach another
 * replica, and one replica can be hung or cut off from its database while the others are healthy.
 *
 * Only the newest attempt leads to another one, in two ways:
 * - It fails. The next one starts after a pause.
 * - It is silent for its turn, the time in which it runs alone. The next one then overlaps it.
 *   The silent one is not canceled, because its work may be about to commit.
 *
 * The first final result wins. The console shares this folder, so it uses nothing of Node.
 */
import type { AttemptBudget } from './attempt-budget.js';

/** How long the first attempt runs alone. A healthy replica nearly always responds long before. */
export const FIRST_TURN_MS = 2_000;
/**
 * How long a later attempt runs alone. A balancer that checks no health sends every other attempt
 * to the same hung replica.
 */
const LATER_TURN_MS = 1_000;
/** How soon the budget is checked again for an attempt that it has held back. */
const BUDGET_POLL_MS = 250;

interface Timer {
  cancel(): void;
}

/** The part of a clock that attempts need. */
export interface Timers {
  monotonicMs(): number;
  schedule(callback: () => void, delayMs: number): Timer;
}

/** `count` is an attempt's number, from 1. */
export interface AttemptPlan<Result> {
  /** No attempt starts later than this after the first. */
  readonly withinMs: number;
  /**
   * Limits the attempts after the first, across requests, so that retries cannot multiply the load.
   * Each takes one token from it. Without a budget, they are all free.
   */
  readonly budget?: AttemptBudget | undefined;
  /** Sends one attempt. It must end by the request's deadline, and never reject. */
  send(count: number): Promise<Result>;
  /** Whether the result ends the request, instead of reporting that Halos is unavailable. */
  isFinal(result: Result, count: number): boolean;
  /**
   * Returns how long the attempt runs alone, or undefined to wait for its end. The time can grow
   * meanwhile.
   */
  turnMs(count: number): number | undefined;
  /** The pause after its failure, or undefined to start no more attempts. */
  pauseMs(failure: Result, count: number): number | undefined;
  /** Whether the attempt after this one may start without the budget. Default: no. */
  readonly isNextFree?: ((count: number, hasFailed: boolean) => boolean) | undefined;
  /** Called before an attempt overlaps a silent one. */
  onOverlap?(): void;
  /** Called for each pause, in which no socket may be open. Returns what to call at its end. */
  keepAlive?(): () => void;
}

export interface Attempted<Result> {
  readonly result: Result;
  /** Another attempt is still running, and may yet take effect. */
  readonly isRunning: boolean;
}

/** Returns how long an attempt usually runs alone. A short deadline may call for less. */
export function usualTurnMs(count: number): number {
  return count === 1 ? FIRST_TURN_MS : LATER_TURN_MS;
}

export function runAttempts<Result>(
  timers: Timers,
  plan: AttemptPlan<Result>,
): Promise<Attempted<Result>> {
  return new Promise((resolve) => new Attempts(timers, plan, resolve).start());
}

class Attempts<Result> {
  private readonly endMs: number;
  private started = 0;
  private running = 0;
  /** The attempts that the budget has paid for. */
  private paid = 0;
  private isDone = false;
  private next: Timer | undefined;
  /** Set when no further attempt follows. An earlier one that is open can still succeed. */
  private lastFailure: Result | undefined;

  constructor(
    private readonly timers: Timers,
    private readonly plan: AttemptPlan<Result>,
    private readonly resolve: (attempted: Attempted<Result>) => void,
  ) {
    this.endMs = timers.monotonicMs() + plan.withinMs;
    plan.budget?.earn();
  }

  start(): void {
    const { plan, timers } = this;
    this.started += 1;
    this.running += 1;
    const count = this.started;
    const startMs = timers.monotonicMs();
    const turnMs = plan.turnMs(count);
    this.next = undefined;
    if (turnMs !== undefined) this.awaitTurn(startMs, turnMs);
    void plan.send(count).then((result) => this.ended(result, count, startMs));
  }

  private awaitTurn(startMs: number, delayMs: number): void {
    if (!this.hasTimeAfter(delayMs)) return;
    this.next = this.timers.schedule(() => this.overlapIfDue(startMs), delayMs);
  }

  private overlapIfDue(startMs: number): void {
    // The timer can be late, as after a pause of the process.
    if (!this.hasTimeAfter(0)) return;
    const { plan, timers } = this;
    const leftMs = startMs + (plan.turnMs(this.started) ?? 0) - timers.monotonicMs();
    if (leftMs > 0) {
      this.awaitTurn(startMs, leftMs);
    } else if (this.payForNext(false)) {
      plan.onOverlap?.();
      this.start();
    } else {
      this.awaitTurn(startMs, BUDGET_POLL_MS);
    }
  }

  private ended(result: Result, count: number, startMs: number): void {
    this.running -= 1;
    if (this.isDone) return;
    if (this.plan.isFinal(result, count)) {
      // A prompt result of a later attempt shows that one replica was at fault, not the service.
      const isPrompt = count > 1 && this.timers.monotonicMs() - startMs < LATER_TURN_MS;
      if (isPrompt) this.plan.budget?.refund(this.paid);
      this.finish(result);
      return;
    }
    if (count === this.started) this.retryAfter(result);
    if (this.lastFailure !== undefined && this.running === 0) this.finish(this.lastFailure);
  }

  private retryAfter(failure: Result): void {
    this.next?.cancel();
    const pauseMs = this.plan.pauseMs(failure, this.started);
    if (pauseMs === undefined || !this.hasTimeAfter(pauseMs) || !this.payForNext(true)) {
      this.lastFailure = failure;
      return;
    }
    const allowExit = this.plan.keepAlive?.();
    const timer = this.timers.schedule(() => {
      allowExit?.();
      this.start();
    }, pauseMs);
    this.next = {
      cancel: () => {
        timer.cancel();
        allowExit?.();
      },
    };
  }

  private hasTimeAfter(delayMs: number): boolean {
    return this.timers.monotonicMs() + delayMs < this.endMs;
  }

  private payForNext(hasFailed: boolean): boolean {
    const { plan } = this;
    if (plan.budget === undefined || plan.isNextFree?.(this.started, hasFailed)) return true;
    if (!plan.budget.take()) return false;
    this.paid += 1;
    return true;
  }

  private finish(result: Result): void {
    this.next?.cancel();
    this.isDone = true;
    this.resolve({ result, isRunning: this.running > 0 });
  }
}
