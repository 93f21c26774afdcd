/**
 * Relays one provider response to the client. A streamed one passes event by event, with
 * backpressure; any other is buffered, so that it can be masked and a kill can still replace it
 * with an error. The call is charged exactly once, before the client learns that it has ended.
 * While another provider could still take over, none of this one's events reach the client.
 */

import type { ServerResponse } from 'node:http';
import type { Dispatcher } from 'undici';
import { parseJson } from '../../runtime/json.js';
import type { Clock, Timer } from '../../runtime/time/clock.js';
import type { Pass } from '../admission/pass.js';
import { Rejection } from '../errors.js';
import { codingAgentOf } from '../http/coding-agents.js';
import { EventSplitter } from '../http/event-splitter.js';
import { responseHead } from '../http/headers.js';
import type { KeyMask } from '../http/key-mask.js';
import { type Allocation, type Buffers, joined } from '../http/request-body.js';
import { streamError } from '../http/respond.js';
import type { Limits } from '../limits.js';
import { type Charge, continuedUsage, NO_CHARGE, type Progress } from './charge.js';
import { ClientStream } from './client-stream.js';
import type { Failover } from './failover.js';
import type { Meter, Metered } from './meter.js';
import type { ModelRequest } from './model-request.js';
import {
  connectionError,
  errorIn,
  failureOf,
  invalidResponse,
  type ProviderError,
  type ProviderFailure,
  STREAM_BROKEN,
} from './provider-errors.js';
import { ResponseReader } from './response-reader.js';
import { stallOf, stallTimeoutMs } from './stall.js';

/** An intermediate proxy gave up on the provider, which may still have billed a response. */
const MAYBE_BILLED = new Set([502, 504, 524]);
/** Such a status within this time is taken to mean that the proxy did not reach the provider. */
const MAYBE_BILLED_AFTER_MS = 5_000;
/** A model that is still working by then, and shows it, keeps the call and is passed on. */
const WITHHELD_MAX_MS = 60_000;
/** The first character of a comment, or of a `data`, `event`, `id` or `retry` field. */
const EVENT_START = /^[:deir]/;

export interface RelayHost {
  readonly buffers: Buffers;
  readonly limits: Limits;
  readonly drainMs: number;
  readonly clock: Clock;
}

export interface RelayOptions {
  readonly request: ModelRequest;
  readonly response: ServerResponse;
  readonly pass: Pass;
  readonly mask: KeyMask;
  readonly meter: Meter;
  readonly failover: Failover;
  readonly allocation: Allocation;
  /** Receives the successful response as it passes, in Latin-1. */
  readonly onText: ((text: string) => void) | undefined;
  /** Called when the call's cost may have changed, before the client receives more. */
  readonly onProgress: () => void;
  readonly onCharge: (charge: Charge, reader: ResponseReader) => void;
  /** Undefined if the call moves to another provider. It has then not been charged. */
  readonly onEnd: (result: RelayResult | undefined) => void;
}

export interface RelayResult {
  /** The provider's HTTP status; 0 if it did not respond. */
  readonly status: number;
  /** Why the gateway ended the call. If no response has begun, the caller must send it. */
  readonly rejection: Rejection | undefined;
  /** The provider sent an error status, an error event, or a body that is not a JSON object. */
  readonly hasFailed: boolean;
  readonly isClientGone: boolean;
  /** From sending the request until the provider's headers. */
  readonly firstByteMs: number | undefined;
}

export class Relay implements Dispatcher.DispatchHandlers, Metered {
  private readonly reader: ResponseReader;
  private abort: (() => void) | undefined;
  private resume: (() => void) | undefined;
  /** Undefined until the request is written to a connection. */
  private sentAtMs: number | undefined;
  private firstByteMs: number | undefined;
  private status = 0;
  private headers: string[] = [];
  /** Defined if the response is streamed. */
  private splitter: EventSplitter | undefined;
  private chunks: Buffer[] = [];
  private bytes = 0;
  /** Streaming was requested, but the content type is not SSE. The body's first bytes decide. */
  private mayBeStream = false;
  private readonly client: ClientStream;
  /** What the `Failover` has been told about this attempt. */
  private reported: 'nothing' | 'output' | 'end' = 'nothing';
  /** When the provider last sent anything. */
  private heardAtMs: number | undefined;
  /** When the gateway was last not reading. The provider's silence until then does not count. */
  private blockedAtMs = -Infinity;
  /** The provider has missed its deadline, and has not resumed. */
  private isStalled = false;
  /** The provider failed after its first output. */
  private isBroken = false;
  private readonly onClose = (): void => this.onClientClosed();
  private isFlushDue = false;
  /** The call has used up its holds, and waits for another. */
  private isPaused = false;
  private isCharged = false;
  private isFinished = false;
  private isClientGone = false;
  private draining: Timer | undefined;
  private rejection: Rejection | undefined;

