/** Gives every response a request ID, so that an operator can find the call in the activity log. */
import { type OutgoingHttpHeader, type OutgoingHttpHeaders, ServerResponse } from 'node:http';
import type { Random } from '#runtime/random.js';
import type { Rejection } from '../errors.js';
import { codingAgentOf, explanation, oneLineMessage } from './coding-agents.js';

/** The gateway's header. Providers' own `request-id` and `x-request-id` pass through unchanged. */
export const REQUEST_ID_HEADER = 'x-halo-request-id';
const ID_BYTES = 12;

type Headers = OutgoingHttpHeaders | OutgoingHttpHeader[];

export function newRequestId(random: Random): string {
  return `req_${Buffer.from(random.bytes(ID_BYTES)).toString('hex')}`;
}

/**
 * A response that adds the gateway's headers in `writeHead`. They cannot be set earlier, because
 * after `setHeader`, Node would merge repeated headers.
 */
export class IdentifiedResponse extends ServerResponse {
  requestId = '';
  /** Where users reach the Halos server, for links in errors. */
  serverUrl = '';
  /** Further headers of the gateway's own, as alternating names and values. */
  readonly ownHeaders: string[] = [];

  override writeHead(status: number, headers?: string | Headers): this {
    const all = Array.isArray(headers)
      ? [...headers, ...this.ownHeaders, REQUEST_ID_HEADER, this.requestId]
      : { ...(headers as OutgoingHttpHeaders), [REQUEST_ID_HEADER]: this.requestId };
    return super.writeHead(status, all);
  }
}

/** Adds a header to the provider's response, when that is relayed. */
export function addHeader(response: ServerResponse, name: string, value: string): void {
  (response as IdentifiedResponse).ownHeaders.push(name, value);
}

export function requestIdOf(response: ServerResponse): string {
  return (response as IdentifiedResponse).requestId;
}

/** Adds the ID to the message, which clients show. */
export function withRequestId(rejection: Rejection, id: string): Rejection {
  return rejection.withMessage(`${rejection.message} (request ${id})`);
}

/** Rewrites a rejection's message for this caller: with the request ID, and advice for an agent. */
export function forCaller(rejection: Rejection, response: ServerResponse): Rejection {
  const { requestId, serverUrl, req: request } = response as IdentifiedResponse;
  if (codingAgentOf(request) === undefined) return withRequestId(rejection, requestId);
  const line = response.headersSent ? undefined : oneLineMessage(request, rejection);
  if (line !== undefined) return rejection.withMessage(line);
  const explained = rejection.withMessage(explanation(request, rejection, requestId, serverUrl));
  return withRequestId(explained, requestId);
}
