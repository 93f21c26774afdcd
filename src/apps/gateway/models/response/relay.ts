/**
 * Receives one provider's response, and controls its flow. `StreamRelay` or `BodyRelay` passes it
 * to the client, and `RelayEnd` ends the attempt. While another provider could still take over,
 * none of this one's events reach the client. `relay-state.ts` has the states.
 */

import { Rejection } from '../../errors.js';
import { responseHead } from '../../http/headers.js';
import { lostUploadOf } from '../../http/upload-watch.js';
import type { UpstreamHandlers } from '../../http/upstream-handlers.js';
import type { Charge, Progress } from '../cost/charge.js';
import type { Metered } from '../cost/meter.js';
import { AttemptProgress } from '../providers/attempt-progress.js';
import { connectionError, invalidResponse } from '../providers/provider-errors.js';
import type { ModelRequest } from '../request/model-request.js';
import { BodyRelay } from './body-relay.js';
import { ClientStream } from './client-stream.js';
import type { RelayHost, RelayOptions, RelayResult } from './relay-contract.js';
import { RelayEnd, type RelayParts, type RelayResources } from './relay-end.js';
import { StreamRelay } from './stream-relay.js';

/** The first character of a comment, or of a `data`, `event`, `id` or `retry` field. */
const EVENT_START = /^[:deir]/;

/**
 * The handlers of one attempt. An `onData` that returns false pauses the provider's response
 * until `resume`: for a slow client, or while the meter waits for a further budget hold.
 */
export class Relay implements UpstreamHandlers, Metered, RelayResources {
  private readonly parts: RelayParts;
  private readonly end: RelayEnd;
  private readonly body: BodyRelay;
  /** Set once the response turns out to be a stream. */
  private stream: StreamRelay | undefined;
  private abortRequest: (() => void) | undefined;
  private resume: (() => void) | undefined;
  /** The call has used up its holds, and waits for another. */
  private isPaused = false;
  private readonly onClose = (): void => this.onClientClosed();
  readonly onRetry = (): void => this.parts.attempt.onRetry();

  constructor(host: RelayHost, call: RelayOptions) {
    const { request, response, failover } = call;
    this.parts = {
      host,
      call,
      state: { phase: 'open', transfer: 'buffered', headers: [] },
      attempt: new AttemptProgress(request, call.meter, host.clock),
      client: new ClientStream(response, request, call.onText, failover.hasOthers),
    };
    this.end = new RelayEnd(this.parts, this);
    this.body = new BodyRelay(this.parts, this.end, () => this.resumeOnDrain());
    call.pass.onEnd = (reason) => this.end.onPassEnded(reason);
    call.pass.onSweep = () => this.sweep();
    response.on('close', this.onClose);
    call.meter.follow(this);
  }

  get request(): ModelRequest {
    return this.parts.call.request;
  }

  /** The attempt's result, which is complete as soon as the call is charged. */
  get result(): RelayResult {
    return this.end.result;
  }

  get isSent(): boolean {
    return this.parts.attempt.isSent;
  }

  /** Whether another attempt could still take over. */
  get canMove(): boolean {
    return this.parts.client.canMove;
  }

  progress(): Progress {
    return this.parts.attempt.current();
  }

  /** Returns what the call costs if it ends now, with up to `aheadTokens` more output. */
  cost(aheadTokens: number): Charge {
    return this.end.cost(aheadTokens);
  }

  /** Pauses or resumes reading from the provider, as the meter requires. */
  proceed(): void {
    const { call } = this.parts;
    const wasPaused = this.isPaused;
    this.isPaused = !call.meter.advance();
    call.onProgress();
    if (wasPaused && !this.isPaused && !this.end.isFinished) this.resume?.();
  }

  onConnect(abort: () => void): void {
    this.abortRequest = abort;
    if (this.end.isFinished) abort();
    else this.parts.attempt.onSent();
    this.parts.call.onProgress();
  }

