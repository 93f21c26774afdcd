/**
 * The SDK's budget client. A gateway holds a call's maximum cost before forwarding it, and settles
 * the hold with the actual cost afterward. See examples/gateway.ts for a complete gateway.
 *
 * Only a hold waits for the server. Settlements go into a queue (`UsageQueue`), which is saved in a
 * spool directory if one is given, so that they survive an outage or a crash.
 */
import { resolve } from 'node:path';
import { NumberedIds } from '../../runtime/numbered-id.js';
import { type Random, systemRandom } from '../../runtime/random.js';
import { type Clock, repeat, systemClock, type Timer } from '../../runtime/time/clock.js';
import { CallQueue } from '../calls/call-queue.js';
import type { ServerAccess } from '../transport/server-access.js';
import { ServerCalls, type ServerResult } from '../transport/server-calls.js';
import { type RunningCall, RunningCalls } from '../usage/running-calls.js';
import { endsHold, settlesAny } from '../usage/settlements.js';
import type { BudgetAmount, UsageBatch } from '../usage/usage-batch.js';
import type { UsageCounts, UsageEvent } from '../usage/usage-events.js';
import { UsageQueue } from '../usage/usage-queue.js';
import { DiskSpool } from '../usage/usage-spool.js';
import { type HoldOutcome, requestHold } from './budget-hold.js';
import { HoldRequests, type HoldResponse } from './hold-requests.js';
import type { FullBudget, HoldItem, HoldRequest, Metering } from './hold-types.js';

/** A hold takes milliseconds; this bounds how long the gateway's own caller waits. */
const HOLD_TIMEOUT_MS = 2_000;
/** The default limit of buffered usage: about 400,000 records with typical names. */
const WAITING_BYTES_MAX = 64 * 1024 * 1024;
/** Allows one timed-out request and a retry, within a container's termination grace period. */
const FLUSH_TIMEOUT_MS = 20_000;
/** Abandoned hold IDs to keep: ten seconds' worth at 1,000 holds per second. */
const ABANDONED_IDS_MAX = 10_000;
/** The longest timeout, about 24 days. A timer with a longer delay fires immediately. */
const TIMEOUT_MAX_MS = 2 ** 31 - 1;
/** How often to look for spool files left by dead processes. */
const TAKE_OVER_PERIOD_MS = 60_000;

export interface BudgetsOptions extends ServerAccess {
  /**
   * Directory on a local disk that stores usage until the server has counted it. Processes with
   * tokens of the same gateway may share it. If omitted, usage is buffered in memory only.
   */
  readonly folder?: string;
  /** How long a hold waits for a response before `whenAway` applies, in ms. Default: 2,000. */
  readonly holdTimeoutMs?: number;
  /** Maximum buffered usage in bytes. Default: 64 MiB, about 400,000 records. */
  readonly waitingBytesMax?: number;
  /** Receives usage delivery events. Exceptions that it throws are not caught. */
  readonly onEvent?: (event: UsageEvent) => void;
}

export interface HoldOptions {
  /** Fail closed (`refuse`, the default) or open (`allow`) when no server responds. */
  readonly whenAway?: 'refuse' | 'allow';
  /** How long the server waits for usage. Amounts still held then stay charged. Default: 900. */
  readonly ttlSeconds?: number;
  /**
   * Unique hold ID. Omit it if you can: generated IDs take far less storage. Repeating an ID refers
   * to the same hold, and fails with `hold_mismatch` once that hold has ended, as it may have after
   * a denial with `isAway`.
   */
  readonly id?: string;
  /**
   * For metered calls. `start` may overdraw a budget whose usage is below its limit. `continue` can
   * also use an allowance of 10% beyond the limit. Request budgets are never overdrawn.
   */
  readonly metered?: Metering;
}

/** The result of a hold request. It can be stored as JSON and settled by another process. */
export interface Hold {
  readonly id: string;
  readonly items: readonly BudgetAmount[];
  readonly allowed: boolean;
  /** True if no server responded. `allowed` then follows `whenAway`. */
  readonly isAway: boolean;
  /** The deadline for reporting usage, in RFC 3339 format. */
  readonly expiresAt?: string;
  /** The budgets that lack capacity for the hold. */
  readonly refusedBy?: readonly FullBudget[];
  /**
   * If the request was rejected, its code from docs/reference/errors.md, such as `budget_unknown`.
   */
  readonly problem?: string;
}

