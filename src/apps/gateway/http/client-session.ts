/** The ID under which a client groups the calls of one conversation. */
import type { IncomingMessage } from 'node:http';
import { ALL_GATEWAY_PARTS } from '#coding-agents/registry/gateway.js';

/** Any client can send the first. */
const HEADERS = ['x-halo-session', ...ALL_GATEWAY_PARTS.flatMap((part) => part.sessionHeaders)];
const SESSION_ID = /^[!-~]{1,128}$/;

/** Untrusted, so combine it with the caller wherever it is a key. Visible ASCII, or undefined. */
export function clientSession({ headers }: Pick<IncomingMessage, 'headers'>): string | undefined {
  for (const name of HEADERS) {
    const value = headers[name];
    if (typeof value === 'string' && SESSION_ID.test(value)) return value;
  }
  return undefined;
}
