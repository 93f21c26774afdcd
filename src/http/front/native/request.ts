/**
 * Implements `HttpRequest` on uWebSockets.js. Most of the code works around the library: using its
 * response after the end throws or ends the process, and it accepts some malformed framing.
 */

import type { HttpResponse, HttpRequest as LibraryRequest } from 'uWebSockets.js';
import { systemClock } from '#runtime/time/clock.js';
import type { CompleteResponse, ResponseHead } from '../../response/response.js';
import { BaseRequest, NO_ADDRESS, type StreamWriter } from '../base-request.js';
import type { HttpServerHost } from '../http-server.js';
import { asciiOrBytes, CLOSE_LINE, closingBytes, headText, lengthLine } from './response-text.js';
import { NativeStreamWriter } from './streamed-response.js';

/** The size of the library's cork buffer. Larger writes are copied and buffered without limit. */
const PIECE_BYTES_MAX = 16 * 1024;
/** The library handles `Expect` itself, but only in this exact spelling. */
const CONTINUE = '100-continue';
/** The library accepts a repeated length, and rejects a malformed one only after the handler. */
const LENGTH = /^\d{0,18}$/;
/** The library reads any transfer coding as chunks (RFC 9112 §6.3). */
const ENDS_CHUNKED = /(^|,\s*)chunked$|^$/i;
/** The library finds `close` only if it stands alone. */
const LISTS_CLOSE = /(^|,)\s*close\s*(,|$)/i;

/** The head that is being read. It is shared, so that reading one needs no closure. */
const reading = {
  headers: [] as string[],
  hasLength: false,
  isMisframed: false,
  asksToClose: false,
  expect: '',
};

function readHeader(name: string, value: string): void {
  reading.headers.push(name, value);
  if (name === 'content-length') {
    reading.isMisframed ||= reading.hasLength || !LENGTH.test(value);
    reading.hasLength = true;
  } else if (name === 'transfer-encoding') reading.isMisframed ||= !ENDS_CHUNKED.test(value);
  else if (name === 'connection') reading.asksToClose ||= LISTS_CLOSE.test(value);
  else if (name === 'expect') reading.expect ||= value;
}

function readHeaders(req: LibraryRequest): string[] {
  reading.headers = [];
  reading.hasLength = false;
  reading.isMisframed = false;
  reading.asksToClose = false;
  reading.expect = '';
  req.forEach(readHeader);
  return reading.headers;
}

/** A request must be created in the library's handler, and `serve` must be called there. */
export class NativeRequest extends BaseRequest {
  /** Whether the library has invalidated `res`. */
  protected isOver = false;
  /** The library corks the response while its handler runs. */
  private isCorked = true;
  /** `100 Continue` has used up the library's one status line. */
  private readonly isContinued: boolean;
  private readonly isMisframed = reading.isMisframed;
  private readonly asksToClose = reading.asksToClose;
  private earlyBytes = 0;
  private input: 'flowing' | 'pausing' | 'paused' = 'flowing';

  constructor(
    host: HttpServerHost,
    protected readonly res: HttpResponse,
    private readonly req: LibraryRequest,
    method: string,
  ) {
    super(host, method, readHeaders(req));
    const { expect } = reading;
    // Java's HttpClient sends `100-Continue`, and would otherwise wait forever.
    this.isContinued = expect !== '' && expect !== CONTINUE && expect.toLowerCase() === CONTINUE;
    if (this.isContinued) res.writeStatus('100 Continue\r\n');
    if (this.hasBody) res.onData((chunk, isLast) => this.received(Buffer.from(chunk), isLast));
  }

  serve(handler: (request: this) => void): void {
    if (this.isMisframed) this.rejectFraming();
    else this.dispatch(handler);
    this.isCorked = false;
    if (!this.isOver) this.watchForAbort();
  }

  path(): string {
    return this.req.getUrl();
  }

  query(): string {
    return this.req.getQuery() ?? '';
  }

  address(): ArrayBuffer {
    return this.isOver ? NO_ADDRESS : this.res.getRemoteAddress();
  }

  /**
   * Pauses once the library has delivered all of its current read, and only if the body is still
   * incomplete. Resuming restarts the library's timeout for a body, which after a complete body
   * would close the connection of a handler that waits.
   */
  pauseInput(): void {
    this.input = 'pausing';
    systemClock.afterTurn(() => {
      if (this.input !== 'pausing' || this.isOver || this.body?.isComplete) return;
      this.input = 'paused';
      this.res.pause();
    });
  }

