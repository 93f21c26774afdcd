/** Selects the budgets that a caller's model calls are charged to, each with its subject. */
import type { AdmissionRequest, Caller, CallerBudget } from '#client/admissions/admission-types.js';
import { rollingMs } from './periods.js';
import type { KnownBudgets } from './subjects.js';

interface BudgetRequest extends Pick<AdmissionRequest, 'budgets'> {
  readonly hold?: { readonly prompt?: string | undefined } | undefined;
}

/**
 * The budgets that apply to the caller: those that the gateway lists, plus the server's own that
 * have a `per`. If both define a name with a different `per` or unit, the gateway's version
 * applies.
 */
export function budgetsOf(
  caller: Caller,
  { budgets: listed = [], hold }: BudgetRequest,
  defined: KnownBudgets,
): CallerBudget[] {
  const prompt = caller.user ?? `agent:${caller.agent}`;
  const subjects = { team: caller.teams[0], all: 'all', prompt, ...caller };
  const completed = (rule: CallerBudget): CallerBudget => {
    const subject = subjects[rule.per];
    const budget = defined.get(rule.name);
    const whole = budget && rollingMs(budget) !== undefined ? { rolling: true, ...rule } : rule;
    return subject === undefined ? whole : { subject, ...whole };
  };
  const all = new Map(
    listed.map(({ name, unit, per }) => [name, completed({ name, unit, per, listed: true })]),
  );
  for (const { name, unit, per, models, callers } of defined.values()) {
    if (callers === 'workloads' && caller.user !== undefined) continue;
    if (per === 'prompt' && hold?.prompt === undefined) continue;
    const same = all.get(name) ?? { unit, per };
    if (per === undefined || same.per !== per || same.unit !== unit) continue;
    all.set(name, completed(models ? { name, unit, per, models } : { name, unit, per }));
  }
  // A budget per key is an addition to the others, so it never rejects a caller without a key.
  return [...all.values()].filter(({ per }) => per !== 'key' || caller.key !== undefined);
}
