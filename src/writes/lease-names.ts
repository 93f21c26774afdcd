/** The names of a process's leases. The holder of a lease does that work for all replicas. */

/** The main lease. Its holder sends the webhooks of access requests, among other tasks. */
export const CONTROLLER_LEASE = 'controller';

/** One for each sink, so that different replicas may forward to different sinks. */
export function auditExportLease(sink: string): string {
  return `audit-export-${sink}`;
}
