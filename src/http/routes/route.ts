/**
 * Route definitions. The route table is the one source of routing, validation and OpenAPI; handlers
 * receive validated values and never a socket.
 */

import type { Struct } from 'superstruct';
import type { Party } from '#audit/format/event.js';
import { defaultRepeat, type Repeat } from '#client/repeats/route-repeats.js';
import type { Fencing } from '#client/repeats/versioned-writes.js';
import type { Job } from '#identity/job.js';
import { mayActAs, type Role, type TemporaryRoles } from '#identity/roles.js';
import type { ActorContract, Ask } from '#runtime/actors/contract.js';
import type { Log } from '#runtime/log/log.js';
import { type Problem, problemError } from '#runtime/problem.js';
import type { Random } from '#runtime/random.js';
import type { Clock } from '#runtime/time/clock.js';
import { adminParty, userParty } from '#storage/writes/audit-event-kinds.js';
import type { ByAdmin, Idempotency, OrderedWrite } from '#storage/writes/idempotency.js';
import { idempotencyProblems } from '#storage/writes/idempotency-problems.js';
import type { CallerKind } from '../callers/caller-kinds.js';
import { UNVERIFIED_BYTES_MAX } from '../front/body-collector.js';
import type { PageLink } from '../problems/problem-page.js';
import { httpProblems } from '../problems/problems.js';
import type { RequestHeader } from '../request/header-names.js';
import type { ResponseHeaders } from '../response/response.js';
import type { Described, ResponseInfo } from '../schema/info.js';
import { checksVersion, mayGrant, PROBLEMS_BY_CALL_KIND } from './call-problems.js';
import type { Dialect } from './dialect.js';

export type Method = 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';

/**
 * The caller, which is authenticated before the handler runs. The two exceptions need a route's
 * consent: an `unverified-device` (`Route.verifiesDeviceCredential`), and a gateway that has a
 * `tokenDigest` (`Route.verifiesGatewayToken`).
 */
export type RouteCaller =
  | { readonly kind: 'none' }
  | { readonly kind: 'admin'; readonly name: string; readonly role: Role; readonly holder?: string }
  | UserCaller
  | {
      readonly kind: 'agent';
      readonly name: string;
      readonly user: string | undefined;
      /** Always set on a route whose `agentAudience` is that of hooks. */
      readonly job?: Job | undefined;
      /** Set if the token is that of a coding agent's own sign-in. */
      readonly hookSecret?: string | undefined;
    }
  | HookCaller
  | UsageCaller
  | { readonly kind: 'scim'; readonly name: string }
  | DeviceCaller
  | { readonly kind: 'unverified-device'; readonly credentialDigest: string }
  | { readonly kind: 'gateway'; readonly id: string; readonly tokenDigest?: string };

/** The usage token of a device that is neither revoked nor killed. */
export interface UsageCaller {
  readonly kind: 'usage';
  readonly device: string;
  readonly user: string;
}

/** The hook of a coding agent's own sign-in, which is neither revoked nor killed. */
export interface HookCaller {
  readonly kind: 'hook';
  readonly device: string;
  readonly user: string;
}

/** A signed-in user, authenticated before the handler runs. */
export interface UserCaller {
  readonly kind: 'person';
  /** The canonical name. */
  readonly user: string;
  readonly roles: readonly Role[];
  readonly session: string;
  readonly temporary?: TemporaryRoles;
}

/** An enrolled device that is neither revoked nor killed. It acts for its user. */
export interface DeviceCaller {
  readonly kind: 'device';
  readonly id: string;
  readonly user: string;
  readonly credentialDigest: string;
}

