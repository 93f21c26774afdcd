import type { ConnectionTimeouts } from '#http/front/connection-watch.js';

/**
 * How long an idle connection stays open. Most load balancers close theirs first, at 60 seconds.
 */
export const KEEP_ALIVE_MS = 75_000;

/** The timeouts of the gateway's listeners. Node also allows a request five minutes to arrive. */
export const CONNECTION_TIMEOUTS: ConnectionTimeouts = {
  receivingMs: KEEP_ALIVE_MS + 5_000,
  // If a request offers an upgrade and its body is malformed, Node reports no error, and the body
  // never ends. Stray bytes must not keep that connection open, and real uploads are far faster.
  bodyBytesMin: 1_024,
  sendingMs: 60_000,
  // A call has its own deadlines, and a user may suspend a client in the middle of a stream.
  streamingMs: Number.POSITIVE_INFINITY,
};
