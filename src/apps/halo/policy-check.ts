/** Validates a policy directory as the server does, and formats the result. */

import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { SETTINGS_NAMES } from '#apps/server/modules.js';
import { checkFiles } from '#apps/server/policy/check-files.js';
import { readPolicyDirectory } from '#apps/server/policy/policy-directory.js';
import { withoutReported } from '#apps/server/policy/vanished-names.js';
import type { ServedModels } from '#client/admissions/model-lists.js';
import type { Api } from '#command-line/api/api.js';
import { findSetupDirectory } from '#command-line/api/local-server.js';
import type { CommandOutput } from '#command-line/program/command.js';
import type { ObservedNames } from '#policy/names/name-check.js';
import { openPolicy, type Policy } from '#policy/policy.js';
import type { ReadyPolicy } from '#policy/validation/check-policy.js';
import type { PolicyIssue } from '#policy/validation/issue.js';
import { CodedError } from '#runtime/failure.js';
import { counted } from '#runtime/text/plural.js';
import { asChecked } from '#runtime/yaml/issue.js';
import { modelListIssues } from './policy-gateway.js';
import { issueLine } from './policy-issues.js';
import { withNameIssues } from './policy-names.js';
import { vanishedNameIssues } from './policy-vanished.js';
import { unchargedBudgetIssues } from './uncharged-budgets.js';

export interface PolicyCheck {
  /** Undefined if a server would not load it. One with mistakes loads, but fails the check. */
  readonly policy: Policy | undefined;
  readonly ready: ReadyPolicy | undefined;
  readonly digest: string;
  readonly issues: readonly PolicyIssue[];
  readonly observed: ObservedNames | undefined;
  readonly output: CommandOutput;
}

/**
 * Checks the active policy, without the files on trial. With a server, `observe` and `fetchServed`
 * supply the names and models for additional warnings, and `openApi` its overrides.
 */
export async function checkPolicy(
  directory: string,
  observe: () => Promise<ObservedNames | undefined> = async () => undefined,
  fetchServed: () => Promise<ServedModels> = async () => [],
  openApi: () => Promise<Api | undefined> = async () => undefined,
): Promise<PolicyCheck> {
  const files = await readPolicyDirectory(directory).catch((error: Error) => {
    throw new CodedError('policy_unreadable', error.message + nearbySetupAdvice(directory));
  });
  const checked = checkFiles(files);
  const { ready } = checked;
  const { policy, digest, issues: found } = openPolicy(checked);
  const observed = policy && (await observe());
  const api = observed && (await openApi());
  const vanished = ready && api ? await vanishedNameIssues(ready, api) : [];
  const all = policy
    ? [
        ...withoutReported(vanished, found),
        ...withNameIssues(found, policy.names, observed),
        ...modelListIssues(policy, files, observed ? await fetchServed() : []),
        ...(await unchargedBudgetIssues(policy, files, resolve(directory), api)),
      ]
    : found;
  const issues = all.map(asChecked);
  const errors = issues.filter(({ severity }) => severity === 'error').length;
  const accepted = policy !== undefined && errors === 0;
  const lines = issues.map(issueLine);
  const settings = files.filter(({ name }) => SETTINGS_NAMES.includes(name));
  const settingsText = settings.map(({ name }) => `, ${name}`).join('');
  const verdict = accepted
    ? `accepted: ${policy.policies} policies${settingsText}, digest ${digest}`
    : `rejected: ${counted(errors, 'error')}`;
  const output = {
    value: { accepted, digest, policies: policy?.policies ?? 0, issues },
    text: [...lines, verdict, ''].join('\n'),
    hasFailed: !accepted,
  };
  return { policy, ready, digest, issues, observed, output };
}

/** Suggests the nearby setup's directory of that name, for a path that is relative to the setup. */
function nearbySetupAdvice(directory: string): string {
  const setup = existsSync(directory) ? undefined : findSetupDirectory();
  if (setup === undefined) return '';
  const meant = join(setup, directory);
  return existsSync(meant) ? `. Did you mean ${meant}?` : '';
}
