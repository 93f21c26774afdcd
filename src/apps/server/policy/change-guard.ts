/** Decides whether a running server may replace its active policy with a valid new one. */
import { budgets } from '#actors/budgets/contract.js';
import { mayCountTeams } from '#actors/budgets/override-scan.js';
import { acceptedDigests } from '#actors/decisions/policy-history.js';
import type { SettingsByFile } from '#policy/files/settings-file.js';
import type { CheckedPolicy } from '#policy/validation/check-policy.js';
import type { PolicyIssue } from '#policy/validation/issue.js';
import type { Ask } from '#runtime/actors/contract.js';
import type { Store } from '#storage/store.js';
import {
  budgetsIn,
  overrideIssues,
  ruleIssues,
  teamNamesOf,
  teamsIn,
  teamsMissing,
} from './vanished-names.js';

/** Returns the errors that reject the change. Rejects if storage cannot be read. */
export type ChangeGuard = (active: CheckedPolicy, next: CheckedPolicy) => Promise<PolicyIssue[]>;

export function changeGuard(ask: Ask, store: Pick<Store, 'documents'>): ChangeGuard {
  return async (active, next) => {
    if (active.ready === undefined || next.ready === undefined) return [];
    const issues = [
      ...ruleIssues(() => teamNamesOf(active.ready), next.ready),
      ...(await storedOverrideIssues(ask, active.ready.settings, next.ready.settings)),
    ];
    if (issues.length === 0) return [];
    // A replica that starts has nothing to compare with, and accepts the policy. The others follow
    // it, because a restriction that only some replicas enforce protects no one.
    const digests = await acceptedDigests(store);
    const position = digests.indexOf(next.digest);
    return position >= 0 && position < digests.indexOf(active.digest) ? [] : issues;
  };
}

/** Reads the overrides that a change of the active settings could end, and returns the errors. */
export async function storedOverrideIssues(
  ask: Ask,
  active: SettingsByFile,
  next: SettingsByFile,
): Promise<PolicyIssue[]> {
  const losesTeam = teamsMissing(teamsIn(active), teamsIn(next)).length > 0;
  const affected = [...budgetsIn(active).values()]
    .filter((one) => !budgetsIn(next).has(one.name) || (losesTeam && mayCountTeams(one)))
    .map(({ name }) => name);
  if (affected.length === 0) return [];
  return overrideIssues(teamsIn(active), next, await ask(budgets).overrides(affected));
}
