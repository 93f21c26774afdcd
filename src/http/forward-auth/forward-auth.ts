/**
 * Forward authentication, the hot path: proxies and gateways call it for every request that they
 * pass on. It minimizes CPU time: one pass over the headers, one digest, one header write. Cached
 * credentials share at most one actor call per event-loop iteration (`credential-cache.ts`); every
 * other credential costs one. A successful request without a body creates no promise, and no
 * closure but the abort handler. Except to check a read lease, the clock is read once per iteration
 * and once per successful actor response.
 */

import type { ForgetCredentials } from '#identity/auth-cache.js';
import { describe, type Failure, isFailure } from '#runtime/failure.js';
import type { Histogram } from '#runtime/histogram.js';
import { isStale } from '#runtime/streams/freshness.js';
import { repeat, type Timer } from '#runtime/time/clock.js';
import {
  countFailure,
  type FailureCounter,
  failureClassOf,
  type ProblemResponse,
} from '../callers/failed-attempts.js';
import type { CachedClock } from '../front/cached-clock.js';
import type { HttpRequest, HttpServer } from '../front/http-server.js';
import { METHODS, OTHER_METHOD, type RequestCounter } from '../metrics/front-metrics.js';
import { problemFor } from '../problems/catalog.js';
import { httpProblems } from '../problems/problems.js';
import { traceIdOf } from '../request/trace-context.js';
import type { ExchangeHost } from '../routes/exchange.js';
import {
  type AuthenticatingActor,
  CACHED_MAX_MS,
  CredentialCache,
  type PendingAuthentication,
} from './credential-cache.js';
import type { Credentials } from './credentials.js';
import { errorResponse, redirection } from './rejection.js';
import { currentHeaders, readHeaders } from './request.js';
import type { Allowed } from './response.js';

/** Data shared by all requests with the same path and method. */
interface Endpoint {
  readonly template: string;
  readonly method: string;
  readonly allowed: RequestCounter;
  readonly shed: RequestCounter;
  readonly durationMs: Histogram;
}

/** A request that waits for the actor. It is its own response sink, which saves a closure. */
class Pending<Answer extends Allowed, RequestData> implements PendingAuthentication {
  /** The response was sent or the client disconnected, so nothing more may be written. */
  isDone = false;
  isCached = false;
  readonly accept = currentHeaders.accept;

  constructor(
    private readonly forwardAuth: ForwardAuth<Answer, RequestData>,
    readonly endpoint: Endpoint,
    readonly http: HttpRequest,
    readonly startedMs: number,
    readonly request: RequestData,
    public digest: string,
    readonly requestId: string,
    readonly traceparent: string,
    readonly forwarded: string,
    readonly xForwardedFor: string,
  ) {}

  answered(answer: unknown, freshSinceMs: number): void {
    this.forwardAuth.answer(this, answer, freshSinceMs);
  }
}

/** State shared by the forward-auth routes of one HTTP thread. */
export interface ForwardAuthHost {
  readonly exchanges: ExchangeHost;
  readonly failures: FailureCounter;
  readonly clock: CachedClock;
}

/** Serves one kind of credential. Its only state is the cache and the requests in flight. */
export class ForwardAuth<Answer extends Allowed, RequestData> {
  private readonly cache: CredentialCache<Answer>;
  private readonly host: ExchangeHost;
  private readonly failures: FailureCounter;
  private readonly clock: CachedClock;
  private agingTimer: Timer | undefined;

  constructor(
    actor: AuthenticatingActor,
    private readonly credentials: Credentials<Answer, RequestData>,
    { exchanges, failures, clock }: ForwardAuthHost,
  ) {
    this.host = exchanges;
    this.failures = failures;
    this.clock = clock;
    const build = (packed: string): Answer => credentials.allowed(packed);
    this.cache = new CredentialCache(actor, build, exchanges.clock);
  }

  start(): void {
    const { clock } = this.host;
    this.agingTimer = repeat(clock, CACHED_MAX_MS / 2, () => this.cache.rotate());
  }