  onRequestSent(): void {
    if (this.end.isFinished) return;
    this.parts.attempt.onUploaded();
    this.parts.call.onProgress();
  }

  onResponseStarted(): void {
    this.parts.attempt.onFirstByte();
  }

  onHeaders(status: number, raw: Buffer[], resume: () => void): boolean {
    const { end } = this;
    if (status < 200 || end.isFinished) return true;
    const { call, attempt, state } = this.parts;
    const { headers, isEventStream, isCompressed } = responseHead(raw, call.mask);
    attempt.onStatus(status);
    state.headers = headers;
    this.resume = resume;
    call.pass.hasMoved = true;
    if (status === 401) {
      end.fail(new Rejection('provider_key_refused', 'The provider rejected the gateway’s key.'));
    } else if (status >= 300 && status < 400) {
      // A client would follow it, with its Halos credential.
      end.fail(invalidResponse(`a redirect (${status}); check its url`));
    } else if (isCompressed) {
      end.fail(invalidResponse('a compressed response, although none was requested'));
    } else if (isEventStream && status < 300) {
      this.beginStream();
    } else if (call.request.isStream && status < 300) {
      state.transfer = 'undecided';
    }
    return true;
  }

  onData(chunk: Buffer): boolean {
    const { end } = this;
    if (end.isFinished) return true;
    const { call, attempt, state } = this.parts;
    call.pass.hasMoved = true;
    attempt.onData();
    if (state.transfer === 'undecided') this.decideTransfer(chunk);
    (this.stream ?? this.body).push(chunk);
    if (!this.isFlowing) return true;
    return !this.isPaused && (end.isClientGone || !call.response.writableNeedDrain);
  }

  onComplete(): void {
    if (!this.end.isFinished) (this.stream ?? this.body).complete();
  }

  onError(error: Error): void {
    if (this.end.isFinished) return;
    const { attempt } = this.parts;
    this.stream?.flush();
    attempt.onConnectionLost(lostUploadOf(error) !== undefined);
    this.end.fail(connectionError(error, attempt.isSent));
  }

  release(): void {
    this.body.takeChunks();
    this.stream?.discard();
    // The provider connection may be reused, and this client must not resume another call on it.
    if (this.resume !== undefined) this.parts.call.response.off('drain', this.resume);
  }

  abort(): void {
    this.abortRequest?.();
  }

  detach(): void {
    this.parts.call.response.off('close', this.onClose);
  }

  /** Whether the response passes as it arrives, so that a slow client can pause it. */
  private get isFlowing(): boolean {
    const { transfer } = this.parts.state;
    return transfer === 'streamed' || transfer === 'passed';
  }

  /** For a streaming request whose response is not labeled as one: the first bytes decide. */
  private decideTransfer(chunk: Buffer): void {
    const start = chunk.toString('latin1').trimStart();
    if (EVENT_START.test(start)) this.beginStream();
    else if (start !== '') this.parts.state.transfer = 'buffered';
  }

  private beginStream(): void {
    this.parts.state.transfer = 'streamed';
    const received = this.body.takeChunks();
    this.stream = new StreamRelay(this.parts, this.end, received, () => this.proceed());
    this.resumeOnDrain();
  }

  private resumeOnDrain(): void {
    if (this.resume !== undefined) this.parts.call.response.on('drain', this.resume);
  }

  /** Runs about once a second: checks for a stall, sends keep-alives, and advances the meter. */
  private sweep(): void {
    const { end } = this;
    const { attempt, call, client } = this.parts;
    if (!end.isFinished) end.failOverIfStalled();
    if (end.isFinished) return;
    attempt.onSweep(this.isPaused || call.response.writableNeedDrain);
    if (end.isUnstreamed) this.body.keepAlive();
    else client.keepAlive(attempt.elapsedMs);
    this.proceed();
  }

  private onClientClosed(): void {
    this.end.onClientClosed();
    if (!this.end.isFinished && this.isFlowing) this.resume?.();
  }
}
