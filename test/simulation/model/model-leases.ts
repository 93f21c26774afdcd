/** The leases of a `ModelDatabase`, for one simulated process's elector. */
import type { ClaimedLease, Fence, LeaseClaim, LeaseStore } from '#runtime/leases/lease.js';
import { STEP_DOWN_PREFIX, stepDownToken } from '#storage/lease-table.js';
import type { ModelDatabase } from './model-database.js';
import type { ModelHooks } from './model-store.js';

/** Takes the same hooks as a `ModelStore`, to delay, fail or lose a claim. */
export class ModelLeases implements LeaseStore {
  readonly isHinted = false;

  constructor(
    private readonly database: ModelDatabase,
    private readonly hooks: ModelHooks = {},
  ) {}

  async claim(claims: readonly LeaseClaim[], ttlMs: number): Promise<ClaimedLease[]> {
    await this.hooks.before?.('leases');
    const nowMs = this.database.nowMs();
    const answers = claims.map((claim) => ({
      ...this.database.leases.claim(claim, ttlMs, nowMs),
      stepDownToken: stepDownToken(
        this.database.tables.value(STEP_DOWN_PREFIX + claim.lease, nowMs)?.value,
      ),
    }));
    await this.hooks.after?.('leases');
    return answers;
  }

  async release(fences: readonly Fence[]): Promise<void> {
    await this.hooks.before?.('leases');
    for (const fence of fences) this.database.leases.release(fence, this.database.nowMs());
    await this.hooks.after?.('leases');
  }

  onHint(): void {
    // No notifications: simulated candidates poll, which is the slower path.
  }

  async close(): Promise<void> {
    // Other processes still use the database.
  }
}