  constructor(
    private readonly host: RelayHost,
    private readonly call: RelayOptions,
  ) {
    const { endpoint, hidesUsage, choices } = call.request;
    this.reader = new ResponseReader(endpoint, hidesUsage, choices);
    this.client = new ClientStream(call.response, endpoint, call.onText, call.failover.hasOthers);
    call.pass.onEnd = (reason) => this.cut(reason);
    call.pass.onSweep = () => this.sweep();
    call.response.on('close', this.onClose);
    call.meter.follow(this);
  }

  get request(): ModelRequest {
    return this.call.request;
  }

  progress(): Progress {
    const { usage, generatedBytes } = this.reader;
    const { elapsedMs } = this;
    return { usage: usage.usage, isFinal: usage.isFinal, generatedBytes, elapsedMs };
  }

  /** What the call costs if it ends now, with up to `aheadTokens` more output. */
  cost(aheadTokens = 0): Charge {
    if (!this.isBilled()) return NO_CHARGE;
    const progress = this.progress();
    const workedMs = (this.heardAtMs ?? 0) - (this.sentAtMs ?? 0);
    const elapsedMs = this.isIdle ? workedMs : progress.elapsedMs;
    const { meter } = this.call;
    const assumed = this.isBroken ? continuedUsage(this.request, meter.continued) : undefined;
    return meter.charge({ ...progress, usage: progress.usage ?? assumed, elapsedMs }, aheadTokens);
  }

  /**
   * The call has stalled, and its response would show it if the model were working. A call that a
   * budget has ended is charged as it was metered, or its retry would find room again.
   */
  private get isIdle(): boolean {
    const { isStream, endpoint } = this.request;
    if (!this.isStalled || this.reader.isComplete || this.rejection?.facts.refusedBy) return false;
    return this.reader.hasBegun || (isStream && endpoint.name !== 'chat');
  }

  private get elapsedMs(): number {
    return this.sentAtMs === undefined ? 0 : this.host.clock.monotonicMs() - this.sentAtMs;
  }

  /** Pauses or resumes reading from the provider, as the meter requires. */
  proceed(): void {
    const { isPaused } = this;
    this.isPaused = !this.call.meter.advance();
    this.call.onProgress();
    if (isPaused && !this.isPaused && !this.isFinished) this.resume?.();
  }

  onConnect(abort: () => void): void {
    this.abort = abort;
    if (this.isFinished) abort();
    else this.sentAtMs = this.host.clock.monotonicMs();
    this.call.onProgress();
  }

  onHeaders(status: number, raw: Buffer[], resume: () => void): boolean {
    if (status < 200 || this.isFinished) return true;
    const { request, pass, mask } = this.call;
    const { headers, isEventStream, isCompressed } = responseHead(raw, mask);
    this.firstByteMs = this.host.clock.monotonicMs() - (this.sentAtMs ?? 0);
    this.status = status;
    this.headers = headers;
    this.resume = resume;
    pass.hasMoved = true;
    if (status === 401) {
      this.fail(new Rejection('provider_key_refused', 'The provider rejected the gateway’s key.'));
    } else if (status >= 300 && status < 400) {
      // A client would follow it, with its Halos credential.
      this.fail(invalidResponse(`a redirect (${status}); check its url`));
    } else if (isCompressed) {
      this.fail(invalidResponse('a compressed response, although none was requested'));
    } else if (isEventStream && status < 300) {
      this.beginStream();
    } else {
      this.mayBeStream = request.isStream && status < 300;
    }
    return true;
  }

  onData(chunk: Buffer): boolean {
    if (this.isFinished) return true;
    const { response, pass, allocation } = this.call;
    pass.hasMoved = true;
    this.heardAtMs = this.host.clock.monotonicMs();
    this.chunks.push(chunk);
    if (this.mayBeStream) {
      const start = chunk.toString('latin1').trimStart();
      this.mayBeStream = start === '';
      if (EVENT_START.test(start)) this.beginStream();
    }
    if (this.splitter !== undefined) {
      this.flushSoon();
      return !this.isPaused && (this.isClientGone || !response.writableNeedDrain);
    }
    this.bytes += chunk.length;
    this.host.buffers.add(allocation, chunk.length);
    if (this.bytes > this.host.limits.responseBytes) this.cut(invalidResponse('too much data'));
    return true;
  }

  onComplete(): void {
    if (this.isFinished) return;
    if (this.splitter === undefined) this.completeBody();
    else this.completeStream(this.splitter);
  }

  onError(error: Error): void {
    if (this.isFinished) return;
    this.flush();
    this.fail(connectionError(error, this.sentAtMs !== undefined));
  }

