/**
 * The base class of the native and the portable front end's requests. It ensures that a request
 * gets one response and one outcome (sent or aborted), and delays a response until the request's
 * body has arrived: see `incoming-body.ts`.
 */

import { systemClock } from '#runtime/time/clock.js';
import type { RequestHeader } from '../request/header-names.js';
import type { CompleteResponse, ResponseHead } from '../response/response.js';
import { BodyCollector, type BodyReader, type BodySource } from './body-collector.js';
import type { HttpRequest, HttpServerHost, StreamedResponse } from './http-server.js';
import { IncomingBody } from './incoming-body.js';

export const NO_BYTES = Buffer.alloc(0);
export const NO_ADDRESS = new ArrayBuffer(0);

const ABORTED_STREAM: StreamedResponse = { write: async () => false, end: () => undefined };

/** The part of a streamed response that depends on the library. */
export interface StreamWriter {
  /** Calls `onWritable` when there is room for more, unless the connection ends first. */
  write(bytes: Buffer, onWritable: () => void): void;
  /** Ends the response. It must lead to `sent`, unless the connection ends first. */
  end(): void;
}

export abstract class BaseRequest implements HttpRequest, BodySource {
  /** The request's body, if it has one. */
  protected readonly body: IncomingBody | undefined;
  protected isAborted = false;
  private isAnswered = false;
  /** Whether either `onSent` or the abort handler has had its turn. */
  private isSettled = false;
  private abortHandler: (() => void) | undefined;
  private onSent: (() => void) | undefined;
  private failBlockedWrite: (() => void) | undefined;

  constructor(
    protected readonly host: HttpServerHost,
    readonly method: string,
    readonly headers: readonly string[],
  ) {
    this.body = announcesBody(headers) ? new IncomingBody(systemClock) : undefined;
  }

  abstract path(): string;
  abstract query(): string;
  abstract address(): ArrayBuffer;
  abstract pauseInput(): void;
  abstract resumeInput(): void;
  /** Writes a whole response. It must lead to `sent`, unless the connection ends first. */
  protected abstract write(response: CompleteResponse, requestId: string): void;
  /** Writes a response before the body has arrived: see `WaitingResponse`. */
  protected abstract writeEarly(response: CompleteResponse, requestId: string): void;
  protected abstract endEarly(): void;
  protected abstract beginStream(head: ResponseHead, requestId: string): StreamWriter;
  protected abstract closeConnection(): void;

  get hasBody(): boolean {
    return this.body !== undefined;
  }

  header(name: RequestHeader): string | undefined {
    const { headers } = this;
    for (let at = 0; at < headers.length; at += 2) {
      if (headers[at] === name) return headers[at + 1];
    }
    return undefined;
  }

  readBody(reader: BodyReader): void {
    if (this.body === undefined) reader.done(NO_BYTES);
    else this.body.collectWith(new BodyCollector(reader, this));
  }

  onAbort(handler: () => void): void {
    this.abortHandler = handler;
  }

  hasClientClosed(): boolean {
    return this.isAborted;
  }

  send(response: CompleteResponse, requestId: string, onSent?: () => void): void {
    if (!this.beginAnswer()) return;
    this.onSent = onSent;
    if (this.body === undefined || this.body.isComplete) this.write(response, requestId);
    else this.sendAfterBody(this.body, response, requestId);
  }

  stream(head: ResponseHead, requestId: string): StreamedResponse {
    if (!this.beginAnswer()) return ABORTED_STREAM;
    let writer: StreamWriter | undefined;
    const withWriter = (use: (writer: StreamWriter) => void): void =>
      this.afterBody(() => {
        writer ??= this.beginStream(head, requestId);
        use(writer);
      });
    return {
      write: (bytes) =>
        new Promise((resolve) => {
          if (this.isAborted) return resolve(false);
          this.failBlockedWrite = () => resolve(false);
          withWriter((one) => one.write(bytes, () => resolve(true)));
        }),
      end: (onSent) => {
        if (this.isAborted) return;
        this.onSent = onSent;
        withWriter((one) => one.end());
      },
    };
  }

  cut(): void {
    if (this.isAborted) return;
    this.closeConnection();
    this.aborted();
  }

  /** Runs a handler, so that a bug in it ends one connection rather than the thread. */
  dispatch(handler: (request: this) => void): void {
    try {
      handler(this);
    } catch (error) {
      this.failed(error);
    }
  }

  failed(error: unknown): void {
    this.host.handlerFailed(error);
    this.cut();
  }

  /** Reports that the connection has closed. It is safe to repeat. */
  aborted(): void {
    this.isAborted = true;
    this.body?.abort();
    this.failBlockedWrite?.();
    this.settle(this.abortHandler);
  }

  /** Claims the one response. Returns false if the request has one, or can no longer get one. */
  protected beginAnswer(): boolean {
    if (this.isAnswered || this.isAborted) return false;
    this.isAnswered = true;
    return true;
  }

  protected received(chunk: Buffer, isLast: boolean): void {
    this.host.bodyReceived(chunk.length);
    try {
      this.body?.receive(chunk, isLast);
    } catch (error) {
      this.failed(error);
    }
  }

  protected sent(): void {
    this.settle(this.onSent);
  }

  private sendAfterBody(body: IncomingBody, response: CompleteResponse, requestId: string): void {
    body.delay({
      write: () => this.write(response, requestId),
      writeEarly: () => {
        this.writeEarly(response, requestId);
        this.sent();
      },
      endEarly: () => this.endEarly(),
      cut: () => this.cut(),
    });
  }

  /**
   * A stream begins only after the request's body. The native library would write its answer to a
   * faulty body into the stream, and never times out a connection whose body ends last.
   */
  private afterBody(next: () => void): void {
    if (this.body === undefined || this.body.isComplete) next();
    else {
      const cut = (): void => this.cut();
      this.body.delay({ write: next, writeEarly: () => undefined, endEarly: next, cut });
    }
  }

  private settle(handler: (() => void) | undefined): void {
    if (this.isSettled) return;
    this.isSettled = true;
    try {
      handler?.();
    } catch (error) {
      this.host.handlerFailed(error);
    }
  }
}

function announcesBody(headers: readonly string[]): boolean {
  for (let at = 0; at < headers.length; at += 2) {
    const name = headers[at];
    if (name === 'transfer-encoding' && headers[at + 1] !== '') return true;
    if (name === 'content-length' && Number(headers[at + 1]) !== 0) return true;
  }
  return false;
}
