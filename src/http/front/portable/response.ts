/**
 * Adapts a response of Node's `http` to the uWebSockets.js API. That library writes status and
 * header text to the socket verbatim, and callers pack several lines into one call, so the head is
 * collected as text here and split when it is complete.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';

import ipaddr = require('ipaddr.js');

import type { HttpResponse, Text, UpgradeContext } from '../front-library.js';

export type Upgrade = (data: unknown, protocol: string) => void;

const CONTINUE = '100 Continue';

/** Calls after the response has ended are ignored, because the client may have disconnected. */
export class PortableResponse implements HttpResponse {
  private status = '200 OK';
  private readonly lines: string[] = [];
  private offset = 0;
  private isDone = false;

  constructor(
    private readonly message: IncomingMessage,
    private readonly response: ServerResponse,
    private readonly upgraded?: Upgrade,
  ) {}

  onAborted(handler: () => void): this {
    this.response.once('close', () => {
      if (this.isDone) return;
      this.isDone = true;
      handler();
    });
    return this;
  }

  onData(handler: (chunk: ArrayBuffer, isLast: boolean) => void): this {
    this.message.on('data', (chunk: Buffer) => handler(copied(chunk), false));
    this.message.once('end', () => handler(new ArrayBuffer(0), true));
    return this;
  }

  onWritable(handler: (offset: number) => boolean): this {
    this.response.on('drain', () => handler(this.offset));
    return this;
  }

  /**
   * Node already combines the writes of one tick. Its own `cork` must not be used: on Node 24,
   * `end` sends the final chunk ahead of the corked ones.
   */
  cork(write: () => void): this {
    write();
    return this;
  }

  writeStatus(status: string): this {
    // Node has already sent `100 Continue`, however the request capitalized it.
    if (!status.startsWith(CONTINUE)) this.status = status;
    if (status.includes('\r\n\r\n')) this.writeRawResponse();
    return this;
  }

  writeHeader(name: string, value: string): this {
    // After a `100 Continue`, the status line is passed as a header; see `incoming-body.ts`.
    if (name.startsWith('HTTP/1.1 ')) return this.writeStatus(`${name.slice(9)}: ${value}`);
    this.lines.push(`${name}: ${value}`);
    return this;
  }

  write(chunk: Text): boolean {
    if (this.hasEnded()) return true;
    this.writeHead();
    return this.response.write(bytesOf(chunk));
  }

  end(body: Text = '', closeConnection = false): this {
    if (this.hasEnded()) return this;
    const bytes = bytesOf(body);
    if (closeConnection) this.lines.push('connection: close');
    if (!this.response.headersSent) this.writeHead(`content-length: ${bytes.length}`);
    return this.finish(bytes);
  }

  endWithoutBody(reportedLength?: number, closeConnection = false): this {
    if (this.hasEnded()) return this;
    if (closeConnection) this.lines.push('connection: close');
    if (reportedLength !== undefined) this.lines.push(`content-length: ${reportedLength}`);
    this.writeHead();
    return this.finish();
  }

  tryEnd(chunk: Text, totalBytes: number): [boolean, boolean] {
    if (this.hasEnded()) return [true, true];
    if (!this.response.headersSent) this.writeHead(`content-length: ${totalBytes}`);
    const bytes = bytesOf(chunk);
    this.offset += bytes.length;
    if (this.offset >= totalBytes) {
      this.finish(bytes);
      return [true, true];
    }
    return [this.response.write(bytes), false];
  }

  getWriteOffset(): number {
    return this.offset;
  }

  getRemoteAddress(): ArrayBuffer {
    const address = this.message.socket.remoteAddress ?? '';
    if (!ipaddr.isValid(address)) return new ArrayBuffer(0);
    return copied(Buffer.from(ipaddr.parse(address).toByteArray()));
  }

  close(): this {
    this.message.socket.destroy();
    return this;
  }

  upgrade<Data>(
    data: Data,
    _key: string,
    protocol: string,
    _extensions: string,
    _context: UpgradeContext,
  ): void {
    this.isDone = true;
    this.upgraded?.(data, protocol);
  }

  private hasEnded(): boolean {
    return this.isDone || this.response.destroyed;
  }

  private finish(bytes?: Buffer): this {
    this.isDone = true;
    this.response.end(bytes);
    return this;
  }

  /** Writes a complete response that was passed as status text, and leaves the connection open. */
  private writeRawResponse(): void {
    const at = this.status.indexOf('\r\n\r\n');
    const body = this.status.slice(at + 4);
    this.status = this.status.slice(0, at);
    this.writeHead();
    // The native library appends a CRLF to the status text, and `content-length` includes it.
    this.response.write(`${body}\r\n`);
  }

  private writeHead(...more: string[]): void {
    if (this.response.headersSent) return;
    const [status = '', ...lines] = [this.status, ...this.lines, ...more]
      .join('\r\n')
      .split('\r\n');
    const headers = lines.flatMap((line) => {
      const at = line.indexOf(':');
      return at === -1 ? [] : [line.slice(0, at), line.slice(at + 1).trim()];
    });
    const [code = '', ...phrase] = status.split(' ');
    this.response.writeHead(Number(code), phrase.join(' '), headers);
  }
}

function bytesOf(text: Text): Buffer {
  if (typeof text === 'string') return Buffer.from(text, 'utf8');
  return text instanceof ArrayBuffer ? Buffer.from(text) : Buffer.from(text);
}

/** Copies into a separate ArrayBuffer, which is the type that the native library passes. */
function copied(bytes: Buffer): ArrayBuffer {
  return bytes.buffer.slice(bytes.byteOffset, bytes.byteOffset + bytes.length) as ArrayBuffer;
}