/** A request that has passed authentication and validation. */
export interface RouteInput<Path, Query, Body, Header extends RequestHeader = never> {
  readonly path: Path;
  readonly query: Query;
  /** Whether a route with `ignoresUnknown` has ignored a query parameter. */
  readonly hasUnknownQuery: boolean;
  readonly body: Body;
  /** The body of a route that has `isUnparsed`. Otherwise empty. */
  readonly bytes: Buffer;
  readonly caller: RouteCaller;
  /** The client's address, taking trusted proxies into account. */
  readonly client: string;
  /** Why a handler that waits must stop: its client has left, or the server is shutting down. */
  interruption(): 'closed' | 'draining' | undefined;
  /** The `Idempotency-Key` in the form that actors take; undefined if there is none. */
  idempotency(principal: string): Idempotency | undefined;
  /** The object and the version that the caller saw, as a field for a write that has them. */
  version(): Pick<OrderedWrite, 'version'>;
  /** The first value of a header that every proxy sends, or that is in `Route.readsHeaders`. */
  readonly header: (name: Header | 'host' | 'authorization') => string | undefined;
  cookies(): ReadonlyMap<string, string>;
  /** Overrides `Route.problemLink` with a local path. `text` defaults to the route's. */
  setProblemLink(href: string, text?: string): void;
  /** Whether `If-None-Match` includes this tag, in which case no body will be sent. */
  matches(entityTag: string): boolean;
}

/**
 * A check of one header, whose error replaces any about the body. The error waits for the whole
 * body, because a client that is cut off during its upload could take that for an outage. It also
 * waits for the authentication, so that a killed caller still learns of its kill.
 */
export interface Precondition {
  readonly header: RequestHeader;
  readonly problem: Problem;
  /** Returns the detail of `problem`, or undefined if the request may proceed. */
  faultOf(value: string | undefined): string | undefined;
}

/** A handler's result, with one of `info`, `body` or `stream`. */
export interface Answer<Info = never, Status extends number = number> {
  readonly status: Status;
  /**
   * An actor's data, which the response schema converts: only its fields are sent, with times as
   * text.
   */
  readonly info?: Info;
  /** A body to send without that conversion, as JSON, or as it is if it is a Buffer. */
  readonly body?: unknown;
  /** For routes with `caching`: the tag, including quotes. Default: a hash of the body. */
  readonly entityTag?: string;
  /** Additional headers, in visible ASCII. */
  readonly headers?: ResponseHeaders;
  readonly stream?: AnswerStream;
  /** The audit ref, for the access log and, except on frequent routes, `x-halo-evidence`. */
  readonly ref?: string;
  /** How to renew a result that is late and costly to repeat. By default, it fails with `stale`. */
  readonly whenLate?: LateAnswer<Info, Status>;
}

/** A result whose `info` matches the response schema `Body`. */
export type InfoAnswer<Body extends Described, Status extends number = 200> = Answer<
  ResponseInfo<Body>,
  Status
>;

/** What a late result needs, besides a new lookup of its caller, to be sent after all. */
export interface LateAnswer<Info = never, Status extends number = number> {
  /** Reads again whatever else may have been revoked meanwhile. Waits for no write. */
  recheck(): Promise<Answer<Info, Status>>;
  /** Called if the caller has lost its access. */
  undo(): void;
}

/**
 * A streamed response. An error before the first piece is sent as a problem; a later one closes the
 * connection.
 */
export interface AnswerStream {
  readonly headers: Readonly<Record<string, string>>;
  /** Pulled as fast as the client reads, and closed with `return` if the response ends early. */
  readonly pieces: AsyncGenerator<Buffer>;
}

/**
 * The services available to handlers. Actor modules add their own with `declare module`, and the
 * HTTP server then fails to compile unless it provides them.
 */