export interface Usage extends BudgetAmount {
  /** When the usage occurred, at most 7 days ago. Default: now. */
  readonly at?: Date;
}

/** A gateway's budget operations. Only `hold`, `flush` and `close` wait for a server. */
export interface Budgets {
  /** Charges all amounts or none. Server failures are reported in the result. */
  hold(items: readonly HoldItem[], options?: HoldOptions): Promise<Hold>;
  /** Replaces a hold's charges with the actual usage. Items that are not listed stay charged. */
  settle(hold: Pick<Hold, 'id'>, usage: readonly Usage[]): void;
  /** Releases the unsettled amounts of a hold. */
  release(hold: Pick<Hold, 'id' | 'items'>): void;
  /** Reports usage that had no hold. */
  report(usage: readonly Usage[]): void;
  readonly counts: UsageCounts;
  /**
   * Sends buffered usage now. Resolves with the number of records still buffered, once the server
   * has responded or the timeout (default 20 s) has passed.
   */
  flush(options?: { readonly timeoutMs?: number }): Promise<number>;
  /**
   * Flushes and closes. Unsent usage stays in `folder` for the next process; without a folder it is
   * lost, which is reported to `onEvent`. Idempotent.
   */
  close(options?: { readonly timeoutMs?: number }): Promise<number>;
}

/**
 * Creates a budget client. The server does not have to be reachable. Throws a `TypeError` for an
 * invalid URL and an error for an unusable folder. Does not keep the process alive.
 */
export function openBudgets(options: BudgetsOptions): Budgets {
  return new BudgetClient(options, systemClock, systemRandom);
}

export class BudgetClient implements Budgets {
  /** @internal Kept out of the declarations, which must not need Node's types. */
  protected readonly calls: ServerCalls;
  protected readonly ids: NumberedIds;
  private readonly holds: HoldRequests;
  /** @internal */
  protected readonly queue: UsageQueue;
  /** @internal */
  protected readonly callQueue: CallQueue;
  /** @internal Undefined without a folder. */
  readonly running: RunningCalls | undefined;
  private readonly spool: DiskSpool | undefined;
  private readonly adoptionTimer: Timer | undefined;
  /** Abandoned hold IDs, oldest first. A server may still grant one, but its charge is released. */
  private readonly abandonedIds = new Set<string>();
  /** Hold requests in flight. Each ends within its timeout. */
  private readonly pendingHolds = new Set<Promise<unknown>>();
  private takingOver = Promise.resolve();
  private closing: Promise<number> | undefined;

  constructor(
    private readonly options: BudgetsOptions,
    protected readonly clock: Clock,
    private readonly random: Random,
  ) {
    const { waitingBytesMax: bytesMax = WAITING_BYTES_MAX, folder } = options;
    const calls = new ServerCalls(options, clock);
    this.calls = calls;
    this.ids = new NumberedIds(random);
    this.holds = new HoldRequests(calls, clock);
    this.spool = folder === undefined ? undefined : this.openSpool(folder);
    const { spool } = this;
    const onEvent = (event: UsageEvent): void => options.onEvent?.(event);
    this.callQueue = new CallQueue({ calls, clock, random, spool, onEvent });
    const onCalls = (from: UsageBatch, isAdopted: boolean): void => {
      const batch = { id: from.id, records: from.calls?.splice(0) ?? [], isInDoubt: isAdopted };
      if (spool?.moveCalls(from, batch) === false) batch.isInDoubt = true;
      this.callQueue.take(batch);
    };
    this.queue = new UsageQueue({ calls, clock, random, bytesMax, spool, onEvent, onCalls });
    if (spool === undefined) return;
    this.running = new RunningCalls({ directory: () => spool.directory, clock, random });
    this.takingOver = this.takeOver(spool);
    this.adoptionTimer = repeat(clock, TAKE_OVER_PERIOD_MS, () => {
      this.takingOver = this.takeOver(spool);
      return this.takingOver;
    });
  }

  hold(items: readonly HoldItem[], options: HoldOptions = {}): Promise<Hold> {
    return this.tracked(this.createHold(items, options));
  }

