/**
 * Route definitions. The route table is the one source of routing, validation and OpenAPI; handlers
 * receive validated values and never a socket.
 */

import type { Struct } from 'superstruct';
import type { Party } from '../../audit-format/event.js';
import { mayActAs, type Role, type TemporaryRoles } from '../../credentials/roles.js';
import type { Ask } from '../../runtime/actors/contract.js';
import type { Log } from '../../runtime/log/log.js';
import { type Problem, refused } from '../../runtime/problem.js';
import type { Random } from '../../runtime/random.js';
import type { Clock } from '../../runtime/time/clock.js';
import { adminParty, userParty } from '../../writes/audit-event-kinds.js';
import type { ByAdmin, Idempotency } from '../../writes/idempotency.js';
import { idempotencyProblems } from '../../writes/idempotency-problems.js';
import {
  acceptsSessions,
  type CallerKind,
  isRole,
  needsCredential,
} from '../callers/caller-kinds.js';
import type { PageLink } from '../problems/problem-page.js';
import { httpProblems } from '../problems/problems.js';
import type { ResponseHeaders } from '../response/response.js';
import type { Dialect } from './dialect.js';

export type Method = 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';

/**
 * The authenticated caller. The handler's actor call verifies a device credential. A gateway token
 * is already verified, unless `tokenDigest` is set: see `Route.verifiesGatewayToken`.
 */
export type RouteCaller =
  | { readonly kind: 'none' }
  | { readonly kind: 'admin'; readonly name: string; readonly role: Role }
  | UserCaller
  | { readonly kind: 'agent'; readonly name: string; readonly user: string | undefined }
  | { readonly kind: 'scim'; readonly name: string }
  | { readonly kind: 'device'; readonly credentialDigest: string }
  | { readonly kind: 'gateway'; readonly id: string; readonly tokenDigest?: string };

/** Somebody who is signed in, judged before the handler is called. */
export interface UserCaller {
  readonly kind: 'person';
  /** The canonical name. */
  readonly user: string;
  readonly roles: readonly Role[];
  /** The session's id. */
  readonly session: string;
  readonly temporary?: TemporaryRoles;
}

/** A request with everything checked that can be checked without asking an actor. */
export interface Call<Path, Query, Body> {
  readonly path: Path;
  readonly query: Query;
  readonly body: Body;
  readonly caller: RouteCaller;
  /** The request's `Idempotency-Key` as the actor takes it; undefined without one. */
  idempotency(principal: string): Idempotency | undefined;
  /** The first header of that name, which is in lower case. */
  header(name: string): string | undefined;
  /** By name. */
  cookies(): ReadonlyMap<string, string>;
  /**
   * Where the page of a problem leads on to, instead of `Route.problemLink`: a path here. Without a
   * text the link has that of the route.
   */
  setProblemLink(href: string, text?: string): void;
  /** Whether `If-None-Match` names this entity tag: the body of the answer will not be sent. */
  matches(entityTag: string): boolean;
}

/** What a handler answers: `view`, `body` or `stream`. */
export interface Answer {
  readonly status: number;
  /** As actors tell it: what the answer's struct names is written, with times as text. */
  readonly view?: unknown;
  /** Written as JSON, without members that are undefined; a Buffer is JSON already. */
  readonly body?: unknown;
  /** Of routes with `entity-tag`: the tag, quotes included; default: made of the body. */
  readonly entityTag?: string;
  /** Beside those that every answer has; visible ASCII. */
  readonly headers?: ResponseHeaders;
  /** Instead of a body. */
  readonly stream?: AnswerStream;
  /** The ref of its evidence, for its line in the log. */
  readonly ref?: string;
}

/**
 * An answer that is made while it is sent. What its first piece throws is answered as a problem;
 * after that nobody could be told, and the connection is cut.
 */
export interface AnswerStream {
  readonly headers: Readonly<Record<string, string>>;
  /** Asked for one after another, as the client takes them; told when no more is wanted. */
  readonly pieces: AsyncGenerator<Buffer>;
}

/**
 * What handlers may use. Streams declare beside their routes what else those need of the front
 * thread (`declare module`), and the front server does not compile without it.
 */
