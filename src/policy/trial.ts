/**
 * Validates a *trial*: rules in files named `NAME.cedar.trial`, which are evaluated on real calls
 * without affecting them. The *proposed* policy is the active one, with each such file as
 * `NAME.cedar`.
 */

import { newCedar } from './engine/cedar.js';
import { TRIAL_SUFFIX } from './files/file-names.js';
import type { RULE_CHANGES } from './rules.js';
import { readPolicies } from './validation/cedar-source.js';
import { type CheckedPolicy, policyDigest } from './validation/check-policy.js';
import type { PolicyFile, PolicyIssue } from './validation/issue.js';

export interface RuleChange {
  readonly id: string;
  readonly change: (typeof RULE_CHANGES)[number];
}

export interface TrialSummary {
  /** A digest of the trial files and those that they replace. Other edits keep the counts. */
  readonly id: string;
  readonly files: readonly string[];
  /** The proposed policy's errors, or the warnings in the trial files. */
  readonly issues: readonly PolicyIssue[];
  readonly changes: readonly RuleChange[];
}

export interface CheckedTrial {
  readonly summary: TrialSummary;
  readonly proposed: CheckedPolicy;
}

/** Builds and validates the proposed policy. `active` must be the files of a valid policy. */
export function checkTrial(
  active: readonly PolicyFile[],
  trials: readonly PolicyFile[],
  check: (files: readonly PolicyFile[]) => CheckedPolicy,
): CheckedTrial {
  const files = trials.map(({ name }) => name).sort();
  const isOnTrial = (name: string): boolean => files.includes(name + TRIAL_SUFFIX);
  const replaced = active.filter(({ name }) => isOnTrial(name));
  const kept = active.filter(({ name }) => !isOnTrial(name));
  const renamed = trials.map((file) =>
    file.fault ? file : { ...file, name: file.name.slice(0, -TRIAL_SUFFIX.length) },
  );
  const checked = check([...kept, ...renamed]);
  const located = checked.issues.map((issue) =>
    isOnTrial(issue.file) ? { ...issue, file: issue.file + TRIAL_SUFFIX } : issue,
  );
  const summary = {
    id: policyDigest([...replaced, ...trials]),
    files,
    issues: located.filter(({ severity, file }) => severity === 'error' || files.includes(file)),
    changes: checked.ready === undefined ? [] : changesBetween(replaced, renamed),
  };
  return { summary, proposed: { ...checked, issues: located } };
}

function changesBetween(
  active: readonly PolicyFile[],
  trials: readonly PolicyFile[],
): RuleChange[] {
  const cedar = newCedar();
  const rulesIn = (files: readonly PolicyFile[]): Map<string, string> =>
    new Map(readPolicies(cedar, files, []).map(({ id, json }) => [id, JSON.stringify(json)]));
  const before = rulesIn(active);
  const after = rulesIn(trials);
  return [...new Set([...after.keys(), ...before.keys()])].flatMap((id): RuleChange[] => {
    if (!before.has(id)) return [{ id, change: 'added' }];
    if (!after.has(id)) return [{ id, change: 'removed' }];
    return before.get(id) === after.get(id) ? [] : [{ id, change: 'changed' }];
  });
}
