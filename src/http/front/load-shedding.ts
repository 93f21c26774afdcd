/**
 * Load shedding: under sustained overload, an HTTP thread rejects excess requests with 503
 * `overloaded`, immediately and for less than it costs to serve them.
 *
 * Actor mailboxes are bounded, but the HTTP thread does two thirds of a request's work, so it falls
 * behind first, and the backlog then waits uncounted in the kernel. That shows as event-loop
 * iterations that exceed their allowance. A burst looks the same, so everything is served until the
 * thread has been behind for `BURST_MS` and for `BURST_REQUESTS`. From then on each iteration
 * rejects what exceeds its allowance, and the allowance shrinks while iterations stay long, which
 * bounds the latency of accepted requests. Idle time ends the overload.
 *
 * Cached credentials (`../forward-auth/credential-cache.ts`) and small frequent calls of known
 * gateways are never shed: rejecting them would cost as much as serving them.
 */

import type { Log } from '#runtime/log/log.js';
import type { Clock } from '#runtime/time/clock.js';
import type { FrontMetrics } from '../metrics/front-metrics.js';
import { PROBLEM_MEDIA_TYPE, problemDetails, problemHeaders } from '../problems/problem-details.js';
import { httpProblems } from '../problems/problems.js';
import type { RequestIds } from '../request/request-id.js';
import { ResponseHead } from '../response/response.js';
import type { HttpRequest } from './http-server.js';

/**
 * For this long, an iteration accepts requests even beyond its allowance. It shrinks in proportion
 * to the allowance.
 */
export const ACCEPT_WINDOW_MS = 1;
/**
 * The largest allowance (the work that one iteration accepts), in forward authentications: 3 to 4
 * ms. An iteration that is slow with fewer requests was delayed by something else, such as a busy
 * machine.
 */
export const ALLOWANCE_MAX = 384;
/** The smallest allowance: a dozen API requests. */
export const ALLOWANCE_MIN = 48;
/** The target for the time that a rejecting iteration spends on everything but rejections. */
export const SERVING_TARGET_MS = 5;
/** The allowance at most halves after a long iteration, and grows by a step after a short one. */
const SHRINK_MAX = 0.5;
const GROWTH = 16;
/** The cost of an API request, in authentications (measured: 40 µs and 10 µs). */
export const ROUTE_WEIGHT = 4;
/** How long the thread must be behind, net of idle time, before it sheds. */
export const BURST_MS = 250;
/** The minimum number of API requests served before shedding starts, even on a slow machine. */
export const BURST_REQUESTS = 2_500;
/** This much idle time in total ends any overload, as does one pause of `BURST_MS`. */
export const CALM_MS = 500;
/**
 * Caps the busy time between two long iterations that counts as being behind, because a busy thread
 * may still be keeping up.
 */
const BUSY_COUNTED_MAX_MS = 100;
/**
 * The largest body of a frequent gateway call that is never shed: enough for a dozen budget holds.
 */
export const NEVER_SHED_BYTES_MAX = 2_048;
/** A rejection takes 10 to 20 µs; a longer gap between two of them is other work. */
const REJECTION_MAX_MS = 0.05;
/** The clock is read once per this many authentications. */
const CHECK_EVERY = 8;
/** Rejections are logged as one count per period: a line each would cost more than they do. */
const LOG_PERIOD_MS = 1_000;

export interface LoadSheddingHost {
  readonly clock: Clock;
  readonly log: Log;
  readonly metrics: FrontMetrics;
  readonly requestIds: RequestIds;
  /** Sends queued actor calls now, instead of at the end of the iteration. */
  readonly sendAsks: () => void;
}

/** Decides which of one HTTP thread's requests are served. */
export class LoadShedding {
  private allowance = ALLOWANCE_MAX;
  // The current iteration.
  private taken = 0;
  private isRejecting = false;
  private acceptsUntilMs = 0;
  private rejectingMs = 0;
  private checkedAtMs = 0;
  /** The start of this iteration's serving time, on a clock that excludes idle time. */
  private beganAtBusyMs = 0;
  private followsRejections = false;
  // The current burst or overload.
  private behindMs = 0;
  private takenWhileBehind = 0;
  private behindAt = { busyMs: 0, idleMs: Number.NEGATIVE_INFINITY };
  private unlogged = 0;
  private loggedAtMs = Number.NEGATIVE_INFINITY;