export interface RouteContext {
  /** Any actor by its contract, such as `ask(devices).revoke(…)`. */
  readonly ask: Ask;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

/** One success a route can answer with; `body` is what tests hold answers against. */
export interface AnswerShape {
  readonly status: number;
  readonly description: string;
  /** Default: JSON. Anything else is a stream of text. */
  readonly mediaType?: string;
  /** Absent: there is none, as where the client is sent elsewhere. */
  readonly body?: Struct<unknown, unknown>;
  /** Headers of this route's own, and what they say. */
  readonly headers?: Readonly<Record<string, string>>;
}

/** An entry of the route table; `defineRoute` ties its handler to its structs. */
export interface Route {
  readonly operationId: string;
  readonly summary: string;
  readonly method: Method;
  /** Literal segments and `{parameters}`. */
  readonly path: string;
  /** Who may call the route; any one kind is enough. */
  readonly callers: readonly [CallerKind, ...CallerKind[]];
  /** The audience that the token of an `agent` caller must have. */
  readonly agentAudience?: string;
  /** The format of errors and the media type. Default: problem details (RFC 9457) and JSON. */
  readonly dialect?: Dialect;
  /** Marks a GET that writes: a page of another site cannot call it with a session cookie. */
  readonly writes?: true;
  /**
   * The handler passes `tokenDigest` to its actor, which verifies it and fails with
   * `token_unknown`. A cached gateway then needs no separate lookup.
   */
  readonly verifiesGatewayToken?: boolean;
  /** Called once per agent action: successes are logged only when allowed requests are. */
  readonly isFrequent?: boolean;
  readonly pathParameters?: Struct<unknown, unknown>;
  readonly query?: Struct<unknown, unknown>;
  readonly body?: {
    readonly struct: Struct<unknown, unknown>;
    /** A good body, for whoever reads of the interface; tests send it. */
    readonly example: unknown;
    /** An absent body is as `{}`. Default: it has to be there. */
    readonly optional?: boolean;
    /** Default: `BODY_BYTES_MAX`. */
    readonly bytesMax?: number;
    /** `application/x-www-form-urlencoded`. Default: JSON. */
    readonly isForm?: boolean;
  };
  /**
   * Fields of the query and of a form that no struct names are left out, where somebody else's
   * standard may add some. Default: they are refused.
   */
  readonly ignoresUnknown?: boolean;
  /** The field of the query that holds an address, encoded or as it stands; see `decodedQuery`. */
  readonly addressField?: string;
  /** People come here with a browser: their problems are a page, from which this leads on. */
  readonly problemLink?: PageLink;
  readonly answers: readonly AnswerShape[];
  /** Beside those that follow from access, parameters and body; see `problemsOf`. */
  readonly problems: readonly Problem[];
  /**
   * Adds an ETag and 304 responses; the tag ignores a top-level `asOf`. With `private-entity-tag`,
   * as without this option, caches must not store the response.
   */
  readonly caching?: 'entity-tag' | 'private-entity-tag';
  handle(call: Call<never, never, never>, context: RouteContext): Answer | Promise<Answer>;
}

/**
 * What gateways and proxies ask for every request that they let through. No handler serves it, but
 * the front thread itself, for any method and any path below `path`.
 */
export interface AuthenticationRoute {
  readonly operationId: string;
  readonly summary: string;
  readonly path: string;
  /** As OpenAPI names the scheme of the credential. */
  readonly credential: 'device' | 'session' | 'agent';
  readonly query?: Struct<unknown, unknown>;
  readonly answer: AnswerShape & Required<Pick<AnswerShape, 'body'>>;
  /** What each header of the answer says. */
  readonly headers: Readonly<Record<string, string>>;
  /** When a client is sent elsewhere with 302; absent: never. */
  readonly redirect?: string;
  readonly problems: readonly Problem[];
}

/** Far above any body here (a few fields of 256 characters), far below what hurts. */
export const BODY_BYTES_MAX = 64 * 1024;

interface TypedRoute<Path, Query, Body>
  extends Omit<Route, 'pathParameters' | 'query' | 'body' | 'answers' | 'problems' | 'handle'> {
  readonly pathParameters?: Struct<Path, unknown> | Struct<Path, never>;
  readonly query?: Struct<Query, unknown> | Struct<Query, never>;
  readonly body?: {
    readonly struct: Struct<Body, unknown> | Struct<Body, never>;
    readonly example: NoInfer<Body>;
    readonly optional?: boolean;
    readonly bytesMax?: number;
    readonly isForm?: boolean;
  };
  readonly answers: readonly (Omit<AnswerShape, 'body'> & { readonly body?: object })[];
  /** What it does to actors. Default: nothing for `anyone`, a read for GET, else a mutation. */
  readonly asks?: Asks;
  /** The stream's own; what every question to an actor can come to is added. */
  readonly problems?: readonly Problem[];
  handle(call: Call<Path, Query, Body>, context: RouteContext): Answer | Promise<Answer>;
}

/** A mutation's outcome may be unknown, and it may be repeated under its `Idempotency-Key`. */
type Asks = 'nothing' | 'read' | 'mutation';

/** Ties the handler's types to the structs; the table holds the routes without their types. */
export function defineRoute<Path = undefined, Query = undefined, Body = undefined>({
  asks,
  problems = [],
  ...route
}: TypedRoute<Path, Query, Body>): Route {
  const { callers, method } = route;
  const usual = callers[0] === 'anyone' ? 'nothing' : method === 'GET' ? 'read' : 'mutation';
  const all = [...ASKED[asks ?? usual], ...problems];
  return { ...route, problems: all } as unknown as Route;
}

/** Who administers, as evidence names them; such routes are not reached by anyone else. */
export function administrator(caller: RouteCaller): Party {
  if (caller.kind === 'admin') return adminParty(caller.name);
  if (caller.kind === 'person') return userParty(caller.user);
  throw new Error('the route accepts callers other than administrators');
}

/** Set for a caller who holds some role through an access request. */
export function temporaryRoles(caller: RouteCaller): { readonly temporary?: TemporaryRoles } {
  return caller.kind === 'person' && caller.temporary ? { temporary: caller.temporary } : {};
}

/** Throws `permanent_role_needed` for an administrator by access request. */
export function requirePermanentAdmin(caller: RouteCaller): void {
  if (temporaryRoles(caller).temporary?.adminUntilMs === undefined) return;
  throw refused(httpProblems.permanent_role_needed);
}

/** For routes that list `session` and `admin`: the only user whose data the caller may access. */
export function onlyUser(caller: RouteCaller): string | undefined {
  return caller.kind === 'person' && !mayActAs(caller.roles, 'admin') ? caller.user : undefined;
}

/** Whose an `Idempotency-Key` is: a token and a person of one name are two. */
export function principalOf({ type, id }: Party): string {
  return `${type}:${id}`;
}

/** Who asks, for a write that administrators make. */
export function asAdmin(
  call: Pick<Call<unknown, unknown, unknown>, 'caller' | 'idempotency'>,
): ByAdmin {
  const by = administrator(call.caller);
  const idempotency = call.idempotency(principalOf(by));
  return idempotency === undefined ? { by } : { by, idempotency };
}

const ALWAYS: readonly Problem[] = [
  httpProblems.headers_invalid,
  httpProblems.url_invalid,
  httpProblems.internal_error,
];
const ASKING: readonly Problem[] = [
  httpProblems.overloaded,
  httpProblems.deadline_exceeded,
  httpProblems.actor_restarted,
  httpProblems.store_unavailable,
];
const AUTHENTICATING: readonly Problem[] = [
  httpProblems.credential_missing,
  httpProblems.token_unknown,
  httpProblems.too_many_failures,
  httpProblems.stale,
  ...ASKING,
];
const WITH_BODY: readonly Problem[] = [
  httpProblems.validation_failed,
  httpProblems.media_type_unsupported,
  httpProblems.body_too_large,
];
const MUTATING: readonly Problem[] = [
  httpProblems.outcome_unknown,
  idempotencyProblems.idempotency_mismatch,
  idempotencyProblems.idempotency_in_progress,
];

const ASKED: Readonly<Record<Asks, readonly Problem[]>> = {
  nothing: [],
  read: ASKING,
  mutation: [...ASKING, ...MUTATING],
};

/** All that a route can answer, by code: its own and those that follow from what it takes. */
export function problemsOf(route: Route): Problem[] {
  const { callers, method, pathParameters, query, body, problems } = route;
  const writes = method !== 'GET' || route.writes === true;
  const all = new Set([
    ...ALWAYS,
    ...problems,
    ...(needsCredential(callers) ? AUTHENTICATING : []),
    ...(callers.some(isRole) ? [httpProblems.role_missing] : []),
    ...(acceptsSessions(callers) && writes ? [httpProblems.cross_site_request] : []),
    ...(pathParameters === undefined && query === undefined
      ? []
      : [httpProblems.validation_failed]),
    ...(query !== undefined && 'cursor' in (query.schema as object)
      ? [httpProblems.cursor_invalid]
      : []),
    ...(body === undefined ? [] : WITH_BODY),
    ...(body === undefined
      ? []
      : [body.isForm === true ? httpProblems.body_invalid_form : httpProblems.body_invalid_json]),
  ]);
  return [...all].sort((a, b) => (a.code < b.code ? -1 : 1));
}
