/** Classifies why a kill list connection ended, which decides how soon `Follower` reconnects. */

import { fromJson } from '../../runtime/json.js';

const CLOSE_TOKEN_REVOKED = 4403;

export interface Disconnect {
  readonly code: number;
  readonly reason: string;
  readonly isRejected?: boolean;
  /** A different token might be accepted immediately. */
  readonly byToken?: boolean;
  readonly serverDelayMs?: number;
}

/** Classifies a failed WebSocket upgrade, as a rejected token or a transient error. */
export function disconnectFromStatus(
  status: number,
  serverDelayMs: number | undefined,
): Disconnect {
  return {
    code: status,
    reason: `the server returned ${status}`,
    isRejected: status === 401 || status === 403,
    // 429 follows too many rejected attempts, but does not apply to a valid token.
    byToken: status === 401 || status === 403 || status === 429,
    ...(serverDelayMs === undefined ? {} : { serverDelayMs }),
  };
}

/** Classifies a close by the server. With 1012 and 1013, the reason may specify a retry delay. */
export function disconnectFromClose(code: number, reason: string): Disconnect {
  const disconnect = {
    code,
    reason,
    isRejected: code === CLOSE_TOKEN_REVOKED,
    byToken: code === CLOSE_TOKEN_REVOKED,
  };
  try {
    const { retryAfterMs } = fromJson(reason) as { retryAfterMs?: unknown };
    return typeof retryAfterMs === 'number'
      ? { ...disconnect, serverDelayMs: retryAfterMs }
      : disconnect;
  } catch {
    return disconnect;
  }
}
