/**
 * Outgoing usage queue. Batches are sent one at a time, and each is retried with the same ID until
 * the server responds. Overflow and rejections are reported, never dropped silently.
 *
 * A batch is open (accepts records) → due (full, or one second old) → answered. Without a response
 * it is requeued behind the others after a delay, so a permanently failing batch blocks none.
 *
 * A record charges an amount to a budget. The spool keeps each batch on disk until it is counted. A
 * batch also carries the activity records of its calls, so that both are saved in one write. It
 * hands those to `onCalls` when it is sealed (closed to further records).
 */

import { fromJson } from '../../runtime/json.js';
import { NumberedIds } from '../../runtime/numbered-id.js';
import type { Random } from '../../runtime/random.js';
import { backoffMs } from '../../runtime/time/backoff.js';
import type { Clock, Timer } from '../../runtime/time/clock.js';
import { batchOperation } from '../api/serialized.js';
import { ReconnectPause } from '../kill-list/reconnect-pause.js';
import {
  mayBlameToken,
  type Rejected,
  type ServerCalls,
  type ServerResult,
  type Unavailable,
} from '../transport/server-calls.js';
import { UsageAcknowledgments } from './usage-acknowledgments.js';
import {
  AGE_MAX_MS,
  beganAtMs,
  bytesOf,
  createRetryBatch,
  hasRoomFor,
  PERMANENT_ERRORS,
  rejectionCount,
  type UsageBatch,
  type UsageRecord,
  type UsageSpool,
} from './usage-batch.js';
import type { UsageCounts, UsageEvent } from './usage-events.js';
import { UsageFlushes } from './usage-flushes.js';
import { isReceipt, type Receipt, rejectAllRecords, serializeRecord } from './usage-messages.js';

/** How long a batch stays open for more records. */
const BATCH_AGE_MS = 1_000;
/** The timeout of a request, which is longer than the server's own storage timeout. */
const RESPONSE_TIMEOUT_MS = 8_000;
/**
 * How long to retry after `budget_unknown`. A new policy reaches every replica within this time.
 */
const UNKNOWN_MAX_MS = 600_000;
/** How often a rejected token is read again. */
const TOKEN_POLL_MS = 1_000;
const UNKNOWN_PAUSE_MIN_MS = 1_000;
const UNKNOWN_PAUSE_MAX_MS = 60_000;

export interface UsageQueueOptions {
  readonly calls: ServerCalls;
  readonly clock: Clock;
  readonly random: Random;
  readonly bytesMax: number;
  readonly spool: UsageSpool | undefined;
  readonly onEvent: (event: UsageEvent) => void;
  /** Receives a batch when it closes, and must remove its call records. */
  readonly onCalls?: (batch: UsageBatch, isAdopted: boolean) => void;
}

export class UsageQueue {
  private readonly batches = new Set<UsageBatch>();
  private open: UsageBatch | undefined;
  private bytes = 0;
  private readonly count = { waiting: 0, counted: 0, refused: 0, lost: 0 };
  private readonly pause: ReconnectPause;
  private readonly ids: NumberedIds;
  private readonly acknowledgments: UsageAcknowledgments;
  private pausedUntilMs = 0;
  private timer: { readonly atMs: number; readonly timer: Timer } | undefined;
  private sending: AbortController | undefined;
  private readonly flushes: UsageFlushes;
  private tokenPoll: Timer | undefined;
  private isClosed = false;
  /** Set while `addCall` runs `settle`, whose records must join the call's batch and its write. */
  private isInCall = false;

  constructor(private readonly options: UsageQueueOptions) {
    this.pause = new ReconnectPause(options.random);
    this.ids = new NumberedIds(options.random);
    this.acknowledgments = new UsageAcknowledgments(options.calls);
    this.flushes = new UsageFlushes(options.clock);
  }

  get counts(): UsageCounts {
    return { ...this.count };
  }

