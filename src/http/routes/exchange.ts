/**
 * One API request and its response. Copies the request before anything asynchronous happens, tracks
 * client disconnects, responds exactly once, and records metrics and the access log.
 */

import { CodedError, describe } from '#runtime/failure.js';
import { isFullDiskCondition } from '#runtime/files/disk-full.js';
import type { Log } from '#runtime/log/log.js';
import { type Clock, repeat } from '#runtime/time/clock.js';
import type { ProblemResponse } from '../callers/failed-attempts.js';
import type { HttpRequest, StreamedResponse } from '../front/http-server.js';
import type { LoadShedding } from '../front/load-shedding.js';
import type { FrontMetrics } from '../metrics/front-metrics.js';
import { type Catalog, problemFor } from '../problems/catalog.js';
import {
  HttpProblem,
  PROBLEM_MEDIA_TYPE,
  type ProblemExtras,
  problemDetails,
  problemHeaders,
} from '../problems/problem-details.js';
import { isNavigation, type PageLink, prefersPage, problemPage } from '../problems/problem-page.js';
import { httpProblems } from '../problems/problems.js';
import type { ClientAddresses } from '../request/client-address.js';
import type { RequestHeader } from '../request/header-names.js';
import type { RequestIds } from '../request/request-id.js';
import { traceIdOf } from '../request/trace-context.js';
import { ResponseHead, type ResponseHeaders } from '../response/response.js';
import type { Dialect } from './dialect.js';
import type { AnswerStream } from './route.js';

/** State shared by the requests of one HTTP thread. */
export interface ExchangeHost {
  readonly metrics: FrontMetrics;
  readonly log: Log;
  readonly clock: Clock;
  readonly requestIds: RequestIds;
  readonly addresses: ClientAddresses;
  readonly shedding: LoadShedding;
  /** Whether to log successes of frequent routes. A log line costs as much as such a request. */
  readonly logAllowed: boolean;
  readonly catalog: Catalog;
  readonly draining: boolean;
  /** While draining, unready or near the connection limit, every response closes its connection. */
  readonly closesConnections: boolean;
}

const NO_ROUTE = '(unknown)';
/** The status under which an upgrade is counted (RFC 9110 §15.2.2). */
const SWITCHING_PROTOCOLS = 101;

/**
 * The headers that must not be repeated, because a proxy might act on a different copy. Each has a
 * bit, so that `faultIn` needs no set.
 */
const SINGLE_HEADERS = new Map(
  ['authorization', 'content-type', 'host', 'idempotency-key', 'if-none-match'].map((name, at) => [
    name,
    1 << at,
  ]),
);
/** Tab is the only ASCII control character that RFC 9110 §5.5 allows in a value. */
const CONTROL = /[^\t -~\x80-\uffff]/;
const START_PAGE: PageLink = { href: '/', text: 'Go to the start page' };
const NO_HEADERS: ResponseHeaders = {};
const NO_STORE: ResponseHeaders = { 'cache-control': 'no-store' };
/** How often a streamed response checks whether the server is shutting down. */
const DRAIN_POLL_MS = 250;

/** An exchange's creator must eventually call `answer`, `stream`, `reject` or `markUpgraded`. */
export class Exchange {
  readonly method: string;
  /** The path as received, still percent-encoded, without the query. */
  readonly path: string;
  readonly query: string;
  readonly requestId: string;
  readonly headerFault: string | undefined;
  /** The announced length of the body, or 0 if the header is absent. */
  readonly contentLength: number;
  readonly isChunked: boolean;
  /** The route's template, once it is known. */
  template = NO_ROUTE;
  isFrequent = false;
  /** The route's wire format. By default, responses are JSON and errors follow RFC 9457. */
  dialect: Dialect | undefined;
  problemLink: PageLink | undefined;
  ref: string | undefined;
  private about: string | undefined;
  /** When the request's head was read, on the monotonic clock. */
  readonly startedMs: number;
  /** The peer's address is copied, because the front end loses it when the client disconnects. */
  private readonly address: ArrayBuffer;
  private ended = false;
  private settled = false;
  /** Shed requests are not logged individually, because a log line costs as much as serving one. */
  private shed = false;