  protected get isClosing(): boolean {
    return this.closing !== undefined;
  }

  /** Makes `close` wait for the request, which may have to release a hold. */
  protected tracked<Result>(request: Promise<Result>): Promise<Result> {
    this.pendingHolds.add(request);
    return request.finally(() => this.pendingHolds.delete(request));
  }

  /**
   * Sends the buffered settlements of the subjects in `full`, and resolves with whether there were
   * any. The batches in `before` were buffered when the denied request began, so they count even if
   * they have been delivered since.
   */
  protected async deliverSettlements(
    before: readonly UsageBatch[],
    full: readonly FullBudget[],
    withinMs: number,
  ): Promise<boolean> {
    const batches = [...before, ...this.queue.waiting].filter((batch) => settlesAny(batch, full));
    if (batches.length > 0) await this.queue.sendNow(batches, withinMs);
    return batches.length > 0;
  }

  private async createHold(given: readonly HoldItem[], options: HoldOptions): Promise<Hold> {
    // JavaScript callers may pass null for an absent option.
    const { whenAway } = options;
    const ttlSeconds = options.ttlSeconds ?? undefined;
    const id = options.id ?? this.ids.next(this.clock.wallMs());
    // Copied because the caller may reuse its objects. A non-array is left for the server to
    // reject.
    const items = Array.isArray(given) ? given.map((item) => ({ ...item })) : given;
    if (id === options.id && this.hasEnded(id)) {
      return { id, items, isAway: false, allowed: false, problem: 'hold_mismatch' };
    }
    // A hold created while closing could be neither settled nor released.
    if (this.isClosing) {
      return { id, items, isAway: true, allowed: whenAway === 'allow' };
    }
    const request = { id, items, ttlSeconds, metered: options.metered };
    const { outcome, isInDoubt } = await this.request(request);
    const hold = outcome.isAway
      ? { id, items, isAway: true, allowed: whenAway === 'allow' }
      : { id, items, isAway: false, ...parseHoldResponse(outcome) };
    // The server may have created the hold anyway, and the caller will never settle it.
    if (!hold.allowed && isInDoubt) {
      this.release({ id, items });
      this.abandon(id);
    }
    return hold;
  }

  /** Returns whether this client has ended the hold, which the server may not know yet. */
  private hasEnded(id: string): boolean {
    return this.abandonedIds.has(id) || this.queue.waiting.some((batch) => endsHold(batch, id));
  }

  /**
   * Requests a hold. If buffered settlements may have caused a denial, it sends them and retries.
   */
  private async request(hold: HoldRequest): Promise<HoldOutcome> {
    const { clock, holds, queue } = this;
    const timeoutMs = resolveTimeoutMs(this.options.holdTimeoutMs, HOLD_TIMEOUT_MS);
    const endMs = clock.monotonicMs() + timeoutMs;
    const before = queue.waiting;
    const first = await requestHold(holds, clock, hold, timeoutMs);
    const refusedBy = first.outcome.isAway ? undefined : parseHoldResponse(first.outcome).refusedBy;
    if (refusedBy === undefined) return first;
    const withinMs = (endMs - clock.monotonicMs()) / 2;
    if (!(await this.deliverSettlements(before, refusedBy, withinMs))) return first;
    const second = await requestHold(holds, clock, hold, endMs - clock.monotonicMs());
    // Without a second response the denial stands; `whenAway` must not turn it into an allow.
    const outcome = second.outcome.isAway ? first.outcome : second.outcome;
    return { outcome, isInDoubt: first.isInDoubt || second.isInDoubt };
  }

  settle({ id }: Pick<Hold, 'id'>, usage: readonly Usage[]): void {
    for (const use of usage) this.add(use, id);
  }

  /** Releases a hold with a zero settlement, which is batched with other usage and counted once. */
  release({ id, items, problem, refusedBy }: Pick<Hold, 'id' | 'items'> & Partial<Hold>): void {
    // Nothing was charged. Any hold with this ID, now or later, is a different one.
    if (problem === 'hold_mismatch' || refusedBy !== undefined) return;
    for (const { budget, subject } of items) this.add({ budget, subject, amount: 0 }, id);
  }

  report(usage: readonly Usage[]): void {
    for (const use of usage) this.add(use);
  }

  get counts(): UsageCounts {
    return this.queue.counts;
  }

