import type { Policy, PolicyOutcome } from '../../../policy/policy.js';

export interface PolicySource {
  /** The active policy of the thread that this one replaced. It is already audited. */
  readonly inherited?: Policy | undefined;
  /**
   * Polled. Returns undefined if nothing changed since the last call. A bad policy is an outcome,
   * not an error. `inForce` is the active policy's digest.
   */
  next(inForce?: string): Promise<PolicyOutcome | undefined>;
}