  resumeInput(): void {
    if (this.input === 'paused' && !this.isOver) this.res.resume();
    this.input = 'flowing';
  }

  protected write(response: CompleteResponse, requestId: string): void {
    if (this.isCorked) this.writeCorked(response, requestId);
    else this.corkAndWrite(response, requestId);
    if (this.isOver) this.sent();
  }

  /** The library does not treat raw text as the end of the response, and so keeps reading. */
  protected writeEarly(response: CompleteResponse, id: string): void {
    const isHead = this.method === 'HEAD';
    const bytes = closingBytes(response, { id, isHead, wallMs: systemClock.wallMs() });
    this.earlyBytes = bytes.length;
    this.res.cork(() => this.writeHead(bytes));
  }

  /** A long response may still be buffered, so the client closes, as that response requests. */
  protected endEarly(): void {
    if (this.earlyBytes <= PIECE_BYTES_MAX) this.cut();
  }

  protected beginStream(head: ResponseHead, requestId: string): StreamWriter {
    const text = headText(head, requestId) + (this.host.closesConnections() ? CLOSE_LINE : '');
    return new NativeStreamWriter(this.res, {
      writeHead: () => this.writeHead(text),
      isOpen: () => !this.isAborted,
      ended: () => {
        this.isOver = true;
        this.sent();
      },
    });
  }

  /**
   * Closes the connection in a later iteration, because the library keeps using a socket that one
   * of its callbacks has closed.
   */
  protected closeConnection(): void {
    systemClock.afterTurn(() => {
      if (!this.isOver) this.res.close();
    });
  }

  private watchForAbort(): void {
    this.res.onAborted(() => {
      this.isOver = true;
      this.aborted();
    });
  }

  /**
   * Rejects a request whose length is ambiguous. A proxy may disagree about where the next request
   * starts (RFC 9112 §6.3), which allows request smuggling. While the response is pending, a
   * pipelined request closes the connection.
   */
  private rejectFraming(): void {
    systemClock.afterTurn(() => {
      if (this.isOver) return;
      this.isOver = true;
      this.res.cork(() => {
        this.writeHead('400 Bad Request\r\ncache-control: no-store');
        this.res.end('', true);
      });
    });
  }

  private corkAndWrite(response: CompleteResponse, requestId: string): void {
    this.res.cork(() => this.writeCorked(response, requestId));
  }

  /**
   * Writes a response inside a cork. The library closes the connection only after a response that
   * `end` writes at once. After the others, the client closes it.
   */
  private writeCorked(response: CompleteResponse, requestId: string): void {
    const { res } = this;
    const { head } = response;
    const body = asciiOrBytes(response.body ?? '');
    const closes = this.asksToClose || this.host.closesConnections();
    const text = headText(head, requestId);
    if (this.method === 'HEAD' || head.forbidsBody) {
      this.writeHead(text + lengthLine(response) + (closes ? CLOSE_LINE : ''));
      res.endWithoutBody();
    } else if (body.length > PIECE_BYTES_MAX) {
      this.writeHead(closes ? text + CLOSE_LINE : text);
      this.writeInPieces(Buffer.isBuffer(body) ? body : Buffer.from(body));
      return;
    } else {
      this.writeHead(text);
      if (closes) res.end(body, true);
      else res.end(body);
    }
    this.isOver = true;
  }

  private writeHead(text: string | Buffer): void {
    if (!this.isContinued) {
      this.res.writeStatus(text);
      return;
    }
    // The library ignores a second status, but writes any header name verbatim.
    const bytes = Buffer.from(text);
    const at = bytes.indexOf(': ');
    this.res.writeHeader(`HTTP/1.1 ${bytes.subarray(0, at)}`, bytes.subarray(at + 2));
  }

  private writeInPieces(bytes: Buffer): void {
    const { res } = this;
    const writeFrom = (offset: number): boolean => {
      for (let at = offset; ; at = res.getWriteOffset()) {
        const piece = bytes.subarray(at, at + PIECE_BYTES_MAX);
        const [isAccepted, isDone] = res.tryEnd(piece, bytes.length);
        this.isOver = isDone;
        if (isDone || !isAccepted) return isDone;
      }
    };
    res.onWritable((offset) => {
      if (this.isAborted || !writeFrom(offset)) return false;
      this.sent();
      return true;
    });
    writeFrom(0);
  }
}
