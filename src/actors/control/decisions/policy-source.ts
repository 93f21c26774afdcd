import type { Policy, PolicyOutcome } from '../../../policy/policy.js';

export interface PolicySource {
  /** The active policy of the thread that this one replaced. It is already audited. */
  readonly inherited?: Policy | undefined;
  /**
   * Polled. Returns undefined if nothing changed since the last call. A bad policy is an outcome,
   * not an error.
   */
  next(): Promise<PolicyOutcome | undefined>;
  /** Called in the same step in which a policy from `next` becomes active. */
  activated?(digest: string): void;
}
