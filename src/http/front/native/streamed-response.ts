/** Writes a response of unknown length in chunked encoding (RFC 9112 §7.1), with backpressure. */

import type { HttpResponse } from 'uWebSockets.js';
import { NO_BYTES, type StreamWriter } from '../base-request.js';

/**
 * The size of a write: twice the library's cork buffer. A write that fits that buffer always
 * reports success, so only a larger one reveals backpressure from the kernel.
 */
const PIECE_BYTES = 32 * 1024;

interface StreamedRequest {
  isOpen(): boolean;
  /** Writes the head. It must be called within a cork. */
  writeHead(): void;
  ended(): void;
}

/**
 * The writer needs no timeout: the library closes a connection that stays blocked for about 12 s.
 */
export class NativeStreamWriter implements StreamWriter {
  /** The bytes that the library has not been given yet: less than a piece, unless it is blocked. */
  private rest: Buffer = NO_BYTES;
  private hasHead = false;
  private onWritable: (() => void) | undefined;

  constructor(
    private readonly res: HttpResponse,
    private readonly request: StreamedRequest,
  ) {
    res.onWritable(() => {
      if (this.onWritable !== undefined && request.isOpen()) this.writePieces();
      return true;
    });
  }

  write(bytes: Buffer, onWritable: () => void): void {
    this.rest = this.rest.length === 0 ? bytes : Buffer.concat([this.rest, bytes]);
    this.onWritable = onWritable;
    this.writePieces();
  }

  end(): void {
    const { res, rest } = this;
    this.corked(() => {
      if (rest.length > 0) res.write(rest);
      res.end();
    });
    this.request.ended();
  }

  /** The library ends a head only with the first chunk, so the two are written together. */
  private corked(write: () => void): void {
    this.res.cork(() => {
      if (!this.hasHead) this.request.writeHead();
      this.hasHead = true;
      write();
    });
  }

  private writePieces(): void {
    const { res } = this;
    let isAccepted = true;
    while (isAccepted && this.rest.length >= PIECE_BYTES) {
      const piece = this.rest.subarray(0, PIECE_BYTES);
      this.rest = this.rest.subarray(PIECE_BYTES);
      this.corked(() => {
        isAccepted = res.write(piece);
      });
    }
    if (!isAccepted) return;
    const { onWritable } = this;
    this.onWritable = undefined;
    onWritable?.();
  }
}
