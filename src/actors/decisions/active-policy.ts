/** The active policy, as the Policy screen describes it. */
import type { HookSettings } from '#policy/files/halos-file.js';
import type { Policy } from '#policy/policy.js';
import type { Rule } from '#policy/rules.js';
import type { Store } from '#storage/store.js';
import { hookSettingsOf } from './hooks/evaluation.js';
import { type ArchivedPolicy, POLICY_INDEX } from './policy-history.js';

export interface ActivePolicy {
  readonly digest: string;
  /** When a replica last accepted it. */
  readonly acceptedAtMs: number | undefined;
  /** Null unless the policy decides local actions. */
  readonly hooks: HookSettings | null;
  readonly rules: readonly Rule[];
}

export async function activePolicy(
  store: Store,
  policy: Policy | undefined,
): Promise<ActivePolicy | null> {
  if (policy === undefined) return null;
  const { digest } = policy;
  const [index] = await store.documents([POLICY_INDEX]);
  const archived = JSON.parse(index?.body ?? '[]') as readonly ArchivedPolicy[];
  const acceptedAtMs = archived.find((one) => one.digest === digest)?.atMs;
  return { digest, acceptedAtMs, hooks: hookSettingsOf(policy), rules: policy.rules() };
}
