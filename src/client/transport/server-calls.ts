/**
 * Makes the SDK's JSON API calls with the gateway token. A call never rejects. It resolves with a
 * `ServerResult` if a server accepted or rejected it, and otherwise with `Unavailable` (`isAway`),
 * which tells whether it may have taken effect anyway.
 */

import type { IncomingHttpHeaders } from 'node:http';
import { parseObject } from '../../runtime/json.js';
import type { Clock } from '../../runtime/time/clock.js';
import { retryAfterMs } from '../../runtime/time/retry-after.js';
import type { ApiRequest } from '../api/operations.js';
import type { SerializedRequest } from '../api/serialized.js';
import { AttemptBudget } from '../repeats/attempt-budget.js';
import { usualTurnMs } from '../repeats/attempts.js';
import { repeatOf } from '../repeats/route-repeats.js';
import { attemptServers } from './attempts.js';
import { GatewayToken } from './gateway-token.js';
import { type ServerAccess, tokenReader } from './server-access.js';
import { type ServerResponse, ServerTransport, type Unavailable } from './server-transport.js';

export type { Unavailable };

/** A request that `operation`, `serializedOperation` or `batchOperation` has built. */
export type Call<Response> = ApiRequest<Response> | SerializedRequest<Response>;

interface Responded {
  readonly isAway: false;
  readonly status: number;
  readonly headers?: IncomingHttpHeaders;
}

/** A 2xx response whose body has passed `isValidBody`. */
export interface Accepted<Response> extends Responded {
  readonly isOk: true;
  readonly body: Response;
  readonly reportsOutage?: boolean;
}

/** A 4xx response, with its problem details. */
export interface Rejected extends Responded {
  readonly isOk: false;
  readonly body: { readonly code: string; readonly [field: string]: unknown };
}

export type ServerResult<Response = unknown> = Accepted<Response> | Rejected;
export type CallResult<Response = unknown> = ServerResult<Response> | Unavailable;

/** A body that may be a `Response`: it has the names of those fields, but not their types. */
export type Unchecked<Response> = { readonly [Field in keyof Response]?: unknown };

interface BodyCheck<Response> {
  /** Validates the body of a 2xx response, because a proxy may return 200 for anything. */
  readonly isValidBody: (body: Unchecked<Response>) => boolean;
}

interface RequestOptions<Response> extends Partial<BodyCheck<Response>> {
  readonly headers?: Readonly<Record<string, string>>;
  /** The time limit of the call, including reading the token. */
  readonly withinMs: number;
  /** Whether a valid 2xx body reports an outage, so that a retry needs a new connection. */
  readonly reportsOutage?: (body: Response) => boolean;
  /** A 404, which can come from a proxy, counts as no response, so another server is tried. */
  readonly needsRoute?: boolean;
  readonly signal?: AbortSignal;
}

/** Only a response without a required field needs no `isValidBody`. */
export type CallOptions<Response> = RequestOptions<Response> &
  (Record<string, never> extends Response ? unknown : BodyCheck<Response>);

/** These errors guarantee that nothing was done, unlike `outcome_unknown` or a proxy's error. */
const NO_EFFECT_CODES = new Set([
  'overloaded',
  'deadline_exceeded',
  'store_unavailable',
  'budgets_awaited',
  'policy_awaited',
  'store_full',
]);

/**
 * The extra attempts that a client without debt can make. When a replica hangs, the calls of the
 * last two seconds all need one, and each is refunded within milliseconds.
 */
const ATTEMPTS_BURST = 200;
/** An attempt with less time than this is unlikely to succeed. */
export const ATTEMPT_MS_MIN = 400;

/** Returns whether the token may be at fault. Attempts with an invalid one are limited with 429. */
export function mayBlameToken(status: number): boolean {
  return status === 401 || status === 403 || status === 429;
}

export class ServerCalls {
  /** Public for requests that carry another credential, such as forward authentication. */
  readonly transport: ServerTransport;
  readonly token: GatewayToken;
  readonly budget = new AttemptBudget(ATTEMPTS_BURST);

  constructor(
    access: ServerAccess,
    private readonly clock: Clock,
  ) {
    this.transport = new ServerTransport(access, clock);
    this.token = new GatewayToken(tokenReader(access), clock);
  }

  get addresses(): number {
    return this.transport.addresses;
  }