  get hasRoom(): boolean {
    return this.bytes < this.options.bytesMax;
  }

  /** A snapshot of the batches that the server has not counted yet. */
  get waiting(): readonly UsageBatch[] {
    return [...this.batches];
  }

  /** Queues a record. It never throws, even for an invalid one. */
  add(record: UsageRecord): void {
    const text = serializeRecord(record);
    if (text === undefined) {
      this.count.refused += 1;
      this.emit({ type: 'refused', code: 'record_invalid', record });
      return;
    }
    const bytes = Buffer.byteLength(text);
    const isFull = this.bytes + bytes > this.options.bytesMax;
    if (this.isClosed || isFull) {
      this.lose([text], this.isClosed ? 'closed' : 'full');
      return;
    }
    const batch = this.batchFor(bytes);
    batch.records.push(text);
    batch.bytes += bytes;
    this.grow(1, bytes);
    if (!this.isInCall) this.options.spool?.add(batch, [text]);
  }

  /**
   * Saves a call record and the usage that `settle` adds in one write, so a crash keeps both or
   * neither. Returns false if the queue is closed.
   */
  addCall(record: string, settle?: () => void): boolean {
    if (this.isClosed) {
      settle?.();
      return false;
    }
    const batch = this.batchFor('call');
    const before = batch.records.length;
    batch.calls ??= [];
    batch.calls.push(record);
    this.isInCall = true;
    try {
      settle?.();
    } finally {
      this.isInCall = false;
      this.options.spool?.add(batch, batch.records.slice(before));
    }
    return true;
  }

  sealOpen(): void {
    if (this.open !== undefined) this.seal(this.open);
  }

  /** Enqueues a complete batch, such as one from a dead process, which may already have sent it. */
  take(batch: UsageBatch): void {
    this.seal(batch, true);
    if (batch.records.length === 0) return;
    this.batches.add(batch);
    this.grow(batch.records.length, batch.bytes);
    this.wakeAt(batch.dueAtMs);
  }

  /**
   * Sends all buffered batches now. Resolves with the number of records still buffered, once each
   * batch has a response or the timeout has passed.
   */
  async flush(withinMs: number): Promise<number> {
    this.sealOpen();
    await this.drain(new Set(this.batches), withinMs, false);
    return this.count.waiting;
  }

  /** Resolves when these batches are counted, when sending fails, or after the timeout. */
  sendNow(batches: readonly UsageBatch[], withinMs: number): Promise<void> {
    return this.drain(new Set(batches.filter((batch) => this.batches.has(batch))), withinMs, true);
  }

  private drain(left: Set<UsageBatch>, withinMs: number, endsOnFailure: boolean): Promise<void> {
    if (left.size === 0) return Promise.resolve();
    for (const batch of left) batch.dueAtMs = 0;
    this.pausedUntilMs = 0;
    const flushed = this.flushes.wait(left, withinMs, endsOnFailure);
    void this.run();
    return flushed;
  }

  /** Closes the queue. Buffered records are lost unless they are on disk. Idempotent. */
  async close(): Promise<void> {
    if (this.isClosed) return;
    this.isClosed = true;
    this.timer?.timer.cancel();
    this.tokenPoll?.cancel();
    this.acknowledgments.close();
    this.sending?.abort();
    const { spool } = this.options;
    spool?.catchUp();
    for (const batch of this.batches) {
      const unsaved = spool?.unsaved(batch) ?? batch.records;
      this.lose(unsaved, 'closed');
      this.count.waiting -= unsaved.length;
    }
    this.batches.clear();
    this.flushes.endAll();
    // Delivers pending events before the caller can exit the process.
    await new Promise<void>((resolve) => this.options.clock.afterTurn(resolve));
  }

  private grow(records: number, bytes: number): void {
    this.count.waiting += records;
    this.bytes += bytes;
  }

