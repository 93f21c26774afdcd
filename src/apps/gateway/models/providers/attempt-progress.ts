/**
 * Tracks how far one provider has got with a call: whether the request was sent and uploaded, and
 * when output last arrived. From that it decides whether the provider has stalled, and what the
 * provider would bill if the call ended now. `Relay` feeds it the connection's events.
 */
import type { Clock } from '#runtime/time/clock.js';
import { type Charge, continuedUsage, NO_CHARGE, type Progress } from '../cost/charge.js';
import type { Meter } from '../cost/meter.js';
import type { ModelRequest } from '../request/model-request.js';
import { ResponseReader } from '../response/response-reader.js';
import { areHeadersOverdue, isStall } from './stall.js';

/** Statuses with which a proxy gives up on a provider, which may still have billed a response. */
const MAYBE_BILLED = new Set([502, 504, 524]);
/** Within this time, such a status or a closed connection means that no provider was reached. */
const MAYBE_BILLED_AFTER_MS = 5_000;

export class AttemptProgress {
  readonly reader: ResponseReader;
  /** The provider's HTTP status; 0 until it responds. */
  status = 0;
  /** The time from sending the request until the provider's headers. */
  firstByteMs: number | undefined;
  /** The provider failed after its first output. */
  isBroken = false;
  /** When the request got a connection. Timeouts count from then. */
  private sentAtMs: number | undefined;
  /** When the request's last byte left. Charges count from then. */
  private uploadedAtMs: number | undefined;
  /** When the provider last sent anything. */
  private heardAtMs: number | undefined;
  /** When the output last grew, plus the time since then in which the gateway was not reading. */
  private waitingSinceMs: number | undefined;
  private sweptAtMs = Number.NEGATIVE_INFINITY;
  private generatedBytes = 0;
  private isStalled = false;
  private hasFirstByte = false;
  /** The provider closed the connection without sending a byte. */
  private isDropped = false;

  constructor(
    private readonly request: ModelRequest,
    private readonly meter: Meter,
    private readonly clock: Clock,
  ) {
    this.reader = new ResponseReader(request.endpoint, request.hidesUsage, request.choices);
  }

  get isSent(): boolean {
    return this.sentAtMs !== undefined;
  }

  /** Whether the provider can have the whole request. Output or usage proves that it has. */
  get isUploaded(): boolean {
    const { uploadedAtMs, reader } = this;
    return uploadedAtMs !== undefined || reader.generatedBytes > 0 || !!reader.usage.usage;
  }

  /** The provider stopped reading the request, or dropped it. Its size alone can cause that. */
  get isUnanswered(): boolean {
    return this.isSent && (this.isDropped || !this.isUploaded);
  }

  get elapsedMs(): number {
    return this.sentAtMs === undefined ? 0 : this.clock.monotonicMs() - this.sentAtMs;
  }

  get lacksHeaders(): boolean {
    return this.status === 0 && areHeadersOverdue(this.request, this.elapsedMs);
  }

  /** The time since the provider's headers; 0 until then. */
  get respondingMs(): number {
    return this.firstByteMs === undefined ? 0 : this.elapsedMs - this.firstByteMs;
  }

  onSent(): void {
    this.sentAtMs = this.clock.monotonicMs();
    this.heardAtMs = this.sentAtMs;
    this.waitingSinceMs = this.sentAtMs;
  }

  onUploaded(): void {
    this.uploadedAtMs = this.clock.monotonicMs();
  }

  /** Resets the times after a stale connection, while the request waits for a new one. */
  onRetry(): void {
    this.sentAtMs = undefined;
    this.uploadedAtMs = undefined;
  }

  onFirstByte(): void {
    this.hasFirstByte = true;
  }

  onStatus(status: number): void {
    this.status = status;
    this.firstByteMs = this.elapsedMs;
  }

  /** Notes a lost connection. With `isUploadLost`, part of the request never left the machine. */
  onConnectionLost(isUploadLost: boolean): void {
    if (isUploadLost) this.uploadedAtMs = undefined;
    this.isDropped = this.status === 0 && !this.hasFirstByte;
  }

  onData(): void {
    this.heardAtMs = this.clock.monotonicMs();
  }

  /** Restarts the wait if the reader's new events had output, which keep-alives do not. */
  onEvents(): void {
    const { generatedBytes } = this.reader;
    if (generatedBytes > this.generatedBytes) this.waitingSinceMs = this.heardAtMs;
    this.generatedBytes = generatedBytes;
  }

  /**
   * Call it about once a second. While the gateway itself is not reading (`isBlocked`), the
   * provider's silence does not count toward a stall. The count pauses instead of restarting,
   * because a silent call is blocked now and then too, while it waits for more budget.
   */
  onSweep(isBlocked: boolean): void {
    const nowMs = this.clock.monotonicMs();
    if (isBlocked && this.waitingSinceMs !== undefined) {
      this.waitingSinceMs = Math.min(nowMs, this.waitingSinceMs + nowMs - this.sweptAtMs);
    }
    this.sweptAtMs = nowMs;
  }

  /** Notes that the client or a time limit has ended the wait. Returns true for a new stall. */
  giveUp(): boolean {
    const { waitingSinceMs } = this;
    if (this.isStalled || waitingSinceMs === undefined || this.reader.isComplete) return false;
    this.isStalled = isStall(this.request, this.clock.monotonicMs() - waitingSinceMs);
    return this.isStalled;
  }

  current(): Progress {
    const { usage, generatedBytes } = this.reader;
    const { uploadedAtMs } = this;
    const elapsedMs = uploadedAtMs === undefined ? 0 : this.clock.monotonicMs() - uploadedAtMs;
    return { usage: usage.usage, isFinal: usage.isFinal, generatedBytes, elapsedMs };
  }

  /**
   * Returns what the call costs if it ends now, with up to `aheadTokens` more output. A stalled
   * stream is charged only up to the provider's last data. But if a budget has ended the call, all
   * its time is charged: otherwise the budget would have capacity again, and admit its retry.
   */
  cost(aheadTokens: number, isEndedByBudget: boolean): Charge {
    const isIdle = !isEndedByBudget && this.isIdle;
    if (!this.isBilled(isIdle)) return NO_CHARGE;
    const { meter } = this;
    const progress = this.current();
    const workedMs = Math.max(0, (this.heardAtMs ?? 0) - (this.uploadedAtMs ?? Infinity));
    const elapsedMs = isIdle ? workedMs : progress.elapsedMs;
    const assumed = this.isBroken ? continuedUsage(this.request, meter.continued) : undefined;
    return meter.charge({ ...progress, usage: progress.usage ?? assumed, elapsedMs }, aheadTokens);
  }

  /**
   * Whether the stream has stalled. An unstreamed call is silent while it works, so it is never
   * idle.
   */
  private get isIdle(): boolean {
    return this.isStalled && this.request.isStream && !this.reader.isComplete;
  }

  /** Whether the provider probably bills the call. */
  private isBilled(isIdle: boolean): boolean {
    const { status, reader } = this;
    if (!this.isUploaded || this.request.endpoint.isFree) return false;
    const { usage, generatedBytes, elapsedMs } = this.current();
    if (isIdle && status === 0) return false;
    if (this.isDropped) return elapsedMs >= MAYBE_BILLED_AFTER_MS;
    if (status >= 300) return MAYBE_BILLED.has(status) && elapsedMs >= MAYBE_BILLED_AFTER_MS;
    return reader.error === undefined || usage !== undefined || generatedBytes > 0;
  }
}
