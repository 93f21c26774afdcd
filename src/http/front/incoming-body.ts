/**
 * Follows a request body, and times a response that is ready before the body has arrived.
 *
 * Both libraries close a connection as soon as a closing response ends. Whatever the client still
 * sends then triggers a TCP reset, which discards the response for clients that send before they
 * read: most of them, and proxies, which report 502. So a response waits while the body keeps
 * arriving. If the body stalls or takes too long, the response is written without ending it, and
 * the rest of the body is read and discarded before the connection closes.
 */

import type { Clock, Timer } from '#runtime/time/clock.js';
import type { BodyCollector } from './body-collector.js';

/** A body counts as stalled after this long without data. Some are announced but never sent. */
const STALL_MS = 50;
/** A response waits at most this many intervals: 2 s, since the bundled proxies time out at 3 s. */
const WAIT_INTERVALS_MAX = 40;
/**
 * The maximum number of bytes to discard after an early response, such as to a file uploaded to the
 * wrong route.
 */
const DROPPED_BYTES_MAX = 64 * 1024 * 1024;
/** The longest time to keep discarding. */
const DROPPING_MAX_MS = 10_000;

/** The ways to deliver a response that waits for the body. */
export interface WaitingResponse {
  /** Sends the response as usual. */
  write(): void;
  /** Sends the response with `connection: close`, but keeps reading. */
  writeEarly(): void;
  /** Closes the connection after `writeEarly`, without losing what is still buffered. */
  endEarly(): void;
  cut(): void;
}

export class IncomingBody {
  isComplete = false;
  private isAborted = false;
  private receivedBytes = 0;
  private collector: BodyCollector | undefined;
  /** Runs, outside the library's callback, once the body has arrived or is given up. */
  private onComplete: (() => void) | undefined;
  private closeAtBytes = Number.POSITIVE_INFINITY;
  private timer: Timer | undefined;

  constructor(private readonly clock: Clock) {}

  /** Takes the next part of the body. `chunk` need only be valid during the call. */
  receive(chunk: Buffer, isLast: boolean): void {
    this.receivedBytes += chunk.length;
    this.isComplete = isLast;
    this.collector?.receive(chunk, isLast);
    if (this.onComplete && (isLast || this.receivedBytes > this.closeAtBytes)) {
      this.scheduleCompletion();
    }
  }

  /** Passes the body to a handler's collector. Without one, the body is discarded. */
  collectWith(collector: BodyCollector): void {
    this.collector = collector;
  }

  /**
   * Holds a response back until the body has arrived. Call it at most once, and only while the body
   * is incomplete.
   */
  delay(response: WaitingResponse): void {
    this.onComplete = () => response.write();
    this.wait(response, WAIT_INTERVALS_MAX);
  }

  /** Gives up on the body, because the connection has closed. */
  abort(): void {
    this.isAborted = true;
    this.collector?.end();
    this.timer?.cancel();
  }

  private wait(response: WaitingResponse, intervalsLeft: number): void {
    const before = this.receivedBytes;
    const check = (): void => {
      if (this.isAborted || this.isComplete) return;
      if (this.receivedBytes > before && intervalsLeft > 1) this.wait(response, intervalsLeft - 1);
      else this.respondEarly(response);
    };
    // After a stall, timers run first, so let the server read what has arrived meanwhile.
    this.timer = this.clock.schedule(() => this.clock.afterTurn(check), STALL_MS);
  }

  private respondEarly(response: WaitingResponse): void {
    this.timer = this.clock.schedule(() => response.cut(), DROPPING_MAX_MS);
    this.closeAtBytes = this.receivedBytes + DROPPED_BYTES_MAX;
    this.onComplete = () => (this.isComplete ? response.endEarly() : response.cut());
    response.writeEarly();
  }

  /**
   * Schedules `onComplete`. It is deferred, because the native library keeps using the socket after
   * its callback returns.
   */
  private scheduleCompletion(): void {
    const { onComplete } = this;
    this.onComplete = undefined;
    // After an early response, the timer still bounds how long the client takes to read it.
    if (this.closeAtBytes === Number.POSITIVE_INFINITY) this.timer?.cancel();
    this.clock.afterTurn(() => {
      if (!this.isAborted) onComplete?.();
    });
  }
}
