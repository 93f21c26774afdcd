/** The success response of forward authentication, which is built once for a credential. */

import { type CompleteResponse, ResponseHead } from '../response/response.js';

export interface Allowed extends CompleteResponse {
  readonly body: string;
}

const JSON_TYPE = { 'content-type': 'application/json' };
const NO_STORE = { 'cache-control': 'no-store' };

/**
 * Builds the response that lets a request pass. `identity` holds the headers that name the caller,
 * in visible ASCII, and `body` is JSON.
 */
export function allowedResponse(identity: Readonly<Record<string, string>>, body: string): Allowed {
  return { head: new ResponseHead(200, JSON_TYPE, identity, NO_STORE), body };
}
