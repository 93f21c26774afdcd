/** The names of a process's leases. The holder of a lease does that work for all replicas. */

/** The main lease. Its holder sends the webhooks of access requests, among other tasks. */
export const CONTROLLER_LEASE = 'controller';

/** Claimed only by the replicas that have an archive directory. */
export const AUDIT_ARCHIVE_LEASE = 'audit-archive';

/** One for each sink, so that different replicas may forward to different sinks. */
export function auditExportLease(sink: string): string {
  return `audit-export-${sink}`;
}
