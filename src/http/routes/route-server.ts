/**
 * The request pipeline of every API route: route, authenticate, validate, shed load, read the body,
 * call the handler, respond. Only forward authentication and WebSocket upgrades bypass it.
 */

import type { ActorRef } from '#runtime/actors/ask.js';
import { describe } from '#runtime/failure.js';
import type { Problem } from '#runtime/problem.js';
import { isStale } from '#runtime/streams/freshness.js';
import { type ReadAhead, readAhead } from '#runtime/streams/read-ahead.js';
import {
  type Authenticated,
  type Authentication,
  authenticateBearer,
  type BearerAuthenticators,
  verifyBearer,
} from '../callers/authenticators.js';
import { acceptsSessions, type BearerKind, needsCredential } from '../callers/caller-kinds.js';
import {
  countFailure,
  type FailureCounter,
  failureClassOf,
  type ProblemResponse,
  TokenUnknown,
} from '../callers/failed-attempts.js';
import type { UserCallers } from '../callers/user-callers.js';
import type { HttpRequest } from '../front/http-server.js';
import { NEVER_SHED_BYTES_MAX, ROUTE_WEIGHT } from '../front/load-shedding.js';
import type { StallWatch } from '../front/stall-watch.js';
import type { RequestCounter } from '../metrics/front-metrics.js';
import { HttpProblem } from '../problems/problem-details.js';
import { httpProblems } from '../problems/problems.js';
import { askWithRefs, reportsAuditRef } from './audit-ref.js';
import { mayGrant } from './call-problems.js';
import type { Dialect } from './dialect.js';
import { Exchange, type ExchangeHost, problemOf } from './exchange.js';
import { askInTime } from './late-writes.js';
import {
  type Answer,
  BODY_BYTES_MAX,
  type LateAnswer,
  type Route,
  type RouteContext,
} from './route.js';
import { RouteCall } from './route-call.js';
import { Router } from './router.js';

export interface RouteServerOptions {
  readonly routes: readonly Route[];
  readonly host: ExchangeHost;
  readonly context: RouteContext;
  /**
   * Resolves actors for `Route.readsAhead`. It is absent if a catch-up read takes no round trip.
   */
  readonly refOf?: ((actor: string) => ActorRef) | undefined;
  readonly hmacKey: Buffer;
  readonly bearers: BearerAuthenticators;
  /**
   * Authenticates session cookies. A program that has no sessions omits it, and ignores cookies.
   */
  readonly sessions?: UserCallers;
  readonly failures: FailureCounter;
  /** A program without routes that give access omits it. */
  readonly stalls?: StallWatch;
  /**
   * Returns the error of a route that cannot be served yet. It is checked after the pipeline has
   * authenticated the caller, so that a killed or revoked one sees no outage.
   */
  readonly gate?: (route: Route) => Problem | undefined;
}

/** The route label of requests that were shed before routing. */
const SHED = '(refused unread)';
const NO_BODY = Buffer.alloc(0);

/** A request whose head has passed every check. */
interface AcceptedCall {
  readonly call: RouteCall;
  /** The bearer token's caller or lookup, unless the route is public or a session is used. */
  readonly bearer: Authentication | undefined;
  /** The digest of the session secret, which is not verified yet. */
  readonly session: string | undefined;
}

/** Runs the pipeline for one HTTP thread. */
export class RouteServer {
  private readonly router: Router;
  private readonly shed: RequestCounter;
  private readonly prefixed: readonly Dialect[];

  constructor(private readonly options: RouteServerOptions) {
    this.router = new Router(options.routes);
    this.shed = options.host.metrics.counter(SHED, 'GET', 503);
    const dialects = options.routes.flatMap(({ dialect }) => (dialect?.pathPrefix ? dialect : []));
    this.prefixed = [...new Set(dialects)];
  }

  serve(request: HttpRequest): void {
    this.start(request, undefined);
  }

  /**
   * Handles a request under `/api/`. Unlike kills and revocations, reads are not exempt from load
   * shedding, so a GET without a body is shed before parsing, which is much cheaper.
   */
  serveApi(request: HttpRequest): void {
    const { shedding } = this.options.host;
    const isTaken = request.method === 'GET' ? shedding.take(ROUTE_WEIGHT) : undefined;
    if (isTaken !== false || request.hasBody) {
      this.start(request, isTaken);
      return;
    }
    this.shed.count += 1;
    shedding.reject(request);
  }

