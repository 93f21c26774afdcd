import type { Readiness } from '#http/routes/probe-routes.js';
import { isFullDiskCondition } from '#runtime/files/disk-full.js';

/**
 * Whether each response closes its connection. A load balancer leaves open connections on an
 * unready replica, so only a new one can reach another. That does not help with a full disk, which
 * all replicas share, and under overload it would add a handshake to every request.
 */
export function shedsConnections({ ready, condition, isOnlyBusy }: Readiness): boolean {
  return !ready && !isOnlyBusy && !isFullDiskCondition(condition);
}