  /** Stops the cache's timer. It is safe to repeat, and before `start`. */
  stop(): void {
    this.agingTimer?.cancel();
  }

  /** Handles the actor's broadcast, which arrives in order with its responses. */
  onBroadcast(broadcast: ForgetCredentials): void {
    this.cache.evict(broadcast);
  }

  register(server: HttpServer): void {
    for (const path of this.credentials.paths) {
      const endpoints = new Map([...METHODS].map((one) => [one, this.endpoint(path, one)]));
      const other = this.endpoint(path, OTHER_METHOD);
      server.route(path, (http) => this.handleRequest(endpoints.get(http.method) ?? other, http));
    }
  }

  private endpoint(template: string, method: string): Endpoint {
    const { metrics } = this.host;
    return {
      template,
      method,
      allowed: metrics.counter(template, method, 200),
      shed: metrics.counter(template, method, 503),
      durationMs: metrics.duration(template),
    };
  }

  private handleRequest(endpoint: Endpoint, http: HttpRequest): void {
    const { credentials, cache } = this;
    readHeaders(http);
    const digest = credentials.digest(http, cache);
    const known = this.mayRespondNow(http) ? cache.now(digest) : undefined;
    if (known !== undefined && credentials.authorize?.(known) === undefined) {
      http.send(known, this.host.requestIds.for(currentHeaders.requestId));
      endpoint.allowed.count += 1;
      endpoint.durationMs.observe(0);
    } else this.authenticate(endpoint, http, digest, known);
  }

  private authenticate(
    endpoint: Endpoint,
    http: HttpRequest,
    digest: string,
    known: Answer | undefined,
  ): void {
    const { credentials, cache, host } = this;
    const isCached = cache.has(digest);
    // Requests with a body are too rare to need the fast rejection path.
    if (!isCached && !host.shedding.take(1) && http.method !== 'HEAD' && !http.hasBody) {
      endpoint.shed.count += 1;
      host.shedding.reject(http);
      return;
    }
    const pending = new Pending(
      this,
      endpoint,
      http,
      this.clock.nowMs(),
      credentials.capture(http),
      digest,
      currentHeaders.requestId,
      currentHeaders.traceparent,
      currentHeaders.forwarded,
      currentHeaders.xForwardedFor,
    );
    http.onAbort(() => this.abort(pending));
    host.metrics.inFlight += 1;
    if (known !== undefined) {
      this.allow(pending, known);
    } else if (digest === '') {
      this.deny(pending, credentials.missingCredentialError());
    } else {
      pending.isCached = isCached;
      cache.ask(pending);
    }
  }

  answer(pending: Pending<Answer, RequestData>, answer: unknown, freshSinceMs: number): void {
    if (pending.isDone) return;
    try {
      if (isFailure(answer) || (!pending.isCached && typeof answer !== 'string')) {
        this.onActorDenial(pending, isFailure(answer) ? answer : { failure: 'internal_error' });
        return;
      }
      const nowMs = this.clock.preciselyMs();
      const allowed = this.cache.allowedBy(pending, answer, freshSinceMs, nowMs);
      if (allowed === 'stale') this.deny(pending, STALE);
      else if (allowed !== undefined) this.allow(pending, allowed);
    } catch (error) {
      this.fault(pending.http, error);
    }
  }

  private onActorDenial(pending: Pending<Answer, RequestData>, failure: Failure): void {
    const { retryAfterSeconds, about } = failure;
    const next = this.credentials.afterDenial(pending.request, {
      problem: problemFor(failure.failure, this.host.catalog),
      ...(about === undefined ? {} : { about }),
      extras: retryAfterSeconds === undefined ? {} : { retryAfterSeconds },
    });
    if (typeof next !== 'string') {
      this.deny(pending, next);
    } else if (isStale(pending.startedMs, this.clock.nowMs())) {
      // It is too late to try another credential.
      this.deny(pending, STALE);
    } else {
      pending.digest = next;
      pending.isCached = this.cache.has(next);
      this.cache.ask(pending);
    }
  }

