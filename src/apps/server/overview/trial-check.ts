/** The overview's problem about `*.cedar.trial` files that are invalid. */
import { decisions } from '#actors/decisions/contract.js';
import type { OverviewContext } from './context.js';
import type { Problem } from './problem-codes.js';

export async function checkTrial({ ask }: OverviewContext): Promise<{ problems: Problem[] }> {
  const trial = await ask(decisions).trial({ flush: false });
  const issue = trial?.issues.find(({ severity }) => severity === 'error');
  if (issue === undefined) return { problems: [] };
  const problem = {
    code: 'policy_trial_invalid',
    severity: 'warning',
    title: 'The policy trial is invalid, so no call is tried',
    detail: `${issue.file}, line ${issue.line}: ${issue.message}`,
    nextStep: 'Fix or delete the trial file. The active policy is not affected.',
  } as const;
  return { problems: [problem] };
}
