/**
 * Streams a response of unknown length in chunked encoding (RFC 9112 §7.1), with backpressure. It
 * either ends with the last chunk or is cut off, which the client can detect.
 */

import type { Clock } from '../../runtime/time/clock.js';
import type { HttpResponse } from '../front/front-library.js';

/**
 * Twice the library's cork buffer. A write that fits that buffer always reports success, so only a
 * larger one reveals backpressure from the kernel.
 */
const PIECE_BYTES = 32 * 1024;
/** How often a blocked write checks whether to keep waiting. */
const POLL_MS = 250;
/**
 * A client that reads nothing for this long is disconnected. The library would silently do so after
 * about 12 s.
 */
const STALL_MAX_MS = 10_000;

/** The caller must already have written the response head. */
export class ResponseStream {
  private isClosed = false;
  private wake: (() => void) | undefined;
  /** Buffered bytes, fewer than `PIECE_BYTES`. */
  private rest: Buffer = Buffer.alloc(0);

  constructor(
    private readonly res: HttpResponse,
    private readonly clock: Clock,
    private readonly isDraining: () => boolean,
  ) {
    res.onWritable(() => {
      this.wake?.();
      return true;
    });
  }

  /** Call this when the client disconnects. Nothing is written afterward. */
  abort(): void {
    this.isClosed = true;
    this.wake?.();
  }

  /** Returns false if the client has disconnected or stalled, or `isDraining` is true. */
  async write(added: Buffer): Promise<boolean> {
    const bytes = this.rest.length === 0 ? added : Buffer.concat([this.rest, added]);
    let at = 0;
    for (; at + PIECE_BYTES <= bytes.length; at += PIECE_BYTES) {
      if (this.shouldStop()) return false;
      const piece = bytes.subarray(at, at + PIECE_BYTES);
      let isAccepted = false;
      this.res.cork(() => {
        isAccepted = this.res.write(piece);
      });
      if (!isAccepted && !(await this.isWritable())) return false;
    }
    this.rest = bytes.subarray(at);
    return !this.shouldStop();
  }

  end(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.res.cork(() => {
      if (this.rest.length > 0) this.res.write(this.rest);
      this.res.end();
    });
  }

  /** Closes without the final chunk, so that the client can detect the truncation. */
  cut(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.res.close();
  }

  private shouldStop(): boolean {
    return this.isClosed || this.isDraining();
  }

  private async isWritable(): Promise<boolean> {
    const endMs = this.clock.monotonicMs() + STALL_MAX_MS;
    for (;;) {
      const isWoken = await this.waitForWake();
      if (this.shouldStop()) return false;
      if (isWoken) return true;
      if (this.clock.monotonicMs() >= endMs) return false;
    }
  }

  /** True if the socket became writable or was aborted; false after `POLL_MS`. */
  private async waitForWake(): Promise<boolean> {
    const isWoken = await new Promise<boolean>((resolve) => {
      const timer = this.clock.schedule(() => resolve(false), POLL_MS);
      this.wake = () => {
        timer.cancel();
        resolve(true);
      };
    });
    this.wake = undefined;
    return isWoken;
  }
}