  async flush({ timeoutMs = FLUSH_TIMEOUT_MS } = {}): Promise<number> {
    await this.takingOver;
    const withinMs = resolveTimeoutMs(timeoutMs, FLUSH_TIMEOUT_MS);
    const [waiting] = await Promise.all([
      this.queue.flush(withinMs),
      this.callQueue.flush(withinMs),
    ]);
    return waiting;
  }

  close({ timeoutMs = FLUSH_TIMEOUT_MS } = {}): Promise<number> {
    this.closing ??= this.end(resolveTimeoutMs(timeoutMs, FLUSH_TIMEOUT_MS));
    return this.closing;
  }

  private async end(timeoutMs: number): Promise<number> {
    this.adoptionTimer?.cancel();
    const endMs = this.clock.monotonicMs() + timeoutMs;
    if (this.pendingHolds.size > 0) {
      await Promise.all([this.flush({ timeoutMs }), this.awaitPendingHolds(timeoutMs)]);
    }
    const waiting = await this.flush({ timeoutMs: Math.max(0, endMs - this.clock.monotonicMs()) });
    // Hands over the calls that were recorded during the flush.
    this.queue.sealOpen();
    this.callQueue.close();
    await this.queue.close();
    this.running?.close();
    this.spool?.close();
    return waiting;
  }

  /**
   * Waits for hold requests. One that times out is released through the queue, which must stay
   * open.
   */
  private awaitPendingHolds(withinMs: number): Promise<void> {
    return new Promise((done) => {
      const timer = this.clock.schedule(done, withinMs);
      void Promise.allSettled(this.pendingHolds).then(() => {
        timer.cancel();
        this.clock.afterTurn(done);
      });
    });
  }

  private abandon(id: string): void {
    this.abandonedIds.add(id);
    if (this.abandonedIds.size <= ABANDONED_IDS_MAX) return;
    const [oldest = ''] = this.abandonedIds;
    this.abandonedIds.delete(oldest);
  }

  private add({ budget, subject, amount, at }: Usage, hold?: string): void {
    // An invalid date serializes as null. The server rejects the record, which emits an event.
    const time = new Date(at ?? this.clock.wallMs()).toJSON();
    if (hold === undefined || hold === null) this.queue.add({ budget, subject, amount, at: time });
    else this.queue.add({ budget, subject, amount, at: time, hold });
  }

  private openSpool(folder: string): DiskSpool {
    return new DiskSpool({
      path: folder && resolve(folder),
      random: this.random,
      clock: this.clock,
      onFailure: (reason) => this.emitUnsaved(reason),
    });
  }

  private async takeOver(spool: DiskSpool): Promise<void> {
    try {
      await spool.takeOver(
        () => this.queue.hasRoom,
        (batch) => this.queue.take(batch),
        (batch) => this.callQueue.take(batch),
        (calls) => this.settleOrphans(calls),
      );
    } catch (error) {
      this.emitUnsaved((error as Error).message);
    }
  }

  /** Settles and records the calls that were running when their process died. */
  private settleOrphans(calls: readonly RunningCall[]): void {
    for (const { call, usage } of calls) {
      this.queue.addCall(JSON.stringify(call), () => {
        for (const record of usage) this.queue.add(record);
      });
    }
  }

  private emitUnsaved(reason: string): void {
    this.clock.afterTurn(() => this.options.onEvent?.({ type: 'unsaved', reason }));
  }
}

/** Treats NaN as absent, because `Number` returns it for an unset environment variable. */
function resolveTimeoutMs(givenMs: number | undefined, defaultMs: number): number {
  const ms = Math.min(givenMs ?? defaultMs, TIMEOUT_MAX_MS);
  return Number.isNaN(ms) ? defaultMs : ms;
}

function parseHoldResponse({
  isOk,
  body,
}: ServerResult<HoldResponse>): Omit<Hold, 'id' | 'items' | 'isAway'> {
  if (!isOk) return { allowed: false, problem: body.code };
  const { allowed, expiresAt, refusedBy } = body;
  return {
    allowed,
    ...(typeof expiresAt === 'string' ? { expiresAt } : {}),
    ...(Array.isArray(refusedBy) ? { refusedBy: refusedBy as FullBudget[] } : {}),
  };
}
