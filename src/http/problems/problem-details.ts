/** Problem details (RFC 9457): the default wire format of errors. */
import type { UNKNOWN_FIELD_CODE } from '#client/api/unknown-fields.js';
import type { Problem } from '#runtime/problem.js';

export const PROBLEM_MEDIA_TYPE = 'application/problem+json';
/**
 * `type` is a relative URL with one anchor per code, because each installation has its own host.
 */
const TYPE_PREFIX = '/docs/errors#';

/** An invalid field. It never includes the received value. */
export interface FieldError {
  readonly in: 'body' | 'path' | 'query' | 'header';
  /** A JSON pointer (RFC 6901); '' for the whole value. */
  readonly pointer: string;
  readonly detail: string;
  /** Set if the server does not know the field. */
  readonly code?: typeof UNKNOWN_FIELD_CODE;
}

/** Details of one occurrence, in addition to the declared problem. */
export interface ProblemExtras {
  readonly detail?: string;
  readonly retryAfterSeconds?: number;
  readonly errors?: readonly FieldError[];
  /** Why a replica is not ready. */
  readonly reasons?: readonly string[];
  /** The code of one of those reasons. */
  readonly condition?: string | undefined;
  /** The earlier decision, for `already_decided`. */
  readonly decision?: object;
  /** The ID of the conflicting resource. */
  readonly id?: string;
  /** The path's supported methods, for 405. */
  readonly allow?: string;
}

/** Throw this to respond with a problem. */
export class HttpProblem extends Error {
  constructor(
    readonly problem: Problem,
    readonly extras: ProblemExtras = {},
  ) {
    super(problem.code);
    this.name = 'HttpProblem';
  }
}

/** The response body, in field order. */
export interface ProblemDetails {
  readonly type: string;
  readonly title: string;
  readonly status: number;
  readonly detail?: string;
  readonly code: string;
  readonly requestId: string;
  readonly retryable: boolean;
  readonly retryAfterSeconds?: number;
  readonly errors?: readonly FieldError[];
  readonly reasons?: readonly string[];
  readonly condition?: string;
  readonly decision?: object;
  readonly id?: string;
}

export function problemDetails(
  problem: Problem,
  requestId: string,
  extras: ProblemExtras = {},
): ProblemDetails {
  const retryAfterSeconds = extras.retryAfterSeconds ?? problem.retryAfterSeconds;
  return {
    type: TYPE_PREFIX + problem.code,
    title: problem.title,
    status: problem.status,
    ...(extras.detail === undefined ? {} : { detail: extras.detail }),
    code: problem.code,
    requestId,
    retryable: isRetryable(problem),
    ...(retryAfterSeconds === undefined ? {} : { retryAfterSeconds }),
    ...(extras.errors === undefined ? {} : { errors: extras.errors }),
    ...(extras.reasons === undefined ? {} : { reasons: extras.reasons }),
    ...(extras.condition === undefined ? {} : { condition: extras.condition }),
    ...(extras.decision === undefined ? {} : { decision: extras.decision }),
    ...(extras.id === undefined ? {} : { id: extras.id }),
  };
}

export function isRetryable(problem: Problem): boolean {
  return problem.retryAfterSeconds !== undefined;
}

/** The headers of a 426 response (RFC 9110 §15.5.22 and §7.8, RFC 6455 §4.4). */
const UPGRADE = {
  upgrade: 'websocket',
  connection: 'upgrade',
  'sec-websocket-version': '13',
} as const;

/** A problem's headers, other than `content-type` and the request ID. */
export function problemHeaders(
  problem: Problem,
  extras: ProblemExtras = {},
): Record<string, string> {
  const retryAfterSeconds = extras.retryAfterSeconds ?? problem.retryAfterSeconds;
  return {
    'cache-control': 'no-store',
    ...(problem.status === 401 ? { 'www-authenticate': 'Bearer' } : {}),
    ...(problem.status === 426 ? UPGRADE : {}),
    ...(retryAfterSeconds === undefined
      ? {}
      : { 'retry-after': String(Math.max(1, Math.ceil(retryAfterSeconds))) }),
    ...(extras.allow === undefined ? {} : { allow: extras.allow }),
  };
}

const REASON_PHRASES: Readonly<Record<number, string>> = {
  200: 'OK',
  201: 'Created',
  204: 'No Content',
  302: 'Found',
  303: 'See Other',
  304: 'Not Modified',
  400: 'Bad Request',
  401: 'Unauthorized',
  403: 'Forbidden',
  404: 'Not Found',
  405: 'Method Not Allowed',
  409: 'Conflict',
  410: 'Gone',
  413: 'Content Too Large',
  415: 'Unsupported Media Type',
  422: 'Unprocessable Content',
  424: 'Failed Dependency',
  426: 'Upgrade Required',
  429: 'Too Many Requests',
  500: 'Internal Server Error',
  502: 'Bad Gateway',
  503: 'Service Unavailable',
};

/** Returns a phrase such as `Not Found`, or '', which a status line allows (RFC 9112 §4). */
export function reasonPhrase(status: number): string {
  return REASON_PHRASES[status] ?? '';
}