export interface RouteContext {
  readonly ask: Ask;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

/** A success response of a route. Tests validate actual responses against `body`. */
export interface ResponseShape {
  readonly status: number;
  readonly description: string;
  /** Default: JSON. */
  readonly mediaType?: string;
  /** The body's schema, unless there is no body, as in a redirect. */
  readonly body?: Struct<unknown, unknown>;
  /** Route-specific headers and their descriptions. */
  readonly headers?: Readonly<Record<string, string>>;
}

/** A proxy that laptops or agents can reach. The routes that it does not forward stay private. */
export type PublicSite = 'devices' | 'agents';

const SITES: Partial<Record<CallerKind, PublicSite>> = {
  device: 'devices',
  usage: 'devices',
  agent: 'agents',
};

/** An entry in the route table. Create it with `defineRoute`, which types the handler. */
export interface Route {
  readonly operationId: string;
  readonly summary: string;
  readonly method: Method;
  /** Literal segments and `{parameters}`. */
  readonly path: string;
  /** Who may call the route; any one kind is enough. */
  readonly callers: readonly [CallerKind, ...CallerKind[]];
  /**
   * Whether clients may repeat a request. Default: `safe` for a read, and `never` for a write.
   * After a change, `npm run docs:generate` updates the table that the clients use.
   */
  readonly repeat: Repeat;
  /** What keeps a late request from undoing a later one. Every write must declare it. */
  readonly fencing?: Fencing | undefined;
  /**
   * The kind of object whose version orders the write, and which the path's parameters identify.
   * After a change, `npm run docs:generate` updates the table that the clients use.
   */
  readonly versionedAs?: string | undefined;
  /**
   * The result does not depend on the policy. Any other route returns 503 until the server has
   * loaded one.
   */
  readonly worksWithoutPolicy?: boolean;
  /**
   * The public sites whose bundled proxies forward the route. Default: that of each kind of caller
   * that uses one. After a change, `npm run docs:generate` updates the files in `deploy/proxy`.
   */
  readonly sites: readonly PublicSite[];
  /** The headers that the handler reads, which the proxies of those sites then forward too. */
  readonly readsHeaders?: readonly RequestHeader[];
  readonly precondition?: Precondition;
  /** Valid values for the parameters that are required, and that take no device ID. */
  readonly sample?: Readonly<Record<string, unknown>>;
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
  /**
   * The handler gets an `unverified-device`, and must have an actor verify its `credentialDigest`
   * before it reads or changes any state. The route lists the errors of that check itself.
   */
  readonly verifiesDeviceCredential?: true;
  /** A killed device's error includes the kill's reason, if the gateways' settings allow that. */
  readonly showsKillReason?: true;
  /** A kill does not reject the token of an `agent` caller, because the response only restricts. */
  readonly servesKilledAgent?: true;
  /** Every result has its audit `ref`, so the handler's writes need not be watched for one. */
  readonly returnsRef?: boolean;
  /** The response grants nothing, so it is sent however long ago the token was verified. */
  readonly isReceipt?: true;
  /** The route is called once per agent action, so successes are logged only with `logAllowed`. */
  readonly isFrequent?: boolean;
  readonly pathParameters?: Struct<unknown, unknown>;
  readonly query?: Struct<unknown, unknown>;
  readonly body?: {
    readonly struct: Struct<unknown, unknown>;
    /** A valid body, shown in the OpenAPI document and sent by tests. */
    readonly example: unknown;
    /** Treats a missing body as `{}`. Default: the body is required. */
    readonly optional?: boolean;
    /** Default: `BODY_BYTES_MAX`. */
    readonly bytesMax?: number;
    /** `bytesMax` then also applies after decompression. */
    readonly acceptsGzip?: boolean;
    /** `application/x-www-form-urlencoded`. Default: JSON. */
    readonly isForm?: boolean;
    /** The handler gets `bytes`, to parse them off the HTTP thread. `struct` only documents. */
    readonly isUnparsed?: boolean;
  };
  /**
   * Ignores unknown query and form fields, which external standards may add. Default: rejects them.
   */
  readonly ignoresUnknown?: boolean;
  /** The query field that holds a URL, which may be unencoded; see `decodedQuery`. */
  readonly addressField?: string;
  /** A link for error pages. A route that browsers visit sets it, and its errors become pages. */
  readonly problemLink?: PageLink;
  readonly answers: readonly ResponseShape[];
  /**
   * The route's errors, in addition to those that its callers, parameters and body imply: see
   * `problemsOf`.
   */
  readonly problems: readonly Problem[];
  /**
   * Adds an ETag and 304 responses; the tag ignores a top-level `asOf`. With `private-entity-tag`,
   * as without this option, caches must not store the response.
   */
  readonly caching?: 'entity-tag' | 'private-entity-tag';
  /**
   * The stream actors that the handler will read one after another. On shared storage, their
   * catch-up reads start together with the caller's lookup. Not for routes with sessions or gzip.
   */
  readsAhead?(body: never, context: RouteContext): readonly ActorContract[];
  handle(
    call: RouteInput<never, never, never, RequestHeader>,
    context: RouteContext,
  ): Answer<unknown> | Promise<Answer<unknown>>;
}

/**
 * Describes a forward-auth route, which gateways and proxies call for every request. It has no
 * handler: `ForwardAuth` serves it, for any method and any path under `path`.
 */
export interface AuthenticationRoute {
  readonly operationId: string;
  readonly summary: string;
  readonly path: string;
  /** The OpenAPI security scheme. */
  readonly credential: 'device' | 'session' | 'agent';
  readonly sites?: readonly PublicSite[];
  readonly query?: Struct<unknown, unknown>;
  readonly answer: ResponseShape & Required<Pick<ResponseShape, 'body'>>;
  readonly headers: Readonly<Record<string, string>>;
  /** Describes the 302 response, if the route has one. */
  readonly redirect?: string;
  readonly problems: readonly Problem[];
}

/**
 * The default limit of a body. It is far larger than a typical one (a few 256-character fields).
 * Only a route whose callers the pipeline authenticates can receive more.
 */
export const BODY_BYTES_MAX = UNVERIFIED_BYTES_MAX;

type TypedShape = Omit<ResponseShape, 'body'> & { readonly body?: Described };

/** The results that a handler may return. One with `info` needs a status that has a schema. */
type AnswerOf<Shape extends TypedShape> =
  | Answer
  | (Shape extends { readonly body: infer Body extends Described }
      ? InfoAnswer<Body, Shape['status']>
      : never);

/** The body of a success response. */
type BodyOf<Shape extends TypedShape> = Shape extends {
  readonly body: infer Body extends Described;
}
  ? Body['TYPE']
  : never;

/** A route that keeps its types, from which the compiler checks its callers. */
interface DefinedRoute<Verb extends Method, Template extends string, Types> extends Route {
  readonly method: Verb;
  readonly path: Template;
  /** Never set. */
  readonly types?: Types;
}

/**
 * The entries of some routes in `Operations` (`client/api/operations.ts`). A route must keep its
 * type on the way there: one that is annotated as `Route` cannot be called by name.
 */
export type OperationsOf<Routes extends DefinedRoute<Method, string, unknown>> = {
  [One in Routes as string extends One['path']
    ? never
    : `${One['method']} ${One['path']}`]: NonNullable<One['types']>;
};

interface TypedRoute<
  Path,
  Query,
  Body,
  Shapes extends readonly TypedShape[],
  Header extends RequestHeader,
> extends Omit<
    Route,
    | 'repeat'
    | 'sites'
    | 'readsHeaders'
    | 'sample'
    | 'pathParameters'
    | 'query'
    | 'body'
    | 'answers'
    | 'problems'
    | 'readsAhead'
    | 'handle'
  > {
  readonly repeat?: Repeat;
  readonly sites?: readonly PublicSite[];
  readonly readsHeaders?: readonly Header[];
  readonly sample?: NoInfer<Partial<NonNullable<Path>> | Partial<NonNullable<Query>>> &
    Route['sample'];
  readonly pathParameters?: Struct<Path, unknown> | Struct<Path, never>;
  readonly query?: Struct<Query, unknown> | Struct<Query, never>;
  readonly body?: {
    readonly struct: Struct<Body, unknown> | Struct<Body, never>;
    readonly example: NoInfer<Body>;
    readonly optional?: boolean;
    readonly bytesMax?: number;
    readonly acceptsGzip?: boolean;
    readonly isForm?: boolean;
    readonly isUnparsed?: boolean;
  };
  readonly answers: Shapes;
  /** The kind of actor call. Default: `nothing` for `anyone`, `read` for GET, else `mutation`. */
  readonly asks?: ActorCallKind;
  /** The route's own errors. Those of any actor call are added automatically. */
  readonly problems?: readonly Problem[];
  readsAhead?(body: Body, context: RouteContext): readonly ActorContract[];
  handle(
    call: RouteInput<Path, Query, Body, NoInfer<Header>>,
    context: RouteContext,
  ): NoInfer<AnswerOf<Shapes[number]> | Promise<AnswerOf<Shapes[number]>>>;
}

/** A mutation can have an unknown outcome, and can be retried with its `Idempotency-Key`. */
type ActorCallKind = keyof typeof PROBLEMS_BY_CALL_KIND;

/** Makes a write without `fencing` a compile error. */
type FencingOf<Verb extends Method> = [Verb] extends ['GET']
  ? unknown
  : { readonly fencing: Fencing };

/** Infers the types of the handler and of the route's callers from the schemas. */
export function defineRoute<
  const Verb extends Method,
  const Template extends string,
  Path = undefined,
  Query = undefined,
  Body = undefined,
  const Shapes extends readonly TypedShape[] = [],
  const Header extends RequestHeader = never,
>({
  asks,
  problems = [],
  ...route
}: TypedRoute<Path, Query, Body, Shapes, Header> & {
  readonly method: Verb;
  readonly path: Template;
} & NoInfer<FencingOf<Verb>>): DefinedRoute<
  Verb,
  Template,
  { query: Query; body: Body; response: BodyOf<Shapes[number]> }
> {
  const { callers, method, precondition } = route;
  const defaultKind = callers[0] === 'anyone' ? 'nothing' : method === 'GET' ? 'read' : 'mutation';
  const all = [...PROBLEMS_BY_CALL_KIND[asks ?? defaultKind], ...problems];
  if (checksVersion(route)) all.push(idempotencyProblems.object_changed);
  if (mayGrant(route)) all.push(idempotencyProblems.late_request);
  const { repeat = route.writes ? 'never' : defaultRepeat(method) } = route;
  const { sites = callers.flatMap((kind) => SITES[kind] ?? []) } = route;
  const readsHeaders: RequestHeader[] = [...(route.readsHeaders ?? [])];
  if (precondition !== undefined) {
    all.push(precondition.problem);
    readsHeaders.push(precondition.header);
  }
  return { ...route, repeat, sites, readsHeaders, problems: all } as never;
}

/** The caller as audit records name it. Throws unless it is an admin token or a user. */
export function administrator(caller: RouteCaller): Party {
  if (caller.kind === 'admin') return adminParty(caller.name);
  if (caller.kind === 'person') return userParty(caller.user);
  throw new Error('the route accepts callers other than administrators');
}

export function rolesOf(caller: RouteCaller): readonly Role[] {
  if (caller.kind === 'admin') return [caller.role];
  return caller.kind === 'person' ? caller.roles : [];
}

/** The roles that the caller holds through an access request, if any, as a field for a write. */
export function temporaryRoles(caller: RouteCaller): { readonly temporary?: TemporaryRoles } {
  return caller.kind === 'person' && caller.temporary ? { temporary: caller.temporary } : {};
}

/** The user after whom the caller's admin token is named, if any, as a field for a write. */
export function tokenHolder(caller: RouteCaller): { readonly holder?: string } {
  return caller.kind === 'admin' && caller.holder !== undefined ? { holder: caller.holder } : {};
}

/** Throws `permanent_role_needed` if the caller's admin role comes from an access request. */
export function requirePermanentAdmin(caller: RouteCaller): void {
  if (temporaryRoles(caller).temporary?.adminUntilMs === undefined) return;
  throw problemError(httpProblems.permanent_role_needed);
}

/**
 * The only user whose data the caller may access, or undefined for an administrator. It is for
 * routes that list both `session` and `admin`.
 */
export function onlyUser(caller: RouteCaller): string | undefined {
  return caller.kind === 'person' && !mayActAs(caller.roles, 'admin') ? caller.user : undefined;
}

/** The owner of an `Idempotency-Key`. An admin token and a user with the same name are distinct. */
export function principalOf({ type, id }: Party): string {
  return `${type}:${id}`;
}

/** The caller, idempotency and version fields of an administrative write. */
export function asAdmin(
  call: Pick<RouteInput<unknown, unknown, unknown>, 'caller' | 'idempotency' | 'version'>,
): ByAdmin {
  const by = administrator(call.caller);
  const idempotency = call.idempotency(principalOf(by));
  return { by, ...(idempotency && { idempotency }), ...call.version() };
}