  /**
   * Starts a request's way through the pipeline. `isTaken` is the load shedding decision, if it has
   * already been made.
   */
  private start(request: HttpRequest, isTaken: boolean | undefined): void {
    const { host } = this.options;
    const exchange = new Exchange(host, request);
    let accepted: AcceptedCall | undefined;
    try {
      accepted = this.accept(exchange);
      const hasCapacity =
        isBoundedByMailbox(accepted) || (isTaken ?? host.shedding.take(ROUTE_WEIGHT));
      if (hasCapacity || mayEndOverload(accepted)) this.receive(accepted);
      else exchange.rejectOverloaded();
    } catch (error) {
      // An invalid request uses up the iteration's capacity like any other.
      if (accepted === undefined && isTaken === undefined) host.shedding.take(ROUTE_WEIGHT);
      this.reject(exchange, error);
    }
  }

  private accept(exchange: Exchange): AcceptedCall {
    const { bearers, sessions, hmacKey } = this.options;
    const dialect = this.prefixed.find(({ pathPrefix = '' }) =>
      exchange.path.startsWith(pathPrefix),
    );
    exchange.dialect = dialect;
    const path = dialect?.pathOf?.(exchange.path) ?? exchange.path;
    const matched = this.router.match(exchange.method, path);
    if (matched === undefined) throw new HttpProblem(httpProblems.route_unknown);
    const { route, template } = matched;
    exchange.template = template.text;
    exchange.dialect = route === undefined ? template.dialect : route.dialect;
    if (route === undefined) {
      throw new HttpProblem(httpProblems.method_not_allowed, { allow: template.allow });
    }
    exchange.isFrequent = route.isFrequent === true;
    exchange.problemLink = route.problemLink;
    if (exchange.headerFault !== undefined) throw headersInvalid(exchange.headerFault);
    // A cookie counts only when there is no `Authorization` header.
    const authorization = exchange.header('authorization') ?? '';
    const mayUseCookie = authorization === '' && acceptsSessions(route.callers);
    const session = mayUseCookie ? sessions?.sessionDigest(exchange, route) : undefined;
    const needsBearer = session === undefined && needsCredential(route.callers);
    const bearer = needsBearer ? authenticateBearer(bearers, authorization, route) : undefined;
    return { call: new RouteCall(exchange, route, matched, hmacKey), bearer, session };
  }

  private receive(accepted: AcceptedCall): void {
    const { exchange, route } = accepted.call;
    if (route.body === undefined) {
      void this.handle(accepted, NO_BODY);
      return;
    }
    const { bytesMax = BODY_BYTES_MAX } = route.body;
    if (exchange.contentLength > bytesMax) throw bodyTooLarge(bytesMax);
    exchange.request.readBody({
      bytesMax,
      verifyCaller: () => this.verifyCaller(accepted),
      dropped: () => exchange.rejectOverloaded(),
      done: (bytes) => {
        if (bytes === undefined) this.reject(exchange, bodyTooLarge(bytesMax));
        else void this.handle(accepted, bytes);
      },
    });
  }

  /**
   * Verifies the caller of a large body before the rest is collected, and rejects the request if
   * that fails. `handle` still authenticates, because access can end during an upload.
   */
  private async verifyCaller({ call, session }: AcceptedCall): Promise<boolean> {
    const { exchange, route } = call;
    const { bearers, sessions } = this.options;
    try {
      if (session !== undefined && sessions !== undefined) {
        await sessions.of(session, route, call.isBackground);
      } else await verifyBearer(bearers, exchange.header('authorization') ?? '', route);
      return true;
    } catch (error) {
      this.reject(exchange, error);
      return false;
    }
  }

  /**
   * Authenticates the caller, runs the handler and responds. `bytes` are valid only until the first
   * `await`. Never rejects.
   */
  private async handle(accepted: AcceptedCall, bytes: Buffer): Promise<void> {
    const { call, bearer, session } = accepted;
    const { exchange, route } = call;
    const { host, bearers, sessions, stalls, gate } = this.options;
    try {
      const { precondition } = route;
      const detail = precondition?.faultOf(exchange.header(precondition.header));
      if (precondition !== undefined && detail !== undefined) {
        if (!(await this.verifyCaller(accepted))) return;
        throw new HttpProblem(precondition.problem, { detail });
      }
      const hasSession = session !== undefined && sessions !== undefined;
      // A few compressed bytes can cost megabytes of work, which an unknown caller must not cause.
      const deferred = hasSession || route.body?.acceptsGzip ? Buffer.from(bytes) : undefined;
      if (deferred === undefined) call.readBody(bytes);
      const ahead = this.readAhead(call);
      let freshSinceMs = 0;
      if (hasSession) call.caller = await sessions.of(session, route, call.isBackground);
      if (typeof bearer === 'function') ({ caller: call.caller, freshSinceMs } = await bearer());
      else if (bearer !== undefined) call.caller = bearer;
      if (deferred !== undefined) call.readBody(deferred);
      const confirming = bearers.admin?.confirm?.(call.caller, route);
      if (confirming !== undefined) await confirming;
      freshSinceMs = Math.min(freshSinceMs, ahead?.sinceMs ?? freshSinceMs);
      const unavailable = gate?.(route);
      if (unavailable !== undefined) throw new HttpProblem(unavailable);
      let context = this.contextOf(call, ahead);
      if (mayGrant(route)) context = { ...context, ask: await askInTime(call, context, stalls) };
      let answer = await route.handle(call as unknown as Parameters<Route['handle']>[0], context);
      if (exchange.hasEnded) return;
      if (
        answer.whenLate !== undefined &&
        typeof bearer === 'function' &&
        this.isLate(freshSinceMs)
      ) {
        freshSinceMs = host.clock.monotonicMs();
        answer = await recheck(answer.whenLate, bearer);
        if (exchange.hasEnded) return;
      }
      if (!route.isReceipt && this.isLate(freshSinceMs)) throw new HttpProblem(httpProblems.stale);
      if (answer.stream === undefined) call.respond(answer);
      else await exchange.stream(answer.status, answer.stream);
    } catch (error) {
      const authenticator = bearers[call.caller.kind as BearerKind];
      this.reject(exchange, authenticator?.handlerFailed?.(call.caller, error) ?? error);
    }
  }

