/** How far one provider has got with a call: whether it is on time, and what it would bill. */
import type { Clock } from '../../runtime/time/clock.js';
import { type Charge, continuedUsage, NO_CHARGE, type Progress } from './charge.js';
import type { Meter } from './meter.js';
import type { ModelRequest } from './model-request.js';
import type { ProviderFailure } from './provider-errors.js';
import { ResponseReader } from './response-reader.js';
import { stallOf } from './stall.js';

/** An intermediate proxy gave up on the provider, which may still have billed a response. */
const MAYBE_BILLED = new Set([502, 504, 524]);
/** Such a status within this time is taken to mean that the proxy did not reach the provider. */
const MAYBE_BILLED_AFTER_MS = 5_000;

export class AttemptProgress {
  readonly reader: ResponseReader;
  /** The provider's HTTP status; 0 until it responds. */
  status = 0;
  /** From sending the request until the provider's headers. */
  firstByteMs: number | undefined;
  /** The provider failed after its first output. */
  isBroken = false;
  /** Undefined until the request is written to a connection. */
  private sentAtMs: number | undefined;
  /** When the provider last sent anything. */
  private heardAtMs: number | undefined;
  /** When the gateway was last not reading. The provider's silence until then does not count. */
  private blockedAtMs = -Infinity;
  /** The provider has missed its deadline, and has not resumed. */
  private isStalled = false;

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

  get elapsedMs(): number {
    return this.sentAtMs === undefined ? 0 : this.clock.monotonicMs() - this.sentAtMs;
  }

  onSent(): void {
    this.sentAtMs = this.clock.monotonicMs();
  }

  onStatus(status: number): void {
    this.status = status;
    this.firstByteMs = this.elapsedMs;
  }

  onData(): void {
    this.heardAtMs = this.clock.monotonicMs();
  }

  /** Checks the deadlines, and returns a stall only when it begins. */
  newStall(isBlocked: boolean, isClientGone: boolean): ProviderFailure | undefined {
    const { sentAtMs, elapsedMs, reader, isStalled } = this;
    if (sentAtMs === undefined || reader.isComplete) return undefined;
    const nowMs = sentAtMs + elapsedMs;
    if (isBlocked) this.blockedAtMs = nowMs;
    const silentMs = nowMs - Math.max(this.heardAtMs ?? sentAtMs, this.blockedAtMs);
    const { hasBegun } = reader;
    const stall = stallOf(this.request, { elapsedMs, silentMs, hasBegun, isClientGone });
    this.isStalled = stall !== undefined;
    return isStalled ? undefined : stall;
  }

  current(): Progress {
    const { usage, generatedBytes } = this.reader;
    const { elapsedMs } = this;
    return { usage: usage.usage, isFinal: usage.isFinal, generatedBytes, elapsedMs };
  }

  /**
   * What the call costs if it ends now, with up to `aheadTokens` more output. A call that a budget
   * has ended is charged as it was metered even if it is idle, or its retry would find room again.
   */
  cost(aheadTokens: number, isEndedByBudget: boolean): Charge {
    const isIdle = !isEndedByBudget && this.isIdle;
    if (!this.isBilled(isIdle)) return NO_CHARGE;
    const { meter } = this;
    const progress = this.current();
    const workedMs = (this.heardAtMs ?? 0) - (this.sentAtMs ?? 0);
    const elapsedMs = isIdle ? workedMs : progress.elapsedMs;
    const assumed = this.isBroken ? continuedUsage(this.request, meter.continued) : undefined;
    return meter.charge({ ...progress, usage: progress.usage ?? assumed, elapsedMs }, aheadTokens);
  }

  /** The call has stalled, and its response would show it if the model were working. */
  private get isIdle(): boolean {
    const { isStream, endpoint } = this.request;
    if (!this.isStalled || this.reader.isComplete) return false;
    return this.reader.hasBegun || (isStream && endpoint.name !== 'chat');
  }

  private isBilled(isIdle: boolean): boolean {
    const { status, reader } = this;
    if (!this.isSent || this.request.endpoint.isFree) return false;
    const { usage, generatedBytes, elapsedMs } = this.current();
    if (isIdle && !reader.hasBegun) return false;
    if (status >= 300) return MAYBE_BILLED.has(status) && elapsedMs >= MAYBE_BILLED_AFTER_MS;
    return reader.error === undefined || usage !== undefined || generatedBytes > 0;
  }
}
