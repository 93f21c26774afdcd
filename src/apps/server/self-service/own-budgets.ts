/** Finds every budget that a user's model calls are charged to, with its usage. */
import { agents } from '#actors/agents/contract.js';
import { type BudgetInfo, budgets } from '#actors/budgets/contract.js';
import { budgetProblems } from '#actors/budgets/problems.js';
import { devices } from '#actors/devices/contract.js';
import type { Info } from '#http/schema/info.js';
import type { Ask } from '#runtime/actors/contract.js';
import { CodedError } from '#runtime/failure.js';
import type { ownBudget } from './schemas.js';

export type OwnBudget = Info<typeof ownBudget>;

/** Without `device` or `agent`, all of the user's count. */
export interface Spender {
  readonly user: string;
  readonly device?: string | undefined;
  readonly agent?: string | undefined;
}

/** More than a user enrolls. */
const DEVICES_MAX = 100;
/** If a model has money budgets of these scopes, one of them must apply to its caller. */
const PERSONAL_SCOPES = ['user', 'team', 'agent', 'device'];

/** Empty until a policy is loaded, so that users can still sign in and see what is wrong. */
export async function ownBudgets(ask: Ask, spender: Spender): Promise<OwnBudget[]> {
  try {
    const each = (await ask(budgets).list()).map(async (budget) => {
      const subjects = await subjectsOf(ask, budget, spender);
      return Promise.all(subjects.map((subject) => usageOf(ask, budget, subject)));
    });
    return (await Promise.all(each)).flat();
  } catch (error) {
    if (error instanceof CodedError && error.code === budgetProblems.budgets_awaited.code)
      return [];
    throw error;
  }
}

/** Whether every paid model call is denied, because only a team could be charged for it. */
export async function needsTeam(ask: Ask, own: readonly OwnBudget[]): Promise<boolean> {
  const isPersonal = ({ unit, per = 'all', callers }: BudgetInfo): boolean =>
    unit === 'microusd' && callers === undefined && PERSONAL_SCOPES.includes(per);
  if (own.some(({ budget }) => isPersonal(budget))) return false;
  const all = await ask(budgets)
    .list()
    .catch(() => []);
  return all.some((one) => isPersonal(one) && one.per === 'team' && one.models === undefined);
}

export async function usageOf(ask: Ask, budget: BudgetInfo, name: string): Promise<OwnBudget> {
  const { subject, limit, used, held, resetAtMs } = await ask(budgets).explain({
    budget: budget.name,
    subject: name,
  });
  const remaining = Math.max(0, limit - used);
  return {
    budget,
    subject,
    limit,
    used,
    held,
    remaining,
    ...(resetAtMs !== null && { resetAtMs }),
  };
}

/** A budget per root token has none, because each token starts a new counter. */
async function subjectsOf(
  ask: Ask,
  { per, subjects, callers }: BudgetInfo,
  { user, device, agent }: Spender,
): Promise<readonly string[]> {
  if (callers === 'workloads') return [];
  if (subjects === 'user') return [user];
  if (per === 'all') return ['all'];
  if (per === 'agent') return agent === undefined ? ask(agents).personalAgents(user) : [agent];
  if (per === 'team') {
    const [paying] = await ask(agents).teams({ user });
    return paying === undefined ? [] : [paying.name];
  }
  if (per !== 'device') return [];
  if (device !== undefined) return [device];
  const { items } = await ask(devices).list({
    user,
    status: 'active',
    after: 0,
    limit: DEVICES_MAX,
  });
  return items.map(({ id }) => id);
}