  private mayRespondNow({ hasBody }: HttpRequest): boolean {
    return !hasBody && !this.host.logAllowed && !this.host.closesConnections;
  }

  private allow(pending: Pending<Answer, RequestData>, allowed: Answer): void {
    const objection = this.credentials.authorize?.(allowed, pending.request);
    if (objection !== undefined) {
      this.deny(pending, objection);
      return;
    }
    const { endpoint, http } = pending;
    const requestId = this.host.requestIds.for(pending.requestId);
    // The client address is unavailable once the response is written.
    const fields = this.host.logAllowed ? this.logFields(pending, 200, requestId) : undefined;
    this.settle(pending);
    http.send(allowed, requestId);
    endpoint.allowed.count += 1;
    endpoint.durationMs.observe(this.clock.nowMs() - pending.startedMs);
    if (fields !== undefined) this.host.log.debug(fields, 'Request authenticated.');
  }

  private deny(pending: Pending<Answer, RequestData>, denial: ProblemResponse): void {
    const failureClass = failureClassOf(denial.problem);
    if (failureClass === undefined) {
      this.writeDenial(pending, denial);
      return;
    }
    countFailure(this.failures, failureClass, this.clientOf(pending), denial, (counted) => {
      if (pending.isDone) return;
      try {
        this.writeDenial(pending, counted);
      } catch (error) {
        this.fault(pending.http, error);
      }
    });
  }

  private writeDenial(pending: Pending<Answer, RequestData>, denial: ProblemResponse): void {
    const { code } = denial.problem;
    const { endpoint, http, request } = pending;
    const requestId = this.host.requestIds.for(pending.requestId);
    const location = this.credentials.redirectUrl?.(request, denial.problem);
    const response =
      location === undefined
        ? errorResponse(denial, requestId, pending.accept)
        : redirection(location);
    const { status } = response.head;
    const fields = { ...this.logFields(pending, status, requestId), code, ...aboutOf(denial) };
    this.settle(pending);
    http.send(response, requestId);
    const { metrics, log } = this.host;
    metrics.failed(code);
    metrics.counter(endpoint.template, endpoint.method, status).count += 1;
    endpoint.durationMs.observe(this.clock.nowMs() - pending.startedMs);
    log.info(fields, 'Request completed.');
  }

  private abort(pending: Pending<Answer, RequestData>): void {
    if (pending.isDone) return;
    this.settle(pending);
    this.host.metrics.aborted += 1;
  }

  private settle(pending: Pending<Answer, RequestData>): void {
    pending.isDone = true;
    this.host.metrics.inFlight -= 1;
  }

  /** Logs a bug and closes the connection, because the state of the response is unknown. */
  private fault(http: HttpRequest, error: unknown): void {
    this.host.log.error({ error: describe(error) }, 'Unexpected error in forward authentication.');
    this.host.metrics.failed(httpProblems.internal_error.code);
    http.cut();
  }

  private logFields(
    pending: Pending<Answer, RequestData>,
    status: number,
    requestId: string,
  ): Record<string, unknown> {
    const { endpoint } = pending;
    const traceId = traceIdOf(pending.traceparent);
    const durationMs = this.clock.nowMs() - pending.startedMs;
    return {
      route: endpoint.template,
      method: endpoint.method,
      status,
      durationMs: Math.round(durationMs * 1000) / 1000,
      requestId,
      ...(traceId === undefined ? {} : { traceId }),
      client: this.clientOf(pending),
    };
  }

  /** Returns the client's address. The front end no longer has it after the response. */
  private clientOf({ http, forwarded, xForwardedFor }: Pending<Answer, RequestData>): string {
    return this.host.addresses.of(http.address(), { forwarded, xForwardedFor });
  }
}

const STALE: ProblemResponse = { problem: httpProblems.stale, extras: {} };

function aboutOf({ about }: ProblemResponse): { readonly about?: string } {
  return about === undefined ? {} : { about };
}
