/** Every response names its request, so that an operator can find the call in the activity log. */
import { type OutgoingHttpHeader, type OutgoingHttpHeaders, ServerResponse } from 'node:http';
import type { Random } from '../../runtime/random.js';
import { Rejection } from '../errors.js';

/** Providers' own `request-id` and `x-request-id` pass through unchanged. */
export const REQUEST_ID_HEADER = 'x-halo-request-id';
const ID_BYTES = 12;

type Headers = OutgoingHttpHeaders | OutgoingHttpHeader[];

export function newRequestId(random: Random): string {
  return `req_${Buffer.from(random.bytes(ID_BYTES)).toString('hex')}`;
}

/** Adds the header in `writeHead`. After `setHeader`, Node would merge repeated headers. */
export class IdentifiedResponse extends ServerResponse {
  requestId = '';

  override writeHead(status: number, headers?: string | Headers): this {
    const all = Array.isArray(headers)
      ? [...headers, REQUEST_ID_HEADER, this.requestId]
      : { ...(headers as OutgoingHttpHeaders), [REQUEST_ID_HEADER]: this.requestId };
    return super.writeHead(status, all);
  }
}

export function requestIdOf(response: ServerResponse): string {
  return (response as IdentifiedResponse).requestId;
}

/** Adds the ID to the message, which clients show. A copy, as one rejection can end many calls. */
export function withRequestId({ code, message, headers }: Rejection, id: string): Rejection {
  return new Rejection(code, `${message} (request ${id})`, headers);
}
