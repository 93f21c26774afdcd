/** Overview problems about devices whose coding agents run without their hook. */
import { decisions } from '#actors/decisions/contract.js';
import type { Info } from '#http/schema/info.js';
import type { OverviewContext } from './context.js';
import type { overviewProblem } from './schemas.js';

type Problem = Info<typeof overviewProblem>;

/** Devices reported individually. One summary problem covers the rest. */
const NAMED_MAX = 10;

export async function checkHooks({ ask }: OverviewContext): Promise<{ problems: Problem[] }> {
  const missing = await ask(decisions).missingHooks();
  const shared = { code: 'hook_missing', severity: 'warning' } as const;
  const problems: Problem[] = missing.slice(0, NAMED_MAX).map(({ device, user, agent }) => ({
    ...shared,
    title: `${user} runs ${agent} without the Halos hook`,
    detail: `Policies do not apply to its commands and file access on device ${device}.`,
    nextStep: `Ask the user to run \`halod setup ${agent}\`. The next hook call clears this.`,
    subject: { kind: 'device', id: device },
  }));
  if (missing.length > NAMED_MAX) {
    problems.push({
      ...shared,
      title: 'More devices run a coding agent without the Halos hook',
      detail: 'Policies do not apply to their commands and file access.',
      nextStep: 'Search the audit log for the kind `hook.missing`.',
    });
  }
  return { problems };
}
