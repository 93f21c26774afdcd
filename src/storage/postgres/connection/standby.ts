/**
 * Recognizes a synchronous standby that is missing. A commit then waits on the server until the
 * standby returns, whatever its timeouts are, and even if its client has disconnected. Each
 * abandoned commit would keep a connection slot, so no further write is sent.
 *
 * Halos never ends such a wait. The commit would become visible, although the standby lacks it.
 */
import { StoreError } from '../../store-error.js';
import type { CurrentServer } from './current-server.js';

/** Returns a row if a commit of this role, on any replica, has waited far longer than usual. */
export const FIND_WAITING_COMMIT = `
  SELECT 1 FROM pg_stat_activity
  WHERE datname = current_database() AND usename = current_user AND wait_event = 'SyncRep'
    AND query_start < clock_timestamp() - interval '1 second'
  LIMIT 1`;

/** The server routine that warns when a commit succeeds without the standby's confirmation. */
export const WAIT_ROUTINE = 'SyncRepWaitForLSN';

const CAUSE = 'The database is waiting for its synchronous standby';

/** The error of a write that was not sent. */
export function standbyMissingError(): StoreError {
  const advice = 'bring the standby back, or remove it from synchronous_standby_names';
  return new StoreError('store_unavailable', `${CAUSE}: ${advice}.`);
}

/** The error of a write that completes when the standby returns, or is lost in a failover. */
export function unconfirmedError(): StoreError {
  return new StoreError('outcome_unknown', `${CAUSE}, which has not confirmed this write.`);
}

/** Throws `store_unavailable` while the standby is missing. */
export function requireStandby({ rules }: CurrentServer): void {
  if (rules.awaitsStandby) throw standbyMissingError();
}
