/** Validates a policy directory as the server does, and formats the result. */

import { SETTINGS_FILES, SETTINGS_NAMES } from '#apps/server/modules.js';
import { readPolicyDirectory } from '#apps/server/policy/policy-directory.js';
import type { CommandOutput } from '#cli/program/command.js';
import type { ObservedNames } from '#policy/names/name-check.js';
import { acceptPolicy, type Policy } from '#policy/policy.js';
import type { PolicyIssue } from '#policy/validation/issue.js';
import { CodedError } from '#runtime/failure.js';
import { withNameIssues } from './policy-names.js';

export async function checkPolicy(
  directory: string,
  observe: () => Promise<ObservedNames | undefined> = async () => undefined,
): Promise<{ policy: Policy | undefined; digest: string; output: CommandOutput }> {
  const files = await readPolicyDirectory(directory).catch((error: Error) => {
    throw new CodedError('policy_unreadable', error.message);
  });
  const { policy, digest, issues: found } = acceptPolicy(files, SETTINGS_FILES);
  const issues = policy ? withNameIssues(found, policy.names, await observe()) : found;
  const accepted = policy !== undefined;
  const lines = issues.map(
    ({ severity, code, file, line, column, message }: PolicyIssue) =>
      `${file}:${line}:${column}: ${severity}: ${message} (${code})`,
  );
  const settings = files.filter(({ name }) => SETTINGS_NAMES.includes(name));
  const settingsText = settings.map(({ name }) => `, ${name}`).join('');
  const verdict = accepted
    ? `accepted: ${policy.policies} policies${settingsText}, digest ${digest}`
    : `rejected: ${issues.filter(({ severity }) => severity === 'error').length} errors`;
  const output = {
    value: { accepted, digest, policies: policy?.policies ?? 0, issues },
    text: [...lines, verdict, ''].join('\n'),
    hasFailed: !accepted,
  };
  return { policy, digest, output };
}
