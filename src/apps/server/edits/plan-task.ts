/**
 * Plans a policy edit: applies it to a copy of the whole policy, validates the result, runs the
 * policy's tests, and returns the new text with a diff. It runs on a CPU pool.
 */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { createTwoFilesPatch } from 'diff';
import type { EditPlan, PolicyChange } from '#actors/edits/contract.js';
import { editOf } from '#actors/edits/file-edits.js';
import { textDigest } from '#actors/edits/text-digest.js';
import { editedBytes, ObsoleteChange } from '#delivery/file-edit.js';
import { readSettings } from '#policy/files/settings-file.js';
import { openPolicy } from '#policy/policy.js';
import { type CheckedPolicy, policyDigest } from '#policy/validation/check-policy.js';
import type { PolicyFile, PolicyIssue } from '#policy/validation/issue.js';
import { asChecked } from '#runtime/yaml/issue.js';
import { SETTINGS_FILES } from '../modules.js';
import { checkFiles } from '../policy/check-files.js';
import { failingTests } from '../policy/policy-tests.js';
import { ruleIssues, teamNamesOf, withoutReported } from '../policy/vanished-names.js';
import { sentenceOf } from './consequence.js';

export interface PlanInput {
  readonly path: string;
  readonly files: readonly PolicyFile[];
  readonly change: PolicyChange;
  /** The directory may lack one of these already, and the server then loads no edit. */
  readonly activeTeams: readonly string[];
}

export interface PlannedEdit {
  readonly plan: EditPlan;
  /** The validation of the edited policy, which loading it need not repeat. */
  readonly after: CheckedPolicy;
}

type Findings = Pick<EditPlan, 'errors' | 'notes'>;

/** The most errors, and the most notes, in a plan. */
const LISTED_MAX = 20;

/** Returns the plan, or a string that says why the file cannot take the change. */
export async function planEdit(input: PlanInput): Promise<PlannedEdit | string> {
  const { path, files, change, activeTeams } = input;
  const edit = editOf(change);
  const { file, summary } = edit;
  const { text: original = '', fault } = files.find(({ name }) => name === file) ?? {};
  if (fault !== undefined) return `${file}: ${fault.message}`;
  let text: string | undefined;
  try {
    text = (
      await editedBytes(edit, Buffer.from(original), async () => Buffer.alloc(0))
    )?.toString();
  } catch (error) {
    if (error instanceof ObsoleteChange) return error.message;
    throw error;
  }
  if (text === undefined) return `this would not change ${file}`;
  const after = checkFiles([...files.filter(({ name }) => name !== file), { name: file, text }]);
  // The unedited policy is validated only if there are warnings or failed tests to compare with.
  // Usually there are none, which saves half of the time.
  let checkedBefore: CheckedPolicy | undefined;
  const before = (): CheckedPolicy => {
    checkedBefore ??= checkFiles(files);
    return checkedBefore;
  };
  const findings = [
    issuesOf(after, before, file, activeTeams),
    await testsOf(join(path, 'tests.yaml'), after, before),
  ];
  const patch = createTwoFilesPatch(
    `a/${file}`,
    `b/${file}`,
    original,
    text,
    undefined,
    undefined,
    { context: 2 },
  );
  const plan: EditPlan = {
    checked: {
      change,
      file,
      summary,
      before: textDigest(original),
      after: textDigest(text),
      policy: policyDigest(files),
    },
    text,
    diff: patch.slice(patch.indexOf('--- ')),
    errors: findings.flatMap(({ errors }) => errors).slice(0, LISTED_MAX),
    notes: [...notesOn(change, after), ...findings.flatMap(({ notes }) => notes)].slice(
      0,
      LISTED_MAX,
    ),
    settings: { before: readSettings(files, SETTINGS_FILES, []), after: after.ready?.settings },
  };
  return { plan, after };
}

/** All errors, and the mistakes and warnings that are new. An old mistake blocks no edit. */
function issuesOf(
  { issues: found, ready }: CheckedPolicy,
  before: () => CheckedPolicy,
  edited: string,
  activeTeams: readonly string[],
): Findings {
  const namesBefore = () => {
    const { listed, declared } = teamNamesOf(before().ready);
    return { listed: [...listed, ...activeTeams], declared };
  };
  const ofRules = ready === undefined ? [] : ruleIssues(namesBefore, ready);
  const isNew = ({ file, message }: PolicyIssue): boolean =>
    !before().issues.some((one) => one.file === file && one.message === message);
  const textOf = (issue: PolicyIssue): string => {
    const { file, line, message } = issue;
    // The form is where an issue in the edit itself is corrected, so its line would not help.
    const where = file === edited && isNew(issue) ? '' : ` See line ${line} of ${file}.`;
    return sentenceOf(message) + where;
  };
  const own = found.filter((issue) => issue.severity === 'error' || isNew(issue));
  const added = [...own, ...withoutReported(ofRules, own)].map(asChecked);
  return {
    errors: added.filter(({ severity }) => severity === 'error').map(textOf),
    notes: added.filter(({ severity }) => severity !== 'error').map(textOf),
  };
}

/** Reports the tests that the change would break. A test that already fails blocks nothing. */
async function testsOf(
  path: string,
  after: CheckedPolicy,
  before: () => CheckedPolicy,
): Promise<Findings> {
  const failuresOf = async (checked: CheckedPolicy) => {
    const { policy } = openPolicy(checked);
    return policy !== undefined && existsSync(path) ? failingTests(policy, path) : [];
  };
  try {
    const failures = await failuresOf(after);
    const earlier = failures.length === 0 ? [] : await failuresOf(before());
    const errors = failures
      .filter(({ test }) => !earlier.some((one) => one.test === test))
      .map(
        ({ test, request, expected, result, reasons }) =>
          `Test ${test} of tests.yaml (${request}) would fail: ` +
          `expected ${expected}, got ${result}` +
          (reasons.length === 0 ? '.' : ` (${reasons.join(', ')}).`),
      );
    return { errors, notes: [] };
  } catch (error) {
    return { errors: [], notes: [`The policy’s tests cannot run: ${(error as Error).message}`] };
  }
}

function notesOn({ team, hooks }: PolicyChange, { ready }: CheckedPolicy): string[] {
  if (ready === undefined) return [];
  if (hooks) return [`While Halos is unreachable, hooks will ${ready.hooks.onOutage} tool calls.`];
  if (team === undefined || team.action === 'update') return [];
  const rules = ready.policies.filter(({ text }) =>
    text.includes(`Team::${JSON.stringify(team.name)}`),
  );
  const effect = team.action === 'remove' ? 'no longer match' : 'now match';
  const ids = rules.map(({ id }) => id).join(', ');
  return ids === '' ? [] : [`These rules name the team, and will ${effect} its members: ${ids}.`];
}
