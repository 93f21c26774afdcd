/**
 * Collects a request's body in memory. A large body waits in the kernel until its caller is
 * verified, so that a caller without a credential cannot fill the server's memory.
 */
import { freeBuffer } from '#runtime/free-buffer.js';

/** Beyond this size, the caller is verified first. Nearly all bodies are smaller. */
export const UNVERIFIED_BYTES_MAX = 64 * 1024;
/**
 * What a body may hold while its caller is verified, because a pause takes effect only after the
 * current read. It covers the first read of a new connection.
 */
export const OWN_WAITING_BYTES_MAX = 160 * 1024;
/**
 * What all bodies of a thread may hold beyond that. Newer versions of the native library empty the
 * kernel's buffer before they pause, which on a reused connection has several megabytes. These
 * bytes count only during a lookup, so an upload that stays open holds none of them.
 */
export const SHARED_WAITING_BYTES_MAX = 24 * 1024 * 1024;

let sharedWaitingBytes = 0;

const NO_BYTES = Buffer.alloc(0);

/** What a handler requests with `HttpRequest.readBody`. */
export interface BodyReader {
  readonly bytesMax: number;
  /**
   * Is called once, when the body exceeds `UNVERIFIED_BYTES_MAX`. If it resolves with false, the
   * body is discarded, `done` is not called, and the handler must respond.
   */
  verifyCaller(): Promise<boolean>;
  /** Takes the body, or undefined if it is too large. The bytes are valid only during the call. */
  done(body: Buffer | undefined): void;
  /** Is called instead of `done` if a verified caller's body exceeded the shared bound. */
  dropped(): void;
}

/** The connection on which a body arrives. */
export interface BodySource {
  /** Stops reading from the socket. Chunks that were already read may still arrive. */
  pauseInput(): void;
  resumeInput(): void;
  /** Ends the request after a bug in its reader. */
  failed(error: unknown): void;
}

export class BodyCollector {
  private state: 'small' | 'verifying' | 'verified' | 'ended' = 'small';
  /** One buffer holds all chunks, because a buffer for each can cost far more than its bytes. */
  private bytes: Buffer = NO_BYTES;
  private length = 0;
  private isComplete = false;
  private isDropped = false;
  /** This body's part of `sharedWaitingBytes`. */
  private sharedBytes = 0;

  constructor(
    private readonly reader: BodyReader,
    private readonly source: BodySource,
  ) {}

  /** Takes the next part of the body. `chunk` need only be valid during the call. */
  receive(chunk: Buffer, isLast: boolean): void {
    if (this.state === 'ended') return;
    if (this.length === 0 && isLast && chunk.length <= this.uncopiedBytesMax) {
      this.state = 'ended';
      this.reader.done(chunk);
      return;
    }
    const start = this.length;
    this.length += chunk.length;
    this.isComplete = isLast;
    const isLarge = this.length > UNVERIFIED_BYTES_MAX && !this.isTooLarge;
    if (isLarge && this.state === 'small') this.verifyCaller();
    if (this.state === 'verifying') this.reserveSharedBytes();
    if (this.isTooLarge || this.isDropped) this.free();
    else this.append(chunk, start);
    if (this.state !== 'verifying') this.deliverIfDone();
  }

  /** Frees what was collected, and ignores the rest. */
  end(): void {
    this.state = 'ended';
    this.free();
  }

  /** A body up to this size that arrives in one piece needs no copy. */
  private get uncopiedBytesMax(): number {
    return Math.min(UNVERIFIED_BYTES_MAX, this.reader.bytesMax);
  }

  private get isTooLarge(): boolean {
    return this.length > this.reader.bytesMax;
  }

  private append(chunk: Buffer, start: number): void {
    if (this.length > this.bytes.length) {
      const doubled = Math.min(2 * this.bytes.length, this.reader.bytesMax);
      const grown = Buffer.allocUnsafe(Math.max(this.length, doubled));
      this.bytes.copy(grown, 0, 0, start);
      freeBuffer(this.bytes);
      this.bytes = grown;
    }
    chunk.copy(this.bytes, start);
  }

  private reserveSharedBytes(): void {
    this.releaseSharedBytes();
    this.sharedBytes = Math.max(0, this.length - OWN_WAITING_BYTES_MAX);
    sharedWaitingBytes += this.sharedBytes;
    this.isDropped ||= sharedWaitingBytes > SHARED_WAITING_BYTES_MAX;
  }

  private releaseSharedBytes(): void {
    sharedWaitingBytes -= this.sharedBytes;
    this.sharedBytes = 0;
  }

  private free(): void {
    freeBuffer(this.bytes);
    this.bytes = NO_BYTES;
    this.releaseSharedBytes();
  }

  private verifyCaller(): void {
    this.state = 'verifying';
    this.source.pauseInput();
    this.reader
      .verifyCaller()
      .then((isVerified) => this.resume(isVerified))
      .catch((error: unknown) => this.source.failed(error));
  }

  private resume(isVerified: boolean): void {
    if (this.state === 'ended') return;
    this.source.resumeInput();
    if (isVerified) {
      this.state = 'verified';
      this.releaseSharedBytes();
      this.deliverIfDone();
    } else this.end();
  }

  private deliverIfDone(): void {
    const { bytes, length, isComplete, isTooLarge, isDropped } = this;
    if (!isComplete && !isTooLarge && !isDropped) return;
    // The reader gets the buffer, so it must not be freed.
    this.bytes = NO_BYTES;
    this.end();
    if (isTooLarge) this.reader.done(undefined);
    else if (isDropped) this.reader.dropped();
    else this.reader.done(length === bytes.length ? bytes : bytes.subarray(0, length));
  }
}
