/**
 * Writes log lines to a descriptor whose reader may stall. Writes never block, except on a paused
 * terminal. Unwritten lines go to a bounded buffer; beyond that they are dropped and counted,
 * because a server must not stall on its log.
 *
 * A pipe must be non-blocking (`openLog` ensures this), so that a full pipe rejects the write. An
 * asynchronous write would not work: on a blocking pipe it occupies one of the four pool threads
 * that the whole process shares, including for fsync.
 */
import { writeSync } from 'node:fs';
import type { Clock, Timer } from '../time/clock.js';

/** Returns the number of bytes written. Throws `EAGAIN` if the pipe is full. */
export type WriteNow = (bytes: Uint8Array) => number;

/** Called when the buffer has drained, with the number of lines dropped since the last call. */
export type OnDropped = (lines: number) => void;

/** The buffer limit per thread: seconds of access log, and small compared with the heap. */
const WAITING_BYTES_MAX = 1_048_576;
/** Linux writes this much to a pipe at once or not at all, so threads' lines cannot interleave. */
const JOINED_BYTES_MAX = 4_096;
/** The retry interval while the reader is stalled. */
const RETRY_MS = 20;
/** How long an exiting process waits for the reader to take the last lines. */
const FLUSH_WITHIN_MS = 500;
const FLUSH_PAUSE_MS = 5;

/** Writes one thread's lines in order. A full buffer drops only whole lines. */
export class LogLines {
  private waiting: Uint8Array[] = [];
  private waitingBytes = 0;
  /** Dropped lines that have not been reported yet. */
  private dropped = 0;
  private timer: Timer | undefined;

  constructor(
    private readonly clock: Clock,
    private readonly countDropped: () => void,
    private readonly onDrained: OnDropped = () => undefined,
    private readonly writeNow: WriteNow = (bytes) => writeSync(1, bytes),
  ) {}

  /**
   * Queues a line, including its newline. It is written in a microtask, so that the lines of a
   * batch of requests share a system call. Never throws.
   */
  write(line: string): void {
    const bytes = Buffer.from(line);
    if (this.waitingBytes + bytes.length > JOINED_BYTES_MAX) this.send();
    if (this.waitingBytes + bytes.length > WAITING_BYTES_MAX) {
      this.dropped += 1;
      this.countDropped();
      return;
    }
    if (this.waiting.length === 0) queueMicrotask(() => this.send());
    this.waiting.push(bytes);
    this.waitingBytes += bytes.length;
  }

  /** Writes the waiting lines now, unless the reader is stalled. */
  send(): void {
    if (this.timer === undefined) this.pump();
  }

  /** Blocks for up to `FLUSH_WITHIN_MS` to write the buffer. For process exit. */
  flush(): void {
    const endMs = this.clock.monotonicMs() + FLUSH_WITHIN_MS;
    const sleeping = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
    this.pump();
    while (this.waiting.length > 0 && this.clock.monotonicMs() < endMs) {
      Atomics.wait(sleeping, 0, 0, FLUSH_PAUSE_MS);
      this.pump();
    }
  }

  private pump(): void {
    this.timer?.cancel();
    this.timer = undefined;
    while (this.waiting.length > 0) {
      if (!this.writeSome()) {
        this.retryLater();
        return;
      }
    }
    if (this.dropped === 0) return;
    const lines = this.dropped;
    this.dropped = 0;
    this.onDrained(lines);
  }

  /** Writes the next lines, and returns false if the pipe is full. */
  private writeSome(): boolean {
    const count = this.waitingBytes <= JOINED_BYTES_MAX ? this.waiting.length : 1;
    const bytes = Buffer.concat(this.waiting.slice(0, count));
    let written: number;
    try {
      written = this.writeNow(bytes);
    } catch (error) {
      if (isFull(error)) return false;
      // The reader is gone, or its disk is full. An error line would be lost too.
      for (let line = 0; line < count; line += 1) this.countDropped();
      written = bytes.length;
    }
    this.waitingBytes -= written;
    this.waiting.splice(0, count);
    if (written < bytes.length) this.waiting.unshift(bytes.subarray(written));
    return true;
  }

  private retryLater(): void {
    this.timer = this.clock.schedule(() => this.pump(), RETRY_MS);
  }
}

function isFull(error: unknown): boolean {
  const code = error instanceof Error && 'code' in error ? error.code : undefined;
  return code === 'EAGAIN' || code === 'EINTR';
}
