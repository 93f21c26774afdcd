/**
 * Computes a caller's effective limits. The budgets actor has the amounts, and other modules add
 * the caller's devices and agents, and any kill or deprovisioning that blocks it.
 */
import { agents } from '#actors/agents/contract.js';
import {
  type BudgetInfo,
  budgets,
  type EffectiveLimits,
  type LimitedCaller,
} from '#actors/budgets/contract.js';
import { devices } from '#actors/devices/contract.js';
import { directory } from '#actors/directory/contract.js';
import { killList } from '#actors/kill-list/contract.js';
import type { Ask } from '#runtime/actors/contract.js';

/** The most devices that get a row, which is more than a user enrolls. */
const DEVICES_MAX = 100;

export interface BudgetLimits {
  readonly defined: readonly BudgetInfo[];
  /** Its `denial` is only about a budget that cannot charge the caller. */
  readonly limits: EffectiveLimits;
}

/**
 * Returns a caller's limits from the budgets alone. Without a `device` or an `agent`, a user gets a
 * row for each of theirs.
 */
export async function budgetLimitsOf(ask: Ask, caller: LimitedCaller): Promise<BudgetLimits> {
  const defined = await ask(budgets).list();
  const each: { device?: readonly string[]; agent?: readonly string[] } = {};
  const { user } = caller;
  const isOpen = (kind: 'device' | 'agent'): boolean =>
    caller[kind] === undefined && defined.some(({ per, callers }) => per === kind && !callers);
  if (user !== undefined && isOpen('agent')) each.agent = await ask(agents).personalAgents(user);
  if (user !== undefined && isOpen('device')) {
    const page = await ask(devices).list({ user, status: 'active', after: 0, limit: DEVICES_MAX });
    each.device = page.items.map(({ id }) => id);
  }
  const [limits] = await ask(budgets).limitsOf({ callers: [{ each, ...caller }] });
  return { defined, limits: limits as EffectiveLimits };
}

/** The limits of a caller. `owner` is the user of an API key. */
export async function limitsOf(
  ask: Ask,
  caller: LimitedCaller,
  owner = caller.user,
): Promise<EffectiveLimits> {
  const { limits } = await budgetLimitsOf(ask, caller);
  return withBlock(ask, limits, { ...caller, ...(owner !== undefined && { user: owner }) });
}

/** Adds why the caller is denied whatever its limits are, because those alone would mislead. */
export async function withBlock(
  ask: Ask,
  limits: EffectiveLimits,
  { user, agent }: LimitedCaller,
): Promise<EffectiveLimits> {
  const ofUser = user === undefined ? undefined : await userDenial(ask, user);
  if (ofUser !== undefined) return { ...limits, denial: ofUser };
  const kill = await ask(killList).firstOf([
    ...(agent === undefined ? [] : [{ kind: 'agent', id: agent }]),
    ...limits.teams.map((id) => ({ kind: 'team', id })),
  ]);
  return kill === null ? limits : { ...limits, denial: `The ${kill.kind} ${kill.id} is killed.` };
}

async function userDenial(ask: Ask, user: string): Promise<string | undefined> {
  const [{ departed, killed }, { active }] = await Promise.all([
    ask(directory).blocked({ users: [user] }),
    ask(directory).get(user),
  ]);
  if (departed.length > 0) return `The user ${user} is deprovisioned.`;
  if (!active) return `The user ${user} is not provisioned through SCIM, which is required.`;
  return killed.length > 0 ? `The user ${user} is killed.` : undefined;
}
