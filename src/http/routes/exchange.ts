/**
 * One API request and its response. Copies the request before anything asynchronous happens, tracks
 * client disconnects, responds exactly once, and records metrics and the access log.
 */

import { CodedError, describe } from '../../runtime/failure.js';
import type { Log } from '../../runtime/log/log.js';
import type { Clock } from '../../runtime/time/clock.js';
import type { ProblemResponse } from '../callers/failed-attempts.js';
import type { HttpRequest, HttpResponse } from '../front/front-library.js';
import type { LoadShedding } from '../front/load-shedding.js';
import type { FrontMetrics } from '../metrics/front-metrics.js';
import { type Catalog, problemFor } from '../problems/catalog.js';
import {
  HttpProblem,
  PROBLEM_MEDIA_TYPE,
  problemDetails,
  problemHeaders,
} from '../problems/problem-details.js';
import { isNavigation, type PageLink, prefersPage, problemPage } from '../problems/problem-page.js';
import { httpProblems } from '../problems/problems.js';
import type { ClientAddresses } from '../request/client-address.js';
import { announcesBody, IncomingBody, writeAnswer } from '../request/incoming-body.js';
import type { RequestIds } from '../request/request-id.js';
import { traceIdOf } from '../request/trace-context.js';
import { headerText, type ResponseHeaders, writeHead } from '../response/response.js';
import { ResponseStream } from '../response/response-stream.js';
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
  /** True while draining or near the connection limit: every response closes its connection. */
  readonly closesConnections: boolean;
}

const NO_ROUTE = '(unknown)';
/** The status under which an upgrade is counted (RFC 9110 §15.2.2). */
const SWITCHING_PROTOCOLS = 101;

/** These must not be repeated, because a proxy might act on a different copy. */
const SINGLE_HEADERS = new Map(
  [
    'authorization',
    'content-type',
    'content-length',
    'host',
    'idempotency-key',
    'if-none-match',
  ].map((name, at) => [name, 1 << at]),
);
/** Tab is the only control character that RFC 9110 §5.5 allows in a value. */
const CONTROL = /[^\t -~\xa0-\uffff]/;
const START_PAGE: PageLink = { href: '/', text: 'Go to the start page' };
const NO_HEADERS: ResponseHeaders = {};

/** The creator must eventually call `answer`, `stream`, `reject` or `markUpgraded`. */
export class Exchange {
  readonly method: string;
  /** As received, still percent-encoded, without the query. */
  readonly path: string;
  readonly query: string;
  /** In order; names in lower case. */
  readonly headers: readonly (readonly [string, string])[];
  readonly requestId: string;
  /**
   * With two `content-length` headers, a proxy may disagree about where the next request starts
   * (RFC 9112 §6.3), which allows request smuggling. Reject in a later event-loop iteration:
   * pipelined data then closes the connection, whereas an immediate response would let it be
   * served.
   */
  hasTwoLengths = false;
  headerFault: string | undefined;
  /** 0 if the header is absent. */
  readonly contentLength: number;
  readonly isChunked: boolean;
  /** Undefined if the request has no body. */
  readonly incoming: IncomingBody | undefined;
  /** The route's template, once it is known. */
  template = NO_ROUTE;
  isFrequent = false;
  /** If undefined, responses are JSON and errors follow RFC 9457. */
  dialect: Dialect | undefined;
  problemLink: PageLink | undefined;
  ref: string | undefined;
  private about: string | undefined;
  private readonly startedMs: number;
  /** Copied early: the library cannot report it once the client has disconnected. */
  private readonly address: ArrayBuffer;
  private ended = false;
  private settled = false;
  /** Shed requests are not logged individually, because a log line costs as much as serving one. */
  private shed = false;
  private sending: ResponseStream | undefined;

  constructor(
    private readonly host: ExchangeHost,
    private readonly res: HttpResponse,
    req: HttpRequest,
  ) {
    host.metrics.inFlight += 1;
    this.startedMs = host.clock.monotonicMs();
    const method = req.getMethod();
    this.method = method === 'post' ? 'POST' : method === 'get' ? 'GET' : method.toUpperCase();
    this.path = req.getUrl();
    this.query = req.getQuery() ?? '';
    const headers: [string, string][] = [];
    let seen = 0;
    req.forEach((name, value) => {
      headers.push([name, value]);
      if (CONTROL.test(value)) this.headerFault ??= 'A header contains control characters.';
      const bit = SINGLE_HEADERS.get(name) ?? 0;
      if ((seen & bit) !== 0) {
        this.headerFault ??= `${name} must not be repeated.`;
        this.hasTwoLengths ||= name === 'content-length';
      }
      seen |= bit;
    });
    this.headers = headers;
    this.requestId = host.requestIds.for(this.header('x-request-id') ?? '');
    this.address = res.getRemoteAddress();
    const length = this.header('content-length') ?? '';
    const encoding = this.header('transfer-encoding') ?? '';
    this.contentLength = Number(length);
    this.isChunked = encoding !== '';
    if (announcesBody(length, encoding)) {
      this.incoming = new IncomingBody(res, host, this.header('expect') ?? '');
    }
  }

  /** The client's address, taking trusted proxies into account. */
  get client(): string {
    return this.host.addresses.of(this.address, {
      forwarded: this.joinedHeader('forwarded'),
      xForwardedFor: this.joinedHeader('x-forwarded-for'),
    });
  }

