/**
 * A job's approval request is pending only while its hook waits. A runner can be killed without
 * any notice, so the request has a lease, which the hook's polls renew. The document expires with
 * the lease, which ends the request on replicas of every release.
 */
import type { Party } from '#audit/format/event.js';
import type { KillHistory } from '../kill-history.js';

/**
 * The lease outlasts a server restart, and the model call after which an agent repeats a command.
 */
export const WAIT_LEASE_MS = 30_000;
/** A hook polls every second, and only one poll in this long causes a write. */
const RENEWED_EVERY_MS = 10_000;

export interface JobWait {
  readonly openedAtMs: number;
  /** The job's workload, agent and teams. A kill of any of them ends the request. */
  readonly parties: readonly Party[];
  /** When the hook stops waiting. Absent, like the lease, for a hook of release 1.6. */
  readonly untilMs?: number;
  readonly leaseUntilMs?: number;
}

interface WaitingRequest {
  readonly status: string;
  readonly wait?: JobWait;
}

/** The times for a hook that begins to wait now. */
export function waitTimes(
  waitMs: number | undefined,
  nowMs: number,
): Pick<JobWait, 'untilMs' | 'leaseUntilMs'> {
  if (waitMs === undefined) return {};
  return { untilMs: nowMs + waitMs, leaseUntilMs: nowMs + WAIT_LEASE_MS };
}

export function isRenewalDue({ status, wait }: WaitingRequest, nowMs: number): boolean {
  const renewedAtMs = (wait?.leaseUntilMs ?? Infinity) - WAIT_LEASE_MS;
  return status === 'pending' && nowMs - renewedAtMs >= RENEWED_EVERY_MS;
}

/** Whether a pending request has lost its hook, or its job was killed. */
export function isAbandoned(
  { status, wait }: WaitingRequest,
  kills: KillHistory,
  nowMs: number,
): boolean {
  if (status !== 'pending' || wait === undefined) return false;
  const { openedAtMs, parties, leaseUntilMs = Infinity } = wait;
  return nowMs >= leaseUntilMs || kills.hasAnySince(openedAtMs, parties);
}