  private batchFor(what: number | 'call'): UsageBatch {
    const { clock } = this.options;
    const { open } = this;
    if (open !== undefined && (this.isInCall || hasRoomFor(open, what))) return open;
    const nowMs = clock.monotonicMs();
    if (open !== undefined) {
      open.dueAtMs = nowMs;
      this.seal(open);
      this.wakeAt(nowMs);
    }
    const id = this.ids.next(clock.wallMs());
    const batch = { id, records: [], bytes: 0, dueAtMs: nowMs + BATCH_AGE_MS };
    this.open = batch;
    this.batches.add(batch);
    this.wakeAt(batch.dueAtMs);
    return batch;
  }

  /** Closes a batch to further records, and hands over its call records. */
  private seal(batch: UsageBatch, isAdopted = false): void {
    if (batch === this.open) this.open = undefined;
    if (batch.calls?.length) this.options.onCalls?.(batch, isAdopted);
    if (batch.records.length === 0) this.remove(batch);
  }

  private wakeAt(dueAtMs: number): void {
    const atMs = Math.max(dueAtMs, this.pausedUntilMs);
    if (this.isClosed || this.sending !== undefined || (this.timer?.atMs ?? Infinity) <= atMs) {
      return;
    }
    this.timer?.timer.cancel();
    const { clock } = this.options;
    const wake = (): void => {
      this.timer = undefined;
      void this.run();
    };
    this.timer = { atMs, timer: clock.schedule(wake, atMs - clock.monotonicMs()) };
  }

  private async run(): Promise<void> {
    if (this.sending !== undefined || this.isClosed) return;
    for (let batch = this.due(); batch !== undefined; batch = this.due()) {
      this.sending = new AbortController();
      await this.send(batch, this.sending);
      this.sending = undefined;
    }
    if (this.batches.size === 0) return;
    this.wakeAt(Math.min(...[...this.batches].map(({ dueAtMs }) => dueAtMs)));
  }

  private due(): UsageBatch | undefined {
    const nowMs = this.options.clock.monotonicMs();
    if (nowMs < this.pausedUntilMs || this.isClosed) return undefined;
    for (const batch of this.batches) {
      if (batch.dueAtMs > nowMs) continue;
      this.seal(batch);
      if (batch.records.length > 0) return batch;
    }
    return undefined;
  }

  private async send(batch: UsageBatch, controller: AbortController): Promise<void> {
    const { calls, clock } = this.options;
    if (clock.wallMs() - beganAtMs(batch) >= AGE_MAX_MS) {
      this.remove(batch);
      this.lose(batch.records, 'too old');
      return;
    }
    const request = batchOperation('POST /api/v1/usage', 'records', batch.records, {
      batchId: batch.id,
    });
    const outcome = await calls.call(request, {
      withinMs: RESPONSE_TIMEOUT_MS,
      isValidBody: isReceipt,
      signal: controller.signal,
    });
    if (this.isClosed) return;
    if (outcome.isAway || (!outcome.isOk && !PERMANENT_ERRORS.has(outcome.status))) {
      this.postpone(batch, outcome);
    } else {
      this.pause.ended(Infinity);
      this.handleResponse(batch, outcome);
    }
  }

  private postpone(batch: UsageBatch, outcome: Unavailable | Rejected): void {
    const { clock } = this.options;
    const { status } = outcome;
    const serverDelayMs = outcome.isAway ? outcome.retryAfterMs : undefined;
    this.options.spool?.catchUp();
    this.pause.ended(0);
    const retryInMs = Math.round(
      this.pause.nextMs({
        isRejected: status === 401 || status === 403,
        ...(serverDelayMs === undefined ? {} : { serverDelayMs }),
      }),
    );
    this.pausedUntilMs = clock.monotonicMs() + retryInMs;
    if (mayBlameToken(status)) this.awaitNewToken();
    this.flushes.sendFailed();
    this.batches.delete(batch);
    this.batches.add(batch);
    const reason = outcome.isAway ? outcome.reason : outcome.body.code;
    this.emit({ type: 'delayed', status, reason, retryInMs });
  }

