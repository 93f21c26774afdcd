import type { VNode } from 'preact';
import { api } from '../../api/client.js';
import { useResource } from '../../api/resource.js';

/** The sidebar's count of pending approvals and access requests. */
export function Waiting(): VNode | null {
  const { pendingApprovals = 0, pendingRequests = 0 } =
    useResource(api('GET /api/v1/overview')).data?.counts ?? {};
  const count = pendingApprovals + pendingRequests;
  return count === 0 ? null : <span class="count">{count > 99 ? '99+' : count}</span>;
}