  private isLate(freshSinceMs: number): boolean {
    return isStale(freshSinceMs, this.options.host.clock.monotonicMs());
  }

  private readAhead({ route, body }: RouteCall): ReadAhead | undefined {
    const { context, refOf, host } = this.options;
    if (refOf === undefined || route.readsAhead === undefined) return undefined;
    const access = { ask: context.ask, refOf, clock: host.clock };
    return readAhead(access, route.readsAhead(body as never, context));
  }

  private contextOf(call: RouteCall, ahead: ReadAhead | undefined): RouteContext {
    const { context } = this.options;
    if (ahead !== undefined) return { ...context, ask: ahead.ask };
    if (call.route.returnsRef || !reportsAuditRef(call.route)) return context;
    const ask = askWithRefs(context.ask, (ref) => {
      call.auditRef ??= ref;
    });
    return { ...context, ask };
  }

  /** Responds with the error; an invalid credential is first counted as a failed attempt. */
  private reject(exchange: Exchange, error: unknown): void {
    const { host, failures } = this.options;
    const send = (response: ProblemResponse): void => {
      try {
        exchange.reject(response, error);
      } catch (fault) {
        host.log.error({ error: describe(fault) }, 'Failed to send an error response.');
        exchange.request.cut();
      }
    };
    const response = problemOf(error, host.catalog);
    const failureClass = failureClassOf(response.problem, error);
    if (failureClass === undefined) send(response);
    else countFailure(failures, failureClass, exchange.client, response, send);
  }
}

/**
 * Renews a result that is too old to send, by looking up its caller and its state again. The reads
 * run together, so that the result is as fresh as it can be.
 */
async function recheck(
  late: LateAnswer<unknown>,
  lookUp: () => Promise<Authenticated>,
): Promise<Answer<unknown>> {
  const lookingUp = lookUp().catch((error: unknown) => {
    // An error such as `store_unavailable` would tell the caller that nothing was committed.
    if (!(error instanceof TokenUnknown)) throw new HttpProblem(httpProblems.stale);
    late.undo();
    throw error;
  });
  const [answer] = await Promise.all([late.recheck(), lookingUp]);
  return answer;
}

/**
 * Whether only the actor's queue limits a call. A small, frequent call of a known gateway costs
 * about as much to reject as to serve.
 */
function isBoundedByMailbox({ call: { route, exchange }, bearer }: AcceptedCall): boolean {
  const isKnownGateway = typeof bearer === 'object' && bearer.kind === 'gateway';
  const isSmall = exchange.contentLength <= NEVER_SHED_BYTES_MAX && !exchange.isChunked;
  return isKnownGateway && route.isFrequent === true && isSmall;
}

/**
 * Whether a call is exempt from load shedding. Administrative writes are, because a kill or a
 * revocation may end the overload, and so are public routes, such as health checks.
 */
function mayEndOverload({ call: { route }, bearer, session }: AcceptedCall): boolean {
  const kind = typeof bearer === 'object' ? bearer.kind : undefined;
  // The session is not verified yet, so an invalid one is exempt too. It costs one actor call.
  const mayAdminister = kind === 'admin' || kind === 'scim' || session !== undefined;
  return route.callers[0] === 'anyone' || (mayAdminister && route.method !== 'GET');
}

function bodyTooLarge(bytesMax: number): HttpProblem {
  return new HttpProblem(httpProblems.body_too_large, {
    detail: `The limit is ${bytesMax} bytes.`,
  });
}

function headersInvalid(detail: string): HttpProblem {
  return new HttpProblem(httpProblems.headers_invalid, { detail });
}
