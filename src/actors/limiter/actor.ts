/**
 * Rate limiter for failed authentication attempts.
 *
 * Owns no stream. This replica's counts are in memory (`state.ts`), and cluster-wide counts are
 * counters in storage (`shared-budget.ts`). An address may have `FAILURE_BURST` failures per class
 * and window across all replicas; whichever budget runs out first blocks it here. The limiter is
 * called only after a failed attempt, so a valid credential works from any address, and a blocked
 * address costs one lookup and no write.
 *
 * Calls: `contract.ts`. `failed` is served from memory for a blocked address. Otherwise it becomes
 * a write, and a write batch is one storage statement.
 *
 * A crash resets the local counts. The shared counters remain and block an address that had
 * exhausted them on its next failure.
 *
 * Bounds: below, in `state.ts` (memory) and in `shared-budget.ts` (time and writes). It waits at
 * most `STORE_WAIT_MAX_MS` for storage and works without it.
 */

import type { FailedAttempt, FailureClass } from '#http/callers/failure-classes.js';
import { httpProblems } from '#http/problems/problems.js';
import { type ActorDefinition, Escalate } from '#runtime/actors/actor.js';
import type { WriteOf } from '#runtime/actors/contract.js';
import {
  type PlainParts,
  type PlainReads,
  type PlainWrites,
  plainActor,
  type RunWrite,
} from '#runtime/actors/plain-actor.js';
import type { Failure } from '#runtime/failure.js';
import type { Log } from '#runtime/log/log.js';
import { problemFailure } from '#runtime/problem.js';
import type { Clock } from '#runtime/time/clock.js';
import type { Store } from '#storage/store.js';
import { type LimiterFacts, limiter, WITHIN_BUDGET } from './contract.js';
import { SharedBudget } from './shared-budget.js';
import { BLOCK_MS, FAILURE_BURST, LocalBudget } from './state.js';

export interface LimiterEnvironment {
  readonly store: Pick<Store, 'count'>;
  readonly clock: Clock;
  readonly log: Log;
}

/**
 * The limiter may share a thread with the devices actor, which a brute-force flood must not delay.
 * A full read queue of lookups, or one write batch, takes a few milliseconds.
 */
const LIMITER_BOUNDS = {
  readLane: { depthMax: 8_192, operatorReserve: 0 },
  writeLane: { depthMax: 8_192, operatorReserve: 0 },
  readBatchMax: 1_024,
  writeBatchMax: 512,
} satisfies ActorDefinition['bounds'];

export function limiterActor(environment: LimiterEnvironment): ActorDefinition {
  return plainActor(limiter, () => new Limiter(environment), LIMITER_BOUNDS);
}

/** A failure in a batch, after the local budget was applied. */
interface CountedFailure {
  readonly key: string;
  /** Its position, from 1, among the batch's counted failures of its key; 0 if already blocked. */
  readonly nth: number;
}

class Limiter implements PlainParts<typeof limiter, number> {
  private readonly local = new LocalBudget();
  private readonly shared: SharedBudget;
  private readonly failures: Record<FailureClass, number> = {
    device: 0,
    enrolment: 0,
    gateway: 0,
    admin: 0,
    login: 0,
    scim: 0,
    exchange: 0,
    delegation: 0,
    agent: 0,
  };

  constructor(private readonly environment: LimiterEnvironment) {
    const { store, clock, log } = environment;
    this.shared = new SharedBudget(store, clock, log, (counts) => this.blockExhausted(counts));
  }

  readonly reads: PlainReads<typeof limiter> = {
    failed: (attempt) => {
      const leftMs = this.local.blockedForMs(keyOf(attempt), this.environment.clock.monotonicMs());
      if (leftMs === 0) return new Escalate('count', attempt);
      this.failures[attempt.class] += 1;
      return tooMany(leftMs);
    },
  };

  readonly writes: PlainWrites<typeof limiter, number> = {
    count: (_attempt, blockedMs) => (blockedMs === 0 ? WITHIN_BUDGET : tooMany(blockedMs)),
  };

  /** Counts all failures in one storage call, which decides how long each is blocked. */
  async runBatch(
    batch: readonly WriteOf<typeof limiter>[],
    run: RunWrite<typeof limiter, number>,
  ): Promise<readonly unknown[]> {
    const counted = new Map<string, number>();
    const attempts = batch.map((write) => ({
      write,
      failure: this.countLocally(write.payload, counted),
    }));
    const totals = counted.size === 0 ? counted : await this.shared.count(counted);
    this.blockExhausted(totals);
    const nowMs = this.environment.clock.monotonicMs();
    return attempts.map(({ write, failure: { key, nth } }) => {
      const total = totals.get(key);
      const inBatch = counted.get(key) ?? 0;
      // `total` is the cluster’s count after this whole batch. Subtracting the batch and adding
      // `nth` gives the count at this attempt, so the attempts before the limit are not rejected.
      const isOverBudget =
        nth === 0 || (total !== undefined && total - inBatch + nth > FAILURE_BURST);
      return run(write, isOverBudget ? this.local.blockedForMs(key, nowMs) || BLOCK_MS : 0);
    });
  }

  inspect(): Readonly<Record<string, unknown>> {
    this.local.forgetEnded(this.environment.clock.monotonicMs());
    const facts: LimiterFacts = {
      blocked: this.local.blocked,
      tracked: this.local.tracked,
      evicted: this.local.evicted,
      failures: { ...this.failures },
      storeErrors: this.shared.errors,
      writesDropped: this.shared.dropped,
    };
    return { ...facts };
  }

  private countLocally(attempt: FailedAttempt, counted: Map<string, number>): CountedFailure {
    const key = keyOf(attempt);
    const nowMs = this.environment.clock.monotonicMs();
    this.failures[attempt.class] += 1;
    if (this.local.blockedForMs(key, nowMs) > 0) return { key, nth: 0 };
    this.local.fail(key, nowMs);
    const nth = (counted.get(key) ?? 0) + 1;
    counted.set(key, nth);
    return { key, nth };
  }

  private blockExhausted(totals: ReadonlyMap<string, number>): void {
    const nowMs = this.environment.clock.monotonicMs();
    for (const [key, total] of totals) if (total >= FAILURE_BURST) this.local.block(key, nowMs);
  }
}

function keyOf({ class: failureClass, address }: FailedAttempt): string {
  return `${failureClass}/${address}`;
}

function tooMany(leftMs: number): Failure {
  const retryAfterSeconds = Math.ceil(leftMs / 1000);
  return { ...problemFailure(httpProblems.too_many_failures), retryAfterSeconds };
}
