/** The overview's problem about spend that no money budget limits. */
import { budgetsOf } from '#actors/budgets/caller-budgets.js';
import { budgetsFile } from '#actors/budgets/settings.js';
import { catalogs, type UnbudgetedCall } from '#actors/catalog/contract.js';
import { unlimitedFile } from '#actors/catalog/settings.js';
import { planHold } from '#client/admissions/hold-plan.js';
import { callerLabel } from '#summaries/displayed-names.js';
import { hasMoneyItem, isMeantUnlimited } from '../admissions/unbudgeted-calls.js';
import type { OverviewContext } from './context.js';
import type { Problem } from './problem-codes.js';

const NAMED_MAX = 5;

type Settings = OverviewContext['settings'];

export async function checkUnbudgeted({
  ask,
  settings,
}: Pick<OverviewContext, 'ask' | 'settings'>): Promise<{ problems: Problem[] }> {
  if (settings.isAwaited) return { problems: [] };
  const calls = (await ask(catalogs).unbudgeted()).filter((call) => isUnlimited(call, settings));
  if (calls.length === 0) return { problems: [] };
  const models = listed(calls.map(({ model }) => model));
  const callers = listed(calls.map(({ caller }) => callerLabel('', caller.agent, caller.user)));
  const unused = [...settings.of(budgetsFile).values()]
    .filter(({ unit, per }) => unit === 'microusd' && per === undefined)
    .map(({ name }) => name);
  const cause =
    unused.length === 0
      ? ''
      : ` A budget without per limits only the calls whose gateway names it: ${listed(unused)}.`;
  const problem = {
    code: 'spend_unlimited',
    severity: 'warning',
    title: `No budget limits the spend on ${models}`,
    detail: `In the last day, calls of ${callers} were charged to no money budget.${cause}`,
    nextStep:
      'Create a money budget for each user, under Budgets in the console. If you want no limit, ' +
      `list the models in ${unlimitedFile.name}.`,
  } as const;
  return { problems: [problem] };
}

/** Whether the same call would still be admitted without a money budget. */
function isUnlimited(call: UnbudgetedCall, settings: Settings): boolean {
  const { caller, model, aliases, prompt } = call;
  const request = { budgets: call.budgets, hold: { prompt } };
  const budgets = budgetsOf(caller, request, settings.of(budgetsFile));
  const { items, lacking } = planHold(budgets, { model, aliases, amounts: { microusd: 1 } });
  return lacking === undefined && !hasMoneyItem(items) && !isMeantUnlimited(settings, call);
}

function listed(names: readonly string[]): string {
  const distinct = [...new Set(names)].sort();
  return (
    distinct.slice(0, NAMED_MAX).join(', ') + (distinct.length > NAMED_MAX ? ' and others' : '')
  );
}
