/** What this process knows of leader election, for `/v1/status` and metrics. */

import type { MetricFamily } from '#http/metrics/families.js';
import type { LeaseInfo } from '#runtime/leases/elector.js';
import { CONTROLLER_LEASE } from '#storage/writes/lease-names.js';

export interface LeaseStatus {
  readonly lease: string;
  readonly isLeader: boolean;
  /** The holder's ID, which starts with its replica ID; '' if unknown. */
  readonly holder: string;
  readonly token: number;
  /** The remaining time at the last storage response, minus the time elapsed since. */
  readonly remainingMs: number;
}

/** Returns every lease, and the controller lease as `leader`. `nowMs` is on the monotonic clock. */
export function leaderStatus(
  infos: readonly LeaseInfo[],
  nowMs: number,
): { leader: LeaseStatus | null; leases: readonly LeaseStatus[] } {
  const leases = infos.map(({ lease, isLeader, holder, token, answeredMs, remainingMs }) => ({
    lease,
    isLeader,
    holder,
    token,
    remainingMs: Math.max(0, Math.round(remainingMs - (nowMs - answeredMs))),
  }));
  return { leader: leases.find(({ lease }) => lease === CONTROLLER_LEASE) ?? null, leases };
}

export function leaseFamilies(infos: readonly LeaseInfo[]): MetricFamily[] {
  return [
    {
      name: 'halo_leader',
      help: '1 if this replica holds the lease, otherwise 0.',
      type: 'gauge',
      samples: infos.map(({ lease, isLeader }) => ({
        labels: { lease },
        value: isLeader ? 1 : 0,
      })),
    },
    {
      name: 'halo_leader_changes_total',
      help: 'New terms of the lease observed by this replica, whichever replica holds them.',
      type: 'counter',
      samples: infos.map(({ lease, changes }) => ({ labels: { lease }, value: changes })),
    },
  ];
}
