/** The active policy, as the Policy screen describes it. */

import type { HookSettings } from '#policy/files/halos-file.js';
import type { Policy } from '#policy/policy.js';
import { fromJson } from '#runtime/json.js';
import type { Store } from '#storage/store.js';
import type { ActivePolicy } from './contract.js';
import { type ArchivedPolicy, POLICY_INDEX } from './policy-history.js';

export async function activePolicy(
  store: Store,
  policy: Policy | undefined,
  hooks: HookSettings | null,
): Promise<ActivePolicy | null> {
  if (policy === undefined) return null;
  const { digest } = policy;
  const [index] = await store.documents([POLICY_INDEX]);
  const archived = fromJson(index?.body ?? '[]') as readonly ArchivedPolicy[];
  const entry = archived.find((one) => one.digest === digest);
  const acceptedAtMs = entry?.sinceMs ?? entry?.atMs;
  return { digest, acceptedAtMs, hooks, rules: policy.rules };
}