  private beginStream(): void {
    this.splitter = new EventSplitter();
    this.client.begin(this.status, this.headers);
    if (this.resume !== undefined) this.call.response.on('drain', this.resume);
    this.flushSoon();
  }

  private sweep(): void {
    if (this.isFinished) return;
    this.checkDeadline();
    if (this.isFinished) return;
    // Without a deadline, keep-alives would hide a stall from the client's own timeout.
    const isOverdue = this.splitter !== undefined && this.elapsedMs >= WITHHELD_MAX_MS;
    if (isOverdue && stallTimeoutMs(this.request) === undefined) this.client.release();
    this.client.keepAlive(this.elapsedMs);
    this.proceed();
  }

  private checkDeadline(): void {
    const { response, failover } = this.call;
    const { sentAtMs, elapsedMs, isClientGone, reader } = this;
    if (sentAtMs === undefined || reader.isComplete) return;
    const nowMs = sentAtMs + elapsedMs;
    if (this.isPaused || response.writableNeedDrain) this.blockedAtMs = nowMs;
    const silentMs = nowMs - Math.max(this.heardAtMs ?? sentAtMs, this.blockedAtMs);
    const { hasBegun } = reader;
    const stall = stallOf(this.request, { elapsedMs, silentMs, hasBegun, isClientGone });
    const isNew = stall !== undefined && !this.isStalled;
    this.isStalled = stall !== undefined;
    if (!isNew || this.reported === 'end' || this.movesAfter(stall, 'output')) return;
    if (!isClientGone) this.client.release();
    // These clients would give up a little later. Others may be waiting for a slow response.
    if (hasBegun && codingAgentOf(response.req) !== undefined && failover.hasAlternative) {
      this.cut(new Rejection('provider_disconnected', 'The provider stopped responding.'));
    }
  }

  /** Coalesces the events of one read into one write, without adding a delay. */
  private flushSoon(): void {
    if (this.isFlushDue) return;
    this.isFlushDue = true;
    process.nextTick(flushRelay, this);
  }

  flush(): void {
    this.isFlushDue = false;
    const { splitter } = this;
    if (this.isFinished || splitter === undefined) return;
    const { response } = this.call;
    const isFirst = this.bytes === 0;
    const events = this.takeEvents(splitter);
    if (this.isFinished) return;
    if (this.reader.hasEnded) this.charge();
    else this.call.onProgress();
    if (events !== '' && !this.isClientGone) response.write(events, 'latin1');
    else if (isFirst && !this.isClientGone && !this.client.canMove) response.flushHeaders();
    if (splitter.rest.length > this.host.limits.eventBytes) {
      this.cut(invalidResponse('an event that is too large'));
    }
    // Also resumes a response whose last event arrived during a pause, so that its end is read.
    this.proceed();
  }

  private takeEvents(splitter: EventSplitter): string {
    const text = joined(this.chunks).toString('latin1');
    this.chunks = [];
    this.bytes += text.length;
    return this.take(splitter.push(text));
  }

  /** Returns the text to send to the client now. Finishes the relay if the call fails over. */
  private take(unmasked: string): string {
    if (unmasked === '') return '';
    const { reader } = this;
    const events = this.call.mask.text(unmasked);
    const shown = reader.takeEvents(events);
    const isDecided = reader.generatedBytes > 0 || reader.isComplete;
    if (reader.generatedBytes > 0) this.reportOutput();
    if (reader.isComplete && this.moves(reader.error)) return '';
    const isWorking = this.client.canMove && reader.hasBegun && this.elapsedMs >= WITHHELD_MAX_MS;
    return this.client.pass(events, shown, isDecided || isWorking);
  }

  private reportOutput(): void {
    if (this.reported !== 'nothing') return;
    this.reported = 'output';
    this.call.failover.responded(true);
  }

  /** Reports the response's end to the `Failover`. Returns whether the relay finished. */
  private moves(error: ProviderError | undefined): boolean {
    if (this.reported === 'end') return false;
    const failure = error && failureOf(this.status, error, this.headers, this.host.clock.wallMs());
    if (failure !== undefined) return this.movesAfter(this.afterOutput(failure));
    if (error === undefined) {
      this.reportOutput();
      this.call.failover.completed();
    } else {
      this.call.failover.responded(false);
    }
    this.reported = 'end';
    return false;
  }

  /** Once the client has output, a failure costs it a retry. */
  private afterOutput(failure: ProviderFailure): ProviderFailure {
    const { scope } = failure;
    return this.hasOutput && scope !== 'account' ? { ...STREAM_BROKEN, scope } : failure;
  }

  private get hasOutput(): boolean {
    return this.splitter !== undefined && this.reader.generatedBytes > 0;
  }