  constructor(
    private readonly host: ExchangeHost,
    readonly request: HttpRequest,
  ) {
    this.startedMs = host.clock.monotonicMs();
    this.method = request.method;
    this.path = request.path();
    this.query = request.query();
    this.headerFault = faultIn(request.headers);
    this.requestId = host.requestIds.for(this.header('x-request-id') ?? '');
    this.address = request.address();
    this.contentLength = Number(this.header('content-length') ?? '');
    this.isChunked = (this.header('transfer-encoding') ?? '') !== '';
    host.metrics.inFlight += 1;
    request.onAbort(() => this.abort());
  }

  /** The client's address, taking trusted proxies into account. */
  get client(): string {
    return this.host.addresses.of(this.address, {
      forwarded: this.joinedHeader('forwarded'),
      xForwardedFor: this.joinedHeader('x-forwarded-for'),
    });
  }

  header(name: RequestHeader): string | undefined {
    return this.request.header(name);
  }

  /** The values of all headers with this name. */
  headers(name: RequestHeader): string[] {
    return this.request.headers.filter((_value, at, all) => at % 2 === 1 && all[at - 1] === name);
  }

  get hasEnded(): boolean {
    return this.ended;
  }

  get isDraining(): boolean {
    return this.host.draining;
  }

  /** Rejects with `overloaded`. The request is counted, but not logged individually. */
  rejectOverloaded(): void {
    this.shed = true;
    this.host.shedding.countRejection();
    this.reject({ problem: httpProblems.overloaded, extras: {} });
  }

  /** Ends the exchange without a response, because the connection was upgraded to WebSocket. */
  markUpgraded(): void {
    if (this.ended) return;
    this.ended = true;
    this.settle(SWITCHING_PROTOCOLS, undefined);
  }

  /**
   * Sends the response, as JSON unless `headers` has a content type. Ignored if one was already
   * sent.
   */
  answer(status: number, headers = NO_HEADERS, body: string | Buffer = ''): void {
    const needsType =
      status !== 204 && !isRedirection(status) && headers['content-type'] === undefined;
    const mediaType = this.dialect?.mediaType ?? 'application/json';
    const type = needsType ? { 'content-type': mediaType } : NO_HEADERS;
    const caching = headers['cache-control'] === undefined ? NO_STORE : NO_HEADERS;
    this.write(new ResponseHead(status, type, caching, headers), body, undefined);
  }

  /**
   * Streams the response. If the first piece fails, this rejects and nothing is written. A later
   * failure, or `host.draining`, closes the connection.
   */
  async stream(status: number, { headers, pieces }: AnswerStream): Promise<void> {
    const head = new ResponseHead(status, { ...headers, ...NO_STORE });
    if (this.method === 'HEAD') {
      this.write(head, undefined, undefined);
      return;
    }
    try {
      const first = await pieces.next();
      if (this.ended) return;
      this.ended = true;
      const sending = this.request.stream(head, this.requestId);
      if (await this.sendAll(status, sending, first, pieces)) {
        sending.end(() => this.settle(status, undefined));
      } else this.cut(status);
    } finally {
      await pieces.return(undefined);
    }
  }

  /** Sends the pieces, and returns whether all were sent. */
  private async sendAll(
    status: number,
    sending: StreamedResponse,
    first: IteratorResult<Buffer, unknown>,
    pieces: AsyncGenerator<Buffer>,
  ): Promise<boolean> {
    const { host } = this;
    // A write can be blocked for longer than a shutdown should wait.
    const timer = repeat(host.clock, DRAIN_POLL_MS, () => {
      if (host.draining) this.cut(status);
    });
    try {
      for (let piece = first; piece.done !== true; piece = await pieces.next()) {
        if (host.draining || !(await sending.write(piece.value))) return false;
      }
      return true;
    } catch (error) {
      const fields = { requestId: this.requestId, route: this.template, error: describe(error) };
      host.log.error(fields, 'A streamed response was cut off.');
      return false;
    } finally {
      timer.cancel();
    }
  }

  /** Responds with a problem. `error` is its cause, for the log. */
  reject({ problem, extras, about }: ProblemResponse, error?: unknown): void {
    this.about = about;
    const { code } = problem;
    if (problem === httpProblems.internal_error) {
      this.host.log.error(
        { requestId: this.requestId, route: this.template, error: describe(error) },
        'Unexpected error in a request.',
      );
    }
    if (this.ended) return;
    this.host.metrics.failed(code);
    const details = problemDetails(problem, this.requestId, extras);
    const headers = problemHeaders(problem, extras);
    const wantsPage = this.problemLink === undefined ? isNavigation : prefersPage;
    if (this.dialect === undefined && wantsPage(this.header('accept') ?? '')) {
      const page = problemPage(details, this.problemLink ?? START_PAGE);
      const head = new ResponseHead(details.status, { ...headers, ...page.headers });
      this.write(head, page.text, code);
      return;
    }
    const { dialect } = this;
    const { status, body } = dialect?.problem(details) ?? { status: details.status, body: details };
    const typed = { 'content-type': dialect?.mediaType ?? PROBLEM_MEDIA_TYPE, ...headers };
    this.write(new ResponseHead(status, typed), JSON.stringify(body), code);
  }

