/**
 * Lets routes that follow another standard, such as SCIM or OAuth, use that standard's media type
 * and error format instead of problem details (RFC 9457).
 */
import type { ProblemDetails } from '../problems/problem-details.js';

export interface DialectProblem {
  readonly status: number;
  readonly body: object;
}

export interface Dialect {
  /** The type of every response. JSON request bodies may use it or `application/json`. */
  readonly mediaType: string;
  problem(details: ProblemDetails): DialectProblem;
  /** Paths with this prefix use the dialect even when they match no route. */
  readonly pathPrefix?: string;
  /** Normalizes a path under `pathPrefix` before routing. */
  pathOf?(sent: string): string;
  /** Normalizes a query string to form encoding. */
  queryOf?(sent: string): string;
  /** Normalizes a form body before it is parsed. */
  formOf?(sent: string): string;
}
