/**
 * Passes an unstreamed response to the client. It is buffered, so that a kill can still replace it
 * with an error, unless it is large: then it passes as it arrives.
 *
 * `ending` charges the call and finishes the attempt. Its methods can end the call or make it fail
 * over, so `ending.isFinished` is checked after them. Text is Latin-1, one character per byte.
 */
import { parseJson } from '#runtime/json.js';
import { Rejection } from '../../errors.js';
import { joined } from '../../http/request-body.js';
import { LargeBody } from '../providers/large-body.js';
import { errorIn, invalidResponse } from '../providers/provider-errors.js';
import type { RelayEnd, RelayParts } from './relay-end.js';
import { keepBodyAlive, SLOW_BODY_MS } from './slow-body.js';

export class BodyRelay {
  /** Set once the body is too large to buffer, and passes as it arrives. */
  private large: LargeBody | undefined;
  private chunks: Buffer[] = [];
  private bytes = 0;

  /** `onPassing` is called when the body begins to pass, and so needs backpressure. */
  constructor(
    private readonly parts: RelayParts,
    private readonly ending: RelayEnd,
    private readonly onPassing: () => void,
  ) {}

  push(chunk: Buffer): void {
    const { ending } = this;
    const { host, call } = this.parts;
    this.chunks.push(chunk);
    this.bytes += chunk.length;
    if (this.bytes > host.limits.responseBytes) ending.cut(invalidResponse('too much data'));
    if (ending.isFinished) return;
    if (this.large === undefined) this.buffer(chunk.length);
    const text = this.large?.push(joined(this.takeChunks()));
    if (!text) return;
    call.onText?.(text);
    if (!ending.isClientGone) call.response.write(text, 'latin1');
  }

  complete(): void {
    if (this.large === undefined) this.completeBuffered();
    else this.completePassed(this.large);
  }

  /** Keeps the client's connection alive during a slow response. Call it about once a second. */
  keepAlive(): void {
    const { attempt, call, state } = this.parts;
    if (attempt.status >= 300 || attempt.respondingMs < SLOW_BODY_MS) return;
    if (this.ending.isClientGone) return;
    keepBodyAlive(call.response, attempt.status, state.headers, this.chunks);
  }

  /** Removes what is buffered, and returns it. */
  takeChunks(): Buffer[] {
    const { chunks } = this;
    this.chunks = [];
    return chunks;
  }

  /** Accounts for a buffered chunk, and starts passing if the body is large or memory is short. */
  private buffer(length: number): void {
    const { host, call, attempt, state } = this.parts;
    const fits = host.buffers.fits(call.pass, length);
    const isLarge = this.bytes > host.limits.wholeResponseBytes;
    // An error is needed whole, to decide on a failover.
    const canPass =
      attempt.status < 300 && state.transfer === 'buffered' && !this.ending.hasStreamHeaders;
    host.buffers.add(call.pass, length);
    if (canPass && (isLarge || !fits)) this.beginPassing();
    else if (isLarge && !fits) this.ending.cut(invalidResponse('too much data'));
  }

  private beginPassing(): void {
    const { call, attempt, state } = this.parts;
    state.transfer = 'passed';
    this.large = new LargeBody(call.mask);
    if (!call.response.headersSent) call.response.writeHead(attempt.status, state.headers);
    this.onPassing();
  }

  private completePassed({ outline, withheld }: LargeBody): void {
    const { ending } = this;
    const { call, attempt } = this.parts;
    // A body without a declared length ends with its connection, even if that broke.
    if (outline.isUnfinished) {
      ending.fail(new Rejection('provider_disconnected', 'The provider ended the response early.'));
      return;
    }
    attempt.reader.takeBody(outline.text, outline.longStringBytes);
    ending.onResponseEnded(attempt.reader.error);
    if (ending.isFinished) return;
    call.onText?.(withheld);
    ending.charge();
    call.response.end(withheld, 'latin1');
    ending.complete();
  }

  private completeBuffered(): void {
    const { ending } = this;
    const { call, attempt, state } = this.parts;
    const { response } = call;
    const { status, reader } = attempt;
    const text = call.mask.text(joined(this.takeChunks()).toString('latin1'));
    if (status < 300) reader.takeBody(text);
    const error =
      status < 300 ? reader.error : errorIn(parseJson(Buffer.from(text, 'latin1').toString()));
    ending.onResponseEnded(error);
    if (ending.isFinished) return;
    if (ending.hasStreamHeaders && error === undefined) {
      ending.cut(invalidResponse('a body instead of a stream'));
      return;
    }
    if (status < 300) call.onText?.(text);
    ending.charge();
    if (ending.hasStreamHeaders && error !== undefined) {
      // An earlier attempt has already sent streaming headers, so the error must be an event.
      const { type, code } = error;
      const message = error.message || `The provider returned status ${status}.`;
      response.end(
        reader.errorEvents({ status, type: type || undefined, code: code || type, message }),
      );
    } else {
      state.headers.push('content-length', String(text.length));
      if (!response.headersSent) response.writeHead(status, state.headers);
      response.end(text, 'latin1');
    }
    ending.complete();
  }
}