  private movesAfter(failure: ProviderFailure, reported: 'output' | 'end' = 'end'): boolean {
    this.reported = reported;
    this.isBroken = this.hasOutput;
    const canMove = this.client.canMove && !this.hasOutput && !this.isClientGone;
    const next = this.call.failover.failed(failure, canMove);
    if (next === false) return false;
    if (next === true) {
      this.stop();
      this.call.response.off('close', this.onClose);
      this.call.onEnd(undefined);
      this.abort?.();
    } else {
      this.cut(next, true);
    }
    return true;
  }

  private fail(reason: Rejection): void {
    if (this.isFinished) return;
    const failure: ProviderFailure = { cause: reason.code, scope: 'model' };
    if (this.reported !== 'end' && this.movesAfter(this.afterOutput(failure))) return;
    this.cut(reason);
  }

  private completeStream(splitter: EventSplitter): void {
    const { response } = this.call;
    const { reader } = this;
    let events = this.takeEvents(splitter);
    // Some servers omit the empty line after their last event.
    const rest = this.isFinished ? '' : this.take(splitter.rest);
    if (this.isFinished) return;
    if (reader.isComplete) {
      events += rest;
      this.charge();
      response.end(events, 'latin1');
      this.end(undefined);
    } else {
      if (events !== '') response.write(events, 'latin1');
      this.fail(new Rejection('provider_disconnected', 'The provider ended the stream early.'));
    }
  }

  private completeBody(): void {
    const { response, mask, onText } = this.call;
    const text = mask.text(joined(this.chunks).toString('latin1'));
    this.chunks = [];
    const { status, reader } = this;
    if (status < 300) reader.takeBody(text);
    const error =
      status < 300 ? reader.error : errorIn(parseJson(Buffer.from(text, 'latin1').toString()));
    if (this.moves(error)) return;
    if (response.headersSent && error === undefined) {
      this.cut(invalidResponse('a body instead of a stream'));
      return;
    }
    if (status < 300) onText?.(text);
    this.charge();
    if (response.headersSent && error !== undefined) {
      // An earlier attempt has already sent streaming headers, so the error must be an event.
      const { type, code } = error;
      const message = error.message || `The provider returned status ${status}.`;
      response.end(
        reader.errorEvents({ status, type: type || undefined, code: code || type, message }),
      );
    } else {
      this.headers.push('content-length', String(text.length));
      response.writeHead(status, this.headers).end(text, 'latin1');
    }
    this.end(undefined);
  }

  /** Ends the call early. Nothing more of the provider's response is forwarded. */
  private cut(reason: Rejection | undefined, replacesEnd = false): void {
    if (this.isFinished) return;
    const { response } = this.call;
    const rejection = this.reader.hasEnded && !replacesEnd ? undefined : reason;
    this.rejection = rejection;
    this.charge();
    if (response.headersSent) {
      response.end(rejection ? this.reader.errorEvents(streamError(rejection, response)) : '');
    }
    this.end(rejection);
    this.abort?.();
  }

  /** The provider bills the call anyway, so it may finish and report its usage. */
  private onClientClosed(): void {
    if (this.isFinished) return;
    this.isClientGone = true;
    if (this.sentAtMs === undefined) {
      this.cut(undefined);
    } else if (this.call.request.isStream) {
      this.draining = this.host.clock.schedule(() => this.cut(undefined), this.host.drainMs);
    }
    if (!this.isFinished && this.splitter !== undefined) this.resume?.();
  }

  private charge(): void {
    if (this.isCharged) return;
    this.isCharged = true;
    this.call.onCharge(this.cost(), this.reader);
  }

  private isBilled(): boolean {
    const { sentAtMs, status, reader } = this;
    if (sentAtMs === undefined || this.request.endpoint.isFree) return false;
    const { usage, generatedBytes, elapsedMs } = this.progress();
    if (this.isIdle && !reader.hasBegun) return false;
    if (status >= 300) return MAYBE_BILLED.has(status) && elapsedMs >= MAYBE_BILLED_AFTER_MS;
    return reader.error === undefined || usage !== undefined || generatedBytes > 0;
  }

  private end(rejection: Rejection | undefined): void {
    this.stop();
    this.call.onEnd({ ...this.result, rejection });
  }

  private stop(): void {
    const { resume } = this;
    this.isFinished = true;
    this.chunks = [];
    this.draining?.cancel();
    // The provider connection may be reused, and this client must not resume another call on it.
    if (resume !== undefined) this.call.response.off('drain', resume);
  }

  /** Complete as soon as the call is charged. */
  get result(): RelayResult {
    const { status, rejection, isClientGone, firstByteMs } = this;
    const hasFailed = status >= 300 || this.reader.hasFailed;
    return { status, rejection, hasFailed, isClientGone, firstByteMs };
  }
}

function flushRelay(relay: Relay): void {
  relay.flush();
}
