/**
 * Collects a request's body in memory. A large body waits in the kernel until its caller is
 * verified, so that a caller without a credential cannot fill the server's memory.
 */

/**
 * The most that is collected, besides the rest of one socket read, before the caller is verified.
 * Nearly all bodies are smaller, and need no separate check.
 */
export const UNVERIFIED_BYTES_MAX = 64 * 1024;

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

  constructor(
    private readonly reader: BodyReader,
    private readonly source: BodySource,
  ) {}

  /** Takes the next part of the body. `chunk` need only be valid during the call. */
  receive(chunk: Buffer, isLast: boolean): void {
    if (this.state === 'ended') return;
    const start = this.length;
    this.length += chunk.length;
    this.isComplete = isLast;
    if (!this.isTooLarge) {
      if (this.state === 'small' && this.length > UNVERIFIED_BYTES_MAX) this.verifyCaller();
      // A small body that arrives in one piece needs no copy.
      if (start === 0 && isLast && this.state === 'small') this.bytes = chunk;
      else this.append(chunk, start);
    }
    if (this.state !== 'verifying') this.deliverIfDone();
  }

  /** Frees what was collected, and ignores the rest. */
  end(): void {
    this.state = 'ended';
    this.bytes = NO_BYTES;
  }

  private get isTooLarge(): boolean {
    return this.length > this.reader.bytesMax;
  }

  private append(chunk: Buffer, start: number): void {
    if (this.length > this.bytes.length) {
      const doubled = Math.min(2 * this.bytes.length, this.reader.bytesMax);
      const grown = Buffer.allocUnsafe(Math.max(this.length, doubled));
      this.bytes.copy(grown, 0, 0, start);
      this.bytes = grown;
    }
    chunk.copy(this.bytes, start);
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
      this.deliverIfDone();
    } else this.end();
  }

  private deliverIfDone(): void {
    const { bytes, length, isComplete, isTooLarge } = this;
    if (!isComplete && !isTooLarge) return;
    this.end();
    if (isTooLarge) this.reader.done(undefined);
    else this.reader.done(length === bytes.length ? bytes : bytes.subarray(0, length));
  }
}
