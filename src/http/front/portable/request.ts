/** Implements `HttpRequest` on `node:http`, for systems on which uWebSockets.js does not load. */

import type { ServerResponse } from 'node:http';
import { freeBuffer } from '#runtime/free-buffer.js';
import { reasonPhrase } from '../../problems/problem-details.js';
import {
  type CompleteResponse,
  lengthOf,
  REQUEST_ID_HEADER,
  type ResponseHead,
} from '../../response/response.js';
import { BaseRequest, NO_ADDRESS, NO_BYTES, type StreamWriter } from '../base-request.js';
import { cutConnection } from '../cut-connection.js';
import type { HttpServerHost } from '../http-server.js';
import type { Connection } from './connection.js';

/** A larger body is written in pieces, so that the timeouts see a slow client's progress. */
const PIECE_BYTES_MAX = 64 * 1024;
const BEYOND_ASCII = /[\x80-\xff]/;
/** Proxies may send an absolute URL (RFC 9112 §3.2.2). */
const ORIGIN = /^https?:\/\/[^/?]*\/?/i;

export class PortableRequest extends BaseRequest {
  private readonly target: string;
  private readonly queryAt: number;

  constructor(
    host: HttpServerHost,
    protected readonly connection: Connection,
    protected readonly response: ServerResponse,
  ) {
    const { req: message } = response;
    super(host, message.method ?? '', message.rawHeaders.map(normalized));
    const { url = '' } = message;
    this.target = url.startsWith('/') ? url : url.replace(ORIGIN, '/');
    this.queryAt = this.target.indexOf('?');
  }

  serve(handler: (request: this) => void): void {
    this.connection.request = this;
    if (this.hasBody) this.receiveBody();
    this.dispatch(handler);
  }

  path(): string {
    return this.queryAt === -1 ? this.target : this.target.slice(0, this.queryAt);
  }

  query(): string {
    return this.queryAt === -1 ? '' : this.target.slice(this.queryAt + 1);
  }

  address(): ArrayBuffer {
    return this.isAborted ? NO_ADDRESS : this.connection.address;
  }

  /** This front end still responds after a client's close, so that alone aborts no request. */
  override hasClientClosed(): boolean {
    return this.isAborted || this.connection.socket.readableEnded;
  }

  pauseInput(): void {
    this.response.req.pause();
  }

  resumeInput(): void {
    this.response.req.resume();
  }

  protected write(complete: CompleteResponse, requestId: string): void {
    const length = lengthOf(complete);
    this.writeHead(complete.head, requestId, length, this.host.closesConnections());
    const body = this.bodyOf(complete);
    if (body === undefined || (length ?? 0) <= PIECE_BYTES_MAX) this.end(body);
    else this.writeLarge(Buffer.isBuffer(body) ? body : Buffer.from(body));
  }

  protected writeEarly(complete: CompleteResponse, requestId: string): void {
    this.writeHead(complete.head, requestId, lengthOf(complete), true);
    const body = this.bodyOf(complete);
    if (body === undefined) this.response.flushHeaders();
    else this.response.write(body);
  }

  protected endEarly(): void {
    this.response.end();
  }

  protected beginStream(head: ResponseHead, requestId: string): StreamWriter {
    this.writeHead(head, requestId, undefined, this.host.closesConnections());
    return {
      write: (bytes, onWritable) => this.writePieces(bytes, onWritable),
      end: () => this.end(undefined),
    };
  }

  /** Once the response is detached, the connection belongs to the next request. */
  protected closeConnection(): void {
    const { socket } = this.response;
    if (socket !== null) cutConnection(socket, this.response);
  }

  private receiveBody(): void {
    const { req: message } = this.response;
    message.on('data', (chunk: Buffer) => {
      this.received(chunk, false);
      freeBuffer(chunk);
    });
    message.on('end', () => this.received(NO_BYTES, true));
  }

  private bodyOf({ head, body }: CompleteResponse): string | Buffer | undefined {
    return this.method === 'HEAD' || head.forbidsBody || body?.length === 0 ? undefined : body;
  }

  private writeHead(
    { status, fields }: ResponseHead,
    requestId: string,
    length: number | undefined,
    closes: boolean,
  ): void {
    const headers = [...fields, REQUEST_ID_HEADER, requestId];
    if (length !== undefined) headers.push('content-length', String(length));
    if (closes) headers.push('connection', 'close');
    this.response.writeHead(status, reasonPhrase(status), headers);
  }

  private writeLarge(bytes: Buffer): void {
    this.writePieces(bytes, () => this.end(undefined));
  }

  /**
   * Writes bytes piece by piece. It uses write callbacks, because Node emits no `drain` after an
   * offer to upgrade.
   */
  private writePieces(bytes: Buffer, onWritten: () => void): void {
    if (bytes.length === 0) {
      onWritten();
      return;
    }
    this.response.write(bytes.subarray(0, PIECE_BYTES_MAX), (error) => {
      if (error || this.isAborted || this.connection.socket.destroyed) return;
      this.writePieces(bytes.subarray(PIECE_BYTES_MAX), onWritten);
    });
  }

  private end(body: string | Buffer | undefined): void {
    const { socket } = this.connection;
    this.response.end(body);
    if (socket.destroyed) this.aborted();
    else if (socket.writableLength === 0) this.sent();
    else this.awaitFinish();
  }

  /**
   * Reports the outcome when the response finishes, before Node gives the connection to the next
   * request or closes it.
   */
  private awaitFinish(): void {
    this.response.prependOnceListener('finish', () => {
      if (this.connection.socket.destroyed) this.aborted();
      else this.sent();
    });
  }
}

/** Lowers a name's case, and reads a value as UTF-8, which Node has read as Latin-1. */
function normalized(text: string, at: number): string {
  if (at % 2 === 0) return text.toLowerCase();
  return BEYOND_ASCII.test(text) ? Buffer.from(text, 'latin1').toString('utf8') : text;
}
