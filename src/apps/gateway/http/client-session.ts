/** Reads the session ID, under which a client groups the calls of one conversation. */
import type { IncomingMessage } from 'node:http';
import { ALL_GATEWAY_PARTS } from '#coding-agents/registry/gateway.js';

/** The headers that can carry the ID: Halos's own, which any client can send, and the agents'. */
const HEADERS = ['x-halo-session', ...ALL_GATEWAY_PARTS.flatMap((part) => part.sessionHeaders)];
const SESSION_ID = /^[!-~]{1,128}$/;

/** Returns the ID if it is valid. It is untrusted, so combine it with the caller in any key. */
export function clientSession({ headers }: Pick<IncomingMessage, 'headers'>): string | undefined {
  for (const name of HEADERS) {
    const value = headers[name];
    if (typeof value === 'string' && SESSION_ID.test(value)) return value;
  }
  return undefined;
}
