/**
 * In-memory leases, for single-process backends, where no holder outlives the table. Uses the same
 * rows and rules as `postgres/tables/leases.ts`.
 */
import type { ClaimedLease, Fence, LeaseClaim, LeaseRow } from '#runtime/leases/lease.js';

/** The prefix of a KV row that requests a step-down. Its value is the term's fencing token. */
export const STEP_DOWN_PREFIX = 'lease-step-down/';

interface HeldLease extends Fence {
  readonly expiresAtMs: number;
}

/** Implements the rules of `LeaseStore`. The caller passes the storage time. */
export class LeaseTable {
  private readonly rows = new Map<string, HeldLease>();

  /** The caller fills in `stepDownToken`. */
  claim({ lease, holder }: LeaseClaim, ttlMs: number, nowMs: number): ClaimedLease {
    const row = this.rows.get(lease);
    const isLive = row !== undefined && row.expiresAtMs > nowMs;
    if (isLive && row.holder !== holder) {
      const { token, expiresAtMs } = row;
      const remainingMs = expiresAtMs - nowMs;
      return {
        lease,
        granted: false,
        holder: row.holder,
        token,
        remainingMs,
        stepDownToken: null,
      };
    }
    // Based on the time, so that fencing tokens do not repeat after the table is lost in a restart.
    const token = isLive ? row.token : Math.max((row?.token ?? 0) + 1, Math.floor(nowMs));
    this.rows.set(lease, { lease, holder, token, expiresAtMs: nowMs + ttlMs });
    return { lease, granted: true, holder, token, remainingMs: ttlMs, stepDownToken: null };
  }

  /** Returns whether the fence matched the row. */
  release(fence: Fence, nowMs: number): boolean {
    const row = this.rows.get(fence.lease);
    if (row === undefined || row.holder !== fence.holder || row.token !== fence.token) return false;
    this.rows.set(fence.lease, { ...row, expiresAtMs: nowMs });
    return true;
  }

  /** Whether a write with this fence is allowed. */
  holds({ lease, holder, token }: Fence, nowMs: number): boolean {
    const row = this.rows.get(lease);
    if (row === undefined || row.expiresAtMs <= nowMs) return false;
    return row.holder === holder && row.token === token;
  }

  /** Sorted by name, including expired leases. */
  list(nowMs: number): LeaseRow[] {
    return [...this.rows.values()]
      .map(({ lease, holder, token, expiresAtMs }) => {
        return { lease, holder, token, remainingMs: expiresAtMs - nowMs };
      })
      .sort((a, b) => (a.lease < b.lease ? -1 : 1));
  }

  /** Simulates a failover that lost the row. */
  forget(lease: string): void {
    this.rows.delete(lease);
  }
}

export function stepDownToken(value: string | undefined): number | null {
  return value === undefined ? null : Number(value);
}
