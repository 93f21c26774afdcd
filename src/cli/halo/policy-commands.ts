/**
 * `halo policy check` and `test`, which need no server and suit a policy repository's CI, and
 * `show`, which retrieves the policy behind a decision in the audit log.
 */

import { join } from 'node:path';
import { policyFiles } from '../../actors/control/decisions/schemas.js';
import type { CommandGroup } from '../../command-line/command.js';
import { type CommandOutput, type CommandSpec, Offline } from '../../command-line/command.js';
import { printable } from '../../command-line/console.js';
import { parsePath } from '../../command-line/option-values.js';
import { readAs } from '../../command-line/read-response.js';
import type { ObservedNames } from '../../policy/names/name-check.js';
import type { Policy } from '../../policy/policy.js';
import type { PolicyIssue } from '../../policy/validation/issue.js';
import { CodedError } from '../../runtime/failure.js';

const CHECK: CommandSpec = {
  usage: 'check <DIR>',
  description: 'Validate a policy directory; with a server, also find names that match nothing',
  prepare: ({ words: [path = ''] }) => {
    const directory = parsePath('DIR', path);
    return new Offline(async (output, _, openApi) => {
      const { fetchObservedNames } = await import('./policy-names.js');
      return (await checkPolicy(directory, () => fetchObservedNames(openApi, output))).output;
    });
  },
};

const TEST: CommandSpec = {
  usage: 'test <DIR> [FILE]',
  description: 'Check the example requests in FILE (default: DIR/tests.yaml), without a server',
  prepare: ({ words: [path = '', file] }) => {
    const directory = parsePath('DIR', path);
    const tests = file === undefined ? join(directory, 'tests.yaml') : parsePath('FILE', file);
    return new Offline(async () => {
      const { policy, output } = await checkPolicy(directory);
      const { testPolicy } = await import('./policy-tests.js');
      return policy === undefined ? output : testPolicy(policy, tests);
    });
  },
};

const STARTER: CommandSpec = {
  usage: 'starter <DIR>',
  description: 'Write this release’s starter policy to a new directory, to compare it with yours',
  prepare: ({ words: [path = ''] }) => {
    const directory = parsePath('DIR', path);
    return new Offline(async () => (await import('./policy-starter.js')).writeStarter(directory));
  },
};

const SHOW: CommandSpec = {
  usage: 'show <digest>',
  description: 'Show the files of an accepted policy, by the digest in the audit log',
  prepare:
    ({ words: [digest = ''] }) =>
    async (api) => {
      const value = await api.get(`/api/v1/policies/${encodeURIComponent(digest)}`);
      const { files } = readAs(policyFiles, value);
      return { value, text: files.map(fileText).join('\n') };
    },
};

/** In help order. */
export const POLICY_COMMANDS: CommandGroup = {
  name: 'policy',
  description: 'Validate policies before deployment, and show accepted policies',
  commands: [CHECK, TEST, STARTER, SHOW],
};

function fileText({ name, text }: { readonly name: string; readonly text: string }): string {
  const lines = text.trimEnd().split(/\r?\n/);
  const shown = lines.map((line) => printable(line.replaceAll('\t', '  ')));
  return `--- ${printable(name)}\n${shown.join('\n')}\n`;
}

async function checkPolicy(
  directory: string,
  observe: () => Promise<ObservedNames | undefined> = async () => undefined,
): Promise<{ policy: Policy | undefined; output: CommandOutput }> {
  const { readPolicyDirectory } = await import('../../server/policy/policy-directory.js');
  const { SETTINGS_FILES, SETTINGS_NAMES } = await import('../../server/modules.js');
  const { acceptPolicy } = await import('../../policy/policy.js');
  const files = await readPolicyDirectory(directory).catch((error: Error) => {
    throw new CodedError('policy_unreadable', error.message);
  });
  const { withNameIssues } = await import('./policy-names.js');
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
  return { policy, output };
}
