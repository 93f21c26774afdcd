/** The ID under which a client groups the calls of one conversation. */
import type { IncomingMessage } from 'node:http';

/** Any client can send the first. The others are those of Claude Code and of Codex's versions. */
const HEADERS = ['x-halo-session', 'x-claude-code-session-id', 'session-id', 'session_id'];
const SESSION_ID = /^[!-~]{1,128}$/;

/** Untrusted, so combine it with the caller wherever it is a key. Visible ASCII, or undefined. */
export function clientSession({ headers }: Pick<IncomingMessage, 'headers'>): string | undefined {
  for (const name of HEADERS) {
    const value = headers[name];
    if (typeof value === 'string' && SESSION_ID.test(value)) return value;
  }
  return undefined;
}
