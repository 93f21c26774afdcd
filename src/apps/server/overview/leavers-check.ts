/** The overview's problem about deprovisioned users whom a policy file still gives powers. */

import { directory } from '#actors/directory/contract.js';
import { listedRoleText } from '#actors/directory/listed-role-text.js';
import { listedRoles } from '../teams/listed-roles.js';
import type { OverviewContext } from './context.js';
import type { Problem } from './problem-codes.js';

/** The most users to report. Further ones appear as these are dealt with. */
const NAMED_MAX = 10;

export async function checkLeavers({
  ask,
  settings,
}: Pick<OverviewContext, 'ask' | 'settings'>): Promise<{ problems: Problem[] }> {
  const all = settings.isAwaited ? [] : listedRoles({ settings });
  // A membership gives no power over others, so only the receipt names it.
  const listed = all.filter(({ role }) => role !== 'member');
  if (listed.length === 0) return { problems: [] };
  const users = [...new Set(listed.map(({ user }) => user))];
  const { departed } = await ask(directory).blocked({ users });
  const problems = departed.slice(0, NAMED_MAX).map((user): Problem => {
    const roles = listed.filter((one) => one.user === user).map(listedRoleText);
    return {
      code: 'leaver_still_listed',
      severity: 'warning',
      title: `${user} is deprovisioned, but still listed as ${roles.join(' and ')}`,
      detail: 'This grants nothing now, but applies again if the name is reinstated or reused.',
      nextStep: 'Remove it on the user’s page in the console.',
      subject: { kind: 'user', id: user },
      // The user has no access, so this is no reason to page an operator.
      silent: true,
    };
  });
  return { problems };
}
