/** The interface through which the decisions actor gets new versions of the policy directory. */

import type { Policy, PolicyOutcome } from '#policy/policy.js';

export interface PolicySource {
  /** The active policy of the thread that this one replaced. It is already audited. */
  readonly inherited?: Policy | undefined;
  /**
   * Is polled for a new version, and returns undefined if nothing changed since the last call. A
   * bad policy is an outcome, not an error.
   */
  next(): Promise<PolicyOutcome | undefined>;
  /** Called as soon as an outcome of `next` is audited and, if it has a policy, active. */
  noted?(outcome: PolicyOutcome): void;
}