  private write(
    head: ResponseHead,
    body: string | Buffer | undefined,
    code: string | undefined,
  ): void {
    if (this.ended) return;
    this.ended = true;
    this.request.send({ head, body }, this.requestId, () => this.settle(head.status, code));
  }

  private cut(status: number): void {
    this.settle(status, 'aborted');
    this.request.cut();
  }

  private abort(): void {
    if (this.settled) return;
    this.ended = true;
    this.host.metrics.aborted += 1;
    this.settle(0, 'aborted');
  }

  private settle(status: number, code: string | undefined): void {
    if (this.settled) return;
    this.settled = true;
    const { metrics, log, clock } = this.host;
    metrics.inFlight -= 1;
    const durationMs = clock.monotonicMs() - this.startedMs;
    metrics.counter(this.template, this.method, status).count += 1;
    metrics.duration(this.template).observe(durationMs);
    const isRoutine = this.isFrequent && code === undefined && !this.host.logAllowed;
    if (this.shed || isRoutine) return;
    // The fields are assigned one by one, because conditional spreads cost more than the line.
    const fields: Record<string, unknown> = { route: this.template, method: this.method, status };
    if (code !== undefined) fields['code'] = code;
    if (this.about !== undefined) fields['about'] = this.about;
    fields['durationMs'] = Math.round(durationMs * 1000) / 1000;
    fields['requestId'] = this.requestId;
    if (this.ref !== undefined) fields['ref'] = this.ref;
    const traceId = traceIdOf(this.header('traceparent') ?? '');
    if (traceId !== undefined) fields['traceId'] = traceId;
    fields['client'] = this.client;
    log.info(fields, 'Request completed.');
  }

  private joinedHeader(name: RequestHeader): string {
    return this.host.addresses.trustsHeaders ? this.headers(name).join(', ') : '';
  }
}

/** The first reason to reject these headers. */
function faultIn(headers: readonly string[]): string | undefined {
  let seen = 0;
  for (let at = 0; at < headers.length; at += 2) {
    const name = headers[at] as string;
    if (CONTROL.test(headers[at + 1] as string)) return 'A header contains control characters.';
    const bit = SINGLE_HEADERS.get(name) ?? 0;
    if ((seen & bit) !== 0) return `${name} must not be repeated.`;
    seen |= bit;
  }
  return undefined;
}

/** Whether a status redirects. 304 does not. */
function isRedirection(status: number): boolean {
  return status >= 300 && status < 400 && status !== 304;
}

/**
 * Maps an error to a problem. The message of a runtime or storage error never reaches the client,
 * because it may name hosts and files. A full disk has a fixed text, since no retry helps.
 */
export function problemOf(error: unknown, catalog: Catalog): ProblemResponse {
  if (error instanceof HttpProblem) return { problem: error.problem, extras: error.extras };
  if (!(error instanceof CodedError)) return { problem: httpProblems.internal_error, extras: {} };
  const problem = problemFor(error.code, catalog);
  const isDomainError = !Object.hasOwn(httpProblems, problem.code);
  // These describe the request without quoting it. The messages of server errors are internal.
  const isRequestError = problem.status < 500;
  const detailed = (isDomainError || isRequestError) && error.message !== error.code;
  return {
    problem,
    ...(error.about === undefined ? {} : { about: error.about }),
    extras: {
      ...(detailed ? { detail: error.message } : {}),
      ...(isRequestError && error.condition !== undefined && { condition: error.condition }),
      ...(isFullDiskCondition(error.condition) && fullDiskExtras(error.condition)),
      ...(error.retryAfterSeconds === undefined
        ? {}
        : { retryAfterSeconds: error.retryAfterSeconds }),
    },
  };
}

function fullDiskExtras(condition: CodedError['condition']): ProblemExtras {
  const owner = condition === 'disk_full' ? 'server' : 'database';
  return {
    condition,
    detail: `The ${owner}’s disk is full. An operator must free up or add space.`,
  };
}