  /**
   * Makes one call. If the route allows it, further attempts overlap a silent one. Any failure ends
   * the call, because each caller has its own pace of retries.
   */
  async call<Response>(
    request: Call<Response>,
    options: NoInfer<CallOptions<Response>>,
  ): Promise<CallResult<Response>> {
    if (repeatOf(request.method, request.url) !== 'safe') return this.attempt(request, options);
    // Every attempt sends the same text, even if the caller changes its objects meanwhile.
    const fixed = { ...request, body: textOf(request) } as Call<Response>;
    const { clock } = this;
    const endMs = clock.monotonicMs() + options.withinMs;
    let isInDoubt = false;
    const { result } = await attemptServers(this.transport, clock, {
      withinMs: options.withinMs - ATTEMPT_MS_MIN,
      budget: this.budget,
      send: async () => {
        const withinMs = endMs - clock.monotonicMs();
        const outcome = await this.attempt(fixed, { ...options, withinMs });
        isInDoubt ||= outcome.isAway && outcome.isInDoubt;
        return outcome;
      },
      isFinal: ({ isAway }) => !isAway,
      turnMs: usualTurnMs,
      pauseMs: () => undefined,
    });
    return result.isAway ? { ...result, isInDoubt } : result;
  }

  /**
   * Makes one attempt, for a caller that schedules its own. A rejected token is read again, and the
   * request is repeated once if it has changed.
   */
  async attempt<Response>(
    request: Call<Response>,
    options: NoInfer<CallOptions<Response>>,
  ): Promise<CallResult<Response>> {
    const { clock } = this;
    const { signal } = options;
    const { method, url: path } = request;
    const body = textOf(request);
    const endMs = clock.monotonicMs() + options.withinMs;
    const send = (token: string): Promise<CallResult<Response>> => {
      const headers: Record<string, string> = { authorization: `Bearer ${token}` };
      if (body !== undefined) headers['content-type'] = 'application/json';
      Object.assign(headers, options.headers);
      const withinMs = endMs - clock.monotonicMs();
      return this.transport.send({ method, path, headers, body, withinMs, signal }, (response) =>
        parseOutcome(response, options, clock),
      );
    };
    const tried = this.token.last ?? (await this.readToken(endMs));
    if (tried === undefined) {
      return { isAway: true, status: 0, reason: 'the token cannot be read', isInDoubt: false };
    }
    const outcome = await send(tried);
    if (!mayBlameToken(outcome.status)) return outcome;
    const token = await this.readToken(endMs);
    return token === undefined || token === tried ? outcome : send(token);
  }

  private readToken(endMs: number): Promise<string | undefined> {
    const { clock } = this;
    return new Promise((resolve) => {
      const timer = clock.schedule(() => resolve(undefined), endMs - clock.monotonicMs());
      void this.token
        .read()
        .then(resolve, () => resolve(undefined))
        .finally(() => timer.cancel());
    });
  }
}

function textOf({ body }: Call<unknown>): string | undefined {
  return typeof body === 'object' ? JSON.stringify(body) : body;
}

function parseOutcome<Response>(
  { status, headers, text }: ServerResponse,
  { isValidBody, needsRoute, reportsOutage }: RequestOptions<Response>,
  clock: Clock,
): CallResult<Response> {
  const body = parseObject(text);
  const code = body?.['code'];
  if (body !== undefined && status < 300 && (isValidBody?.(body as Unchecked<Response>) ?? true)) {
    const result = { isAway: false, isOk: true, status, body: body as Response, headers } as const;
    return reportsOutage?.(result.body) ? { reportsOutage: true, ...result } : result;
  }
  const lacksRoute = needsRoute === true && status === 404;
  if (status >= 400 && status < 500 && typeof code === 'string' && !lacksRoute) {
    return { isAway: false, isOk: false, status, body: { ...body, code }, headers };
  }
  const isStoreFull = code === 'store_full';
  const retryInMs = retryAfterMs(headers['retry-after'], clock.wallMs());
  return {
    isAway: true,
    status,
    reason: `the server returned ${status}${isStoreFull ? ': its storage is full' : ''}`,
    isStoreFull,
    isOverloaded: code === 'overloaded',
    isInDoubt: status < 300 || (status >= 500 && !NO_EFFECT_CODES.has(String(code))),
    ...(retryInMs === undefined ? {} : { retryAfterMs: retryInMs }),
  };
}
