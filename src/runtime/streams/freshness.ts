/**
 * The timings that guarantee that a revoked credential stops working on every replica as soon as
 * the revocation is acknowledged, although replicas cache authentications. The server and the
 * simulation share them.
 */

/**
 * The read lease: for this long after a catch-up read began, cached authentications stay valid
 * without another. It is far longer than a catch-up read takes, so it can be renewed without a gap.
 */
export const READ_LEASE_MS = 20;
/**
 * The commit wait: a write that revokes access is acknowledged this long after its commit. By then,
 * every earlier read lease has expired, so a request that starts after the acknowledgment sees the
 * revocation on every replica. It is longer than the lease, because a timer may fire a millisecond
 * early and clocks run at slightly different rates.
 */
export const COMMIT_WAIT_MS = 25;

/**
 * The maximum age of a successful authentication, from the start of its catch-up read. It keeps a
 * suspended and resumed process from allowing a request on old state. A second is far longer than a
 * slow catch-up read, and far shorter than an operator takes to revoke and then check.
 */
export const FRESHNESS_MAX_MS = 1000;

/**
 * Whether a response rests on state that is too old. Both times are monotonic, and `nowMs` must be
 * read just before the response is sent. A `freshSinceMs` of 0 marks a response that cannot become
 * stale.
 */
export function isStale(freshSinceMs: number, nowMs: number): boolean {
  return freshSinceMs !== 0 && nowMs - freshSinceMs > FRESHNESS_MAX_MS;
}