  constructor(private readonly host: LoadSheddingHost) {}

  /** Counts one more request in this iteration; false if it must be rejected. */
  take(weight: number): boolean {
    const { clock } = this.host;
    if (this.taken === 0) {
      const nowMs = clock.monotonicMs();
      this.acceptsUntilMs = nowMs + (ACCEPT_WINDOW_MS * this.allowance) / ALLOWANCE_MAX;
      if (!this.followsRejections) this.beganAtBusyMs = nowMs - this.idleMs();
      clock.afterTurn(this.endIteration);
    }
    this.taken += weight;
    this.takenWhileBehind += weight;
    if (this.isRejecting) {
      // Most of this is system time: the socket is read and written between two calls.
      const nowMs = clock.monotonicMs();
      this.rejectingMs += Math.min(nowMs - this.checkedAtMs, REJECTION_MAX_MS);
      this.checkedAtMs = nowMs;
      return false;
    }
    if (this.taken <= this.allowance || this.taken % CHECK_EVERY >= weight) return true;
    this.checkedAtMs = clock.monotonicMs();
    this.isRejecting = this.checkedAtMs > this.acceptsUntilMs && this.isSustained();
    // Actors work on the accepted requests while the rest are rejected.
    if (this.isRejecting) this.host.sendAsks();
    return !this.isRejecting;
  }

  /** Records that the thread is behind now, and returns whether this is more than a burst. */
  private isSustained(): boolean {
    const idleMs = this.idleMs();
    const busyMs = this.checkedAtMs - idleMs;
    const workedMs = Math.min(busyMs - this.behindAt.busyMs, BUSY_COUNTED_MAX_MS);
    const restedMs = idleMs - this.behindAt.idleMs;
    this.behindMs = Math.min(CALM_MS, this.behindMs + workedMs) - restedMs;
    this.behindAt = { busyMs, idleMs };
    if (this.behindMs <= 0 || restedMs > BURST_MS) {
      this.behindMs = 0;
      this.takenWhileBehind = this.taken;
      this.allowance = ALLOWANCE_MAX;
    }
    return this.behindMs > BURST_MS && this.takenWhileBehind > BURST_REQUESTS * ROUTE_WEIGHT;
  }

  private idleMs(): number {
    return this.host.clock.idleMs?.() ?? 0;
  }

  private readonly endIteration = (): void => {
    let servedMs = 0;
    if (this.isRejecting) {
      const busyMs = this.host.clock.monotonicMs() - this.idleMs();
      servedMs = busyMs - this.beganAtBusyMs - this.rejectingMs;
      // More requests are waiting, so the next iteration starts now.
      this.beganAtBusyMs = busyMs;
    }
    const shrunk = Math.floor(this.allowance * Math.max(SHRINK_MAX, SERVING_TARGET_MS / servedMs));
    this.allowance =
      servedMs > SERVING_TARGET_MS
        ? Math.max(ALLOWANCE_MIN, shrunk)
        : Math.min(ALLOWANCE_MAX, this.allowance + GROWTH);
    this.followsRejections = this.isRejecting;
    this.taken = 0;
    this.rejectingMs = 0;
    this.isRejecting = false;
  };

  countRejection(): void {
    const { clock, log } = this.host;
    this.unlogged += 1;
    const nowMs = clock.monotonicMs();
    if (nowMs - this.loggedAtMs < LOG_PERIOD_MS) return;
    log.warn({ refused: this.unlogged }, 'Overloaded: rejecting requests.');
    this.loggedAtMs = nowMs;
    this.unlogged = 0;
  }

  /** Sends a precomputed 503. */
  reject(request: HttpRequest): void {
    const id = this.host.requestIds.for(request.header('x-request-id') ?? '');
    request.send({ head: HEAD, body: BODY_BEGIN + id + BODY_END }, id);
    this.host.metrics.failed(httpProblems.overloaded.code);
    this.countRejection();
  }
}

/** A placeholder that is not a valid request ID. */
const ID = '{id}';
const DETAILS = problemDetails(httpProblems.overloaded, ID);
const [BODY_BEGIN = '', BODY_END = ''] = JSON.stringify(DETAILS).split(ID);
const HEAD = new ResponseHead(
  DETAILS.status,
  { 'content-type': PROBLEM_MEDIA_TYPE },
  problemHeaders(httpProblems.overloaded),
);