  header(name: string): string | undefined {
    for (const header of this.headers) if (header[0] === name) return header[1];
    return undefined;
  }

  /** The comma-separated values of all headers with this name, in lowercase. */
  headerTokens(name: string): string[] {
    return this.headers
      .filter(([candidate]) => candidate === name)
      .flatMap(([, value]) => value.toLowerCase().split(','))
      .map((word) => word.trim())
      .filter((word) => word !== '');
  }

  /** Call this when the client disconnects. */
  abort(): void {
    this.incoming?.abort();
    if (this.settled) return;
    this.ended = true;
    this.sending?.abort();
    this.host.metrics.aborted += 1;
    this.settle(0, 'aborted');
  }

  get hasEnded(): boolean {
    return this.ended;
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
    // The native library does not report the close of an upgraded connection.
    this.host.metrics.connectionsChanged(-1);
    this.settle(SWITCHING_PROTOCOLS, undefined);
  }

  /**
   * Sends the response, as JSON unless `headers` has a content type. Ignored if one was already
   * sent.
   */
  answer(status: number, headers = NO_HEADERS, body: string | Buffer = ''): void {
    let text = '';
    if (status !== 204 && !isRedirection(status) && headers['content-type'] === undefined) {
      text = `\r\ncontent-type: ${this.dialect?.mediaType ?? 'application/json'}`;
    }
    if (headers['cache-control'] === undefined) text += '\r\ncache-control: no-store';
    this.write(status, text + headerText(headers), body, undefined);
  }

  /**
   * Streams the response. If the first piece fails, this rejects and nothing is written. A later
   * failure, or `host.draining`, closes the connection.
   */
  async stream(status: number, { headers, pieces }: AnswerStream): Promise<void> {
    const text = headerText({ ...headers, 'cache-control': 'no-store' });
    if (this.method === 'HEAD') {
      this.write(status, text, undefined, undefined);
      return;
    }
    try {
      const first = await pieces.next();
      if (this.ended) return;
      const sending = new ResponseStream(this.res, this.host.clock, () => this.host.draining);
      this.sending = sending;
      this.ended = true;
      const named = `${text}\r\nx-request-id: ${this.requestId}`;
      this.res.cork(() => writeHead(this.res, { status, headers: named }));
      const isComplete = await this.sendAll(sending, first, pieces);
      this.settle(status, isComplete ? undefined : 'aborted');
      if (isComplete) sending.end();
      else sending.cut();
    } finally {
      await pieces.return(undefined);
    }
  }

  /** Whether everything was sent. */
  private async sendAll(
    sending: ResponseStream,
    first: IteratorResult<Buffer, unknown>,
    pieces: AsyncGenerator<Buffer>,
  ): Promise<boolean> {
    try {
      for (let piece = first; piece.done !== true; piece = await pieces.next()) {
        if (!(await sending.write(piece.value))) return false;
      }
      return true;
    } catch (error) {
      const fields = { requestId: this.requestId, route: this.template, error: describe(error) };
      this.host.log.error(fields, 'A streamed response was cut off.');
      return false;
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
      this.write(details.status, headerText({ ...headers, ...page.headers }), page.text, code);
      return;
    }
    const { dialect } = this;
    const { status, body } = dialect?.problem(details) ?? { status: details.status, body: details };
    const typed = { 'content-type': dialect?.mediaType ?? PROBLEM_MEDIA_TYPE, ...headers };
    this.write(status, headerText(typed), JSON.stringify(body), code);
  }

  private write(
    status: number,
    headers: string,
    body: string | Buffer | undefined,
    code: string | undefined,
  ): void {
    if (this.ended) return;
    const response = {
      status,
      headers: `${headers}\r\nx-request-id: ${this.requestId}`,
      body,
      head: this.method === 'HEAD',
      close: this.hasTwoLengths || this.host.closesConnections,
    };
    writeAnswer(this.res, this.incoming, response, () => this.settle(status, code));
    this.ended = true;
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
    // Assigned one by one: conditional spreads cost more than writing the line.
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

  private joinedHeader(name: string): string {
    if (!this.host.addresses.trustsHeaders) return '';
    return this.headers
      .filter(([candidate]) => candidate === name)
      .map(([, value]) => value)
      .join(', ');
  }
}

/** Excludes 304, which does not redirect. */
function isRedirection(status: number): boolean {
  return status >= 300 && status < 400 && status !== 304;
}

/**
 * Maps an error to a problem. The message of a runtime or storage error never reaches the client,
 * because it may name hosts and files.
 */
export function problemOf(error: unknown, catalog: Catalog): ProblemResponse {
  if (error instanceof HttpProblem) return { problem: error.problem, extras: error.extras };
  if (!(error instanceof CodedError)) return { problem: httpProblems.internal_error, extras: {} };
  const problem = problemFor(error.code, catalog);
  const isDomainError = !Object.hasOwn(httpProblems, problem.code);
  // These describe the request without quoting it. Other lower-layer messages are internal.
  const isRequestError = ['evidence_too_large', 'evidence_invalid'].includes(error.code);
  const detailed = (isDomainError || isRequestError) && error.message !== error.code;
  return {
    problem,
    ...(error.about === undefined ? {} : { about: error.about }),
    extras: {
      ...(detailed ? { detail: error.message } : {}),
      ...(error.retryAfterSeconds === undefined
        ? {}
        : { retryAfterSeconds: error.retryAfterSeconds }),
    },
  };
}