  /** Ends the pause early once the token differs from the rejected one. */
  private awaitNewToken(rejected = this.options.calls.token.last): void {
    const { calls, clock } = this.options;
    this.tokenPoll?.cancel();
    this.tokenPoll = clock.schedule(async () => {
      const isNew = await calls.token.differsFrom(rejected);
      if (this.isClosed || clock.monotonicMs() >= this.pausedUntilMs) return;
      if (!isNew) return this.awaitNewToken(rejected);
      this.pausedUntilMs = 0;
      void this.run();
    }, TOKEN_POLL_MS);
  }

  /**
   * Counts the server's response to a batch. Records for an unknown budget are requeued for a
   * while, and other rejected ones are reported.
   */
  private handleResponse(batch: UsageBatch, result: ServerResult<Receipt>): void {
    const { clock, spool } = this.options;
    const rejected = result.isOk
      ? (result.body.refused ?? [])
      : rejectAllRecords(batch, result.body);
    const sinceMs = batch.refusedSinceMs ?? clock.wallMs();
    const shouldRetry = clock.wallMs() - sinceMs < UNKNOWN_MAX_MS && this.mayRetry(batch, rejected);
    const toRetry: string[] = [];
    let counted = batch.records.length;
    for (const { index, code } of rejected) {
      const record = batch.records[index];
      if (record === undefined) continue;
      counted -= 1;
      if (code === 'budget_unknown' && shouldRetry) {
        toRetry.push(record);
      } else {
        this.count.refused += 1;
        this.emit({ type: 'refused', code, record: fromJson(record) as UsageRecord });
      }
    }
    this.count.counted += counted;
    if (toRetry.length > 0) {
      const bounds = { backoffMinMs: UNKNOWN_PAUSE_MIN_MS, backoffMaxMs: UNKNOWN_PAUSE_MAX_MS };
      const dueAtMs = clock.monotonicMs() + backoffMs(rejectionCount(batch) + 1, bounds);
      const part = createRetryBatch(batch, toRetry, { rejectedAtMs: sinceMs, dueAtMs });
      // Saved before the original is removed. After a crash, both are sent and each counts once.
      if (![...this.batches].some(({ id }) => id === part.id)) {
        spool?.add(part, part.records);
        this.take(part);
      }
    }
    this.remove(batch);
    if (!result.isOk) return;
    this.acknowledgments.add(batch.id);
    for (const hold of result.body.late ?? []) this.emit({ type: 'late', hold });
  }

  /**
   * Returns whether rejected records may be requeued. Those of unknown budgets get at most half the
   * capacity, leaving the rest for other usage.
   */
  private mayRetry(batch: UsageBatch, rejected: readonly { readonly index: number }[]): boolean {
    if (rejected.length === 0 || batch.refusedSinceMs !== undefined) return true;
    let bytes = bytesOf(rejected.map(({ index }) => batch.records[index] ?? ''));
    for (const other of this.batches) if (other.refusedSinceMs !== undefined) bytes += other.bytes;
    return bytes <= this.options.bytesMax / 2;
  }

  private remove(batch: UsageBatch): void {
    this.options.spool?.remove(batch);
    this.batches.delete(batch);
    this.grow(-batch.records.length, -batch.bytes);
    this.flushes.batchRemoved(batch);
  }

  private lose(records: readonly string[], reason: 'full' | 'too old' | 'closed'): void {
    this.count.lost += records.length;
    for (const record of records) {
      this.emit({ type: 'lost', reason, record: fromJson(record) as UsageRecord });
    }
  }

  /**
   * Emits an event later, so that a listener that throws or calls back sees no half-applied change.
   */
  private emit(event: UsageEvent): void {
    this.options.clock.afterTurn(() => this.options.onEvent(event));
  }
}
