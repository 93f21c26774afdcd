/**
 * Reads a request body, and sends responses that are ready before the body has arrived.
 *
 * The library closes a connection as soon as a closing response is written. Whatever the client
 * still sends then triggers a TCP reset, which discards the response for clients that send before
 * they read: most of them, and proxies, which report 502. So a response waits while the body keeps
 * arriving. If the body stalls or takes too long, the response is written as raw text, which the
 * library does not treat as the end. The client receives it, and the rest of the body is read and
 * discarded before the connection closes.
 */

import type { Clock, Timer } from '../../runtime/time/clock.js';
import type { HttpResponse } from '../front/front-library.js';
import type { FrontMetrics } from '../metrics/front-metrics.js';
import { HttpProblem } from '../problems/problem-details.js';
import { httpProblems } from '../problems/problems.js';
import {
  closingText,
  PIECE_BYTES_MAX,
  type Response,
  writeResponse,
} from '../response/response.js';

/** A body counts as stalled after this long without data. Some are announced but never sent. */
const STALL_MS = 50;
/** A response waits at most this many intervals: 2 s, since the bundled proxies time out at 3 s. */
const WAIT_INTERVALS_MAX = 40;
/**
 * The most bytes to discard after an early response, such as to a file uploaded to the wrong route.
 */
const DROPPED_BYTES_MAX = 64 * 1024 * 1024;
/** The longest time to keep discarding. By then the library drops clients slower than 16 KB/s. */
const DROPPING_MAX_MS = 10_000;
/** The library handles `Expect` itself, but only in this exact spelling. */
const CONTINUE = '100-continue';

export interface IncomingBodyHost {
  readonly clock: Clock;
  readonly metrics: FrontMetrics;
}

/** Pass '' for an absent header. */
export function announcesBody(contentLength: string, transferEncoding: string): boolean {
  return transferEncoding !== '' || (contentLength !== '' && Number(contentLength) !== 0);
}

export function bodyTooLarge(bytesMax: number): HttpProblem {
  return new HttpProblem(httpProblems.body_too_large, {
    detail: `The limit is ${bytesMax} bytes.`,
  });
}

/**
 * Create this inside the request's handler. The owner must respond through it, and call `abort`
 * when the client disconnects.
 */
export class IncomingBody {
  private isComplete = false;
  private isAborted = false;
  private receivedBytes = 0;
  private collect: ((chunk: ArrayBuffer, isLast: boolean) => void) | undefined;
  /** Runs, outside the library's callback, once the whole body has arrived. */
  private onComplete: (() => void) | undefined;
  private closeAtBytes = Number.POSITIVE_INFINITY;
  private timer: Timer | undefined;
  private readonly isContinued: boolean;

  constructor(
    private readonly res: HttpResponse,
    private readonly host: IncomingBodyHost,
    expect: string,
  ) {
    // Java's HttpClient sends `100-Continue`, and would otherwise wait forever.
    this.isContinued = expect !== CONTINUE && expect.toLowerCase() === CONTINUE;
    if (this.isContinued) res.writeStatus('100 Continue\r\n');
    res.onData((chunk, isLast) => this.onChunk(chunk, isLast));
  }

  /**
   * Calls `done` once with the body or `body_too_large`, unless the client disconnects. The bytes
   * are valid only during that call. Must be called before the request's handler returns.
   */
  read(bytesMax: number, done: (body: Buffer | Error) => void): void {
    const chunks: Buffer[] = [];
    this.collect = (chunk, isLast) => {
      if (this.receivedBytes > bytesMax) {
        this.collect = undefined;
        done(bodyTooLarge(bytesMax));
      } else if (isLast && chunks.length === 0) done(Buffer.from(chunk));
      else {
        // The library reclaims the chunk's memory when this returns.
        chunks.push(Buffer.from(new Uint8Array(chunk)));
        if (isLast) done(Buffer.concat(chunks));
      }
    };
  }

  /** Call this only once. `onSent` is not called if the client has disconnected. */
  answer(response: Response, onSent: () => void): void {
    if (this.isComplete && !this.isContinued) {
      writeResponse(this.res, response, onSent);
      return;
    }
    const sendEarly = (): void => {
      this.respondEarly(closingText(response, this.host.clock.wallMs()), onSent);
    };
    this.onComplete = this.isContinued
      ? sendEarly
      : () => writeResponse(this.res, response, onSent);
    if (this.isComplete) sendEarly();
    else this.waitForBody(sendEarly, WAIT_INTERVALS_MAX);
  }

  /** Call this when the connection has closed. */
  abort(): void {
    this.isAborted = true;
    this.timer?.cancel();
  }

  private waitForBody(sendEarly: () => void, intervalsLeft: number): void {
    const before = this.receivedBytes;
    this.timer = this.host.clock.schedule(() => {
      if (this.receivedBytes > before && intervalsLeft > 1)
        this.waitForBody(sendEarly, intervalsLeft - 1);
      else sendEarly();
    }, STALL_MS);
  }

  private respondEarly(text: string, onSent: () => void): void {
    this.res.cork(() => {
      // The library ignores a second status, but writes any header name verbatim.
      const at = text.indexOf(': ');
      if (this.isContinued)
        this.res.writeHeader(`HTTP/1.1 ${text.slice(0, at)}`, text.slice(at + 2));
      else this.res.writeStatus(text);
    });
    onSent();
    const close = (): void => void this.res.close();
    this.timer = this.host.clock.schedule(close, DROPPING_MAX_MS);
    this.closeAtBytes = this.receivedBytes + DROPPED_BYTES_MAX;
    // A long response may still be buffered, so the client closes, as `connection: close` requests.
    this.onComplete = text.length > PIECE_BYTES_MAX ? undefined : close;
    if (this.isComplete) this.scheduleCompletion();
  }

  private onChunk(chunk: ArrayBuffer, isLast: boolean): void {
    this.host.metrics.bodyBytes += chunk.byteLength;
    this.receivedBytes += chunk.byteLength;
    this.isComplete = isLast;
    this.collect?.(chunk, isLast);
    if (this.onComplete && (isLast || this.receivedBytes > this.closeAtBytes))
      this.scheduleCompletion();
  }

  /** Deferred, because the library keeps using the socket after its callback returns. */
  private scheduleCompletion(): void {
    this.host.clock.afterTurn(() => {
      if (this.isAborted || this.onComplete === undefined) return;
      this.timer?.cancel();
      this.onComplete();
    });
  }
}

/** Responds through `incoming` if the request has a body. */
export function writeAnswer(
  res: HttpResponse,
  incoming: IncomingBody | undefined,
  response: Response,
  onSent: () => void,
): void {
  if (incoming === undefined) writeResponse(res, response, onSent);
  else incoming.answer(response, onSent);
}
