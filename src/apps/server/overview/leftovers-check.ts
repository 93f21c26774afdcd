/** The overview's problems about overrides that restrict no one, because a name has vanished. */
import { budgets, type StoredOverride } from '#actors/budgets/contract.js';
import { budgetsFile } from '#actors/budgets/settings.js';
import { overridesText, removeCommand } from '../policy/override-text.js';
import type { OverviewContext } from './context.js';
import type { Problem } from './problem-codes.js';

export async function checkLeftovers({
  ask,
  settings,
}: Pick<OverviewContext, 'ask' | 'settings'>): Promise<{ problems: Problem[] }> {
  if (settings.isAwaited) return { problems: [] };
  const byBudget = Map.groupBy(await ask(budgets).leftoverOverrides(), ({ budget }) => budget);
  const problems = [...byBudget].map(([budget, overrides]): Problem => {
    const isOfTeams = settings.of(budgetsFile).has(budget);
    const remove = removeCommand(overrides[0] as StoredOverride) + (isOfTeams ? ' --yes' : '');
    return {
      code: 'override_orphaned',
      severity: 'critical',
      title: isOfTeams
        ? `Overrides in the budget ${budget} name teams that do not exist`
        : `The budget ${budget} no longer exists, but has overrides`,
      detail: `They should restrict ${overridesText(overrides)}, but have no effect.`,
      nextStep:
        'Set each override that is still needed under the current name. Then remove the old ' +
        `ones, as with \`${remove}\`.`,
      ...(isOfTeams && { subject: { kind: 'budget', id: budget } }),
    };
  });
  return { problems };
}
