import type { VNode } from 'preact';
import { useResource } from '../../api/resource.js';
import type { Overview } from '../../api/types.js';

/** The sidebar's count of pending approvals and access requests. */
export function Waiting(): VNode | null {
  const { pendingApprovals = 0, pendingRequests = 0 } =
    useResource<Overview>('/overview').data?.counts ?? {};
  const count = pendingApprovals + pendingRequests;
  return count === 0 ? null : <span class="count">{count > 99 ? '99+' : count}</span>;
}
