/**
 * Finds out whether an upstream server that dropped a connection can have received the request. If
 * it cannot, the call is not charged, and may be repeated on a new connection.
 *
 * Each socket's reads and writes are wrapped, to follow a request until its response begins.
 * `Upstream` writes each request in one piece, so a write is a request. The upload counts as lost
 * if the write did not finish, if the kernel still held part of it, or if a reused connection was
 * reset immediately.
 *
 * The wrapper also keeps a failed write from discarding an early response, such as a 413.
 */
import type { Socket } from 'node:net';
import type { buildConnector } from 'undici';
import { systemClock, type Timer } from '#runtime/time/clock.js';
import { hasUnsentBytes } from './send-queue.js';

/** A reset within this time may come from a connection that was already closed. */
export const RESET_WITHIN_MS = 1_000;
/**
 * How long a write error is delayed, so that an early response can be read. A connection that
 * cannot be written to also ends its input immediately, unless it is paused.
 */
const WRITE_ERROR_HELD_MS = 1_000;
/** A server's kernel accepts this much even if the server reads nothing. */
const ACCEPTED_BYTES = 64 * 1024;
/**
 * How often the kernel's send queue is sampled. It is below the five seconds for which a dropped
 * call is free, so that no sample is too old.
 */
const SAMPLE_MS = 3_000;
const RESETS = ['ECONNRESET', 'EPIPE'];
/**
 * What is written to test a closed connection. HTTP servers ignore an empty line between requests.
 */
const PROBE = Buffer.from('\r\n');

/** A request that its server has not received in full. */
export interface LostUpload {
  /** The connection came from the pool, so a new connection may work. */
  readonly isReused: boolean;
}

interface Upload extends LostUpload {
  readonly startMs: number;
  isWritten: boolean;
  /** The write is complete, but the last sample found some of it in the kernel. */
  isQueued: boolean;
  /** The server ended the connection, and then rejected the request's bytes with a reset. */
  isProbeReset: boolean;
}

type WriteCallback = (error?: Error | null) => void;

const lostUploads = new WeakMap<Error, LostUpload>();

/**
 * Returns the upload that failed with this error, unless the server may have received all of it.
 */
export function lostUploadOf(error: Error): LostUpload | undefined {
  return lostUploads.get(error);
}

export function watchingUploads(connect: buildConnector.connector): buildConnector.connector {
  return (target, done) => {
    const startMs = systemClock.monotonicMs();
    connect(target, (...result) => {
      const [, socket] = result;
      if (socket) new UploadWatch(socket, systemClock.monotonicMs() - startMs).attach();
      done(...result);
    });
  };
}

class UploadWatch {
  /** The request whose response has not begun. */
  private upload: Upload | undefined;
  private hasReceived = false;
  private isProbing = false;
  private timer: Timer | undefined;
  private readonly write: Socket['_write'];
  private readonly push: Socket['push'];

  /** `connectMs` is how long the connection took to open, which is at least one round trip. */
  constructor(
    private readonly socket: Socket,
    private readonly connectMs: number,
  ) {
    this.write = socket._write.bind(socket);
    this.push = socket.push.bind(socket);
  }

  attach(): void {
    const { socket } = this;
    const writev = socket._writev?.bind(socket);
    socket._write = (chunk, encoding, done) => this.write(chunk, encoding, this.onWrite(done));
    if (writev) socket._writev = (chunks, done) => writev(chunks, this.onWrite(done));
    socket.push = (chunk) => (chunk === null ? this.onEnd() : this.onData(chunk));
    socket.on('error', (error) => this.onError(error));
    socket.on('close', () => this.timer?.cancel());
  }

  private onWrite(done: WriteCallback): WriteCallback {
    const isLarge = this.socket.writableLength > ACCEPTED_BYTES;
    const upload = {
      startMs: systemClock.monotonicMs(),
      isReused: this.hasReceived,
      isWritten: false,
      isQueued: false,
      isProbeReset: false,
    };
    this.upload = upload;
    return (error) => {
      if (this.socket.destroyed) {
        done(error);
      } else if (error) {
        // Node would close the socket now, without reading the 413 or 429 that may have arrived.
        this.schedule(() => done(error), WRITE_ERROR_HELD_MS);
      } else {
        upload.isWritten = true;
        if (isLarge && upload === this.upload) this.sampleLater(upload);
        done();
      }
    };
  }

  private sampleLater(upload: Upload): void {
    this.schedule(async () => {
      const isQueued = await hasUnsentBytes(this.socket);
      if (upload !== this.upload || this.socket.destroyed || this.isProbing) return;
      upload.isQueued = isQueued;
      if (isQueued) this.sampleLater(upload);
    }, SAMPLE_MS);
  }

  private onData(chunk: Buffer): boolean {
    if (this.upload?.isWritten) this.timer?.cancel();
    this.upload = undefined;
    this.hasReceived = true;
    return this.push(chunk);
  }

  /**
   * Handles the end of the server's side, by probing it. The server may have closed an idle
   * connection while the request was on its way, or may have read the request first. Only in the
   * first case does a reset follow, which fails the next write.
   */
  private onEnd(): boolean {
    const { upload } = this;
    if (this.isProbing) return false;
    if (upload === undefined || !upload.isWritten || !mayBeStale(upload)) return this.push(null);
    this.isProbing = true;
    const onProbed: WriteCallback = (error) => {
      upload.isProbeReset = Boolean(error);
      this.push(null);
    };
    const roundTripMs = Math.min(this.connectMs, RESET_WITHIN_MS);
    this.schedule(() => this.write(PROBE, 'buffer' as BufferEncoding, onProbed), roundTripMs);
    return false;
  }

  private onError(error: NodeJS.ErrnoException): void {
    const { upload } = this;
    if (upload === undefined) return;
    const isReset = RESETS.includes(error.code ?? '') && mayBeStale(upload);
    if (!upload.isWritten || upload.isQueued || upload.isProbeReset || isReset) {
      lostUploads.set(error, upload);
    }
  }

  private schedule(run: () => void, afterMs: number): void {
    this.timer?.cancel();
    this.timer = systemClock.schedule(run, afterMs);
  }
}

function mayBeStale({ isReused, startMs }: Upload): boolean {
  return isReused && systemClock.monotonicMs() - startMs < RESET_WITHIN_MS;
}
