/**
 * Computes what a caller may use: its teams, the limit in each budget that charges it, and its
 * lists of models. Every screen, command and preview shows this result. It is built from the
 * functions that admissions use, so that the two agree. Rules and gateways can restrict a caller
 * further.
 */
import type { Caller, CallerBudget } from '#client/admissions/admission-types.js';
import { planHold } from '#client/admissions/hold-plan.js';
import { keyLabel } from '#identity/api-keys.js';
import { modelListsOf } from '#policy/files/teams-file.js';
import { documentName, type Store } from '#storage/store.js';
import { budgetsOf } from './caller-budgets.js';
import type { EffectiveLimits, LimitedCaller } from './contract.js';
import { type Budget, defaultLimit } from './settings.js';
import { UsageRow, usageKey } from './state.js';
import type { LimitSources } from './team-budgets.js';

type Limit = EffectiveLimits['budgets'][number];

/** Stands for each of the caller's devices, agents or root tokens, which start at the default. */
const EACH = '*';
const WITH_PROMPT = { hold: { prompt: EACH } };
const PAID_CALL = { model: '', amounts: { microusd: 1 } };

export async function effectiveLimitsOf(
  store: Pick<Store, 'documents'>,
  sources: LimitSources,
  callers: readonly LimitedCaller[],
  nowMs: number,
): Promise<EffectiveLimits[]> {
  const all = callers.map((one) => {
    const caller = admittedCaller(sources, one);
    return { caller, charged: budgetsOf(caller, WITH_PROMPT, sources.budgets) };
  });
  const keys = all.flatMap(({ charged }) =>
    charged.flatMap(({ name, subject }) => (subject === undefined ? [] : usageKey(name, subject))),
  );
  const distinct = [...new Map(keys.map((key) => [documentName(key), key])).values()];
  const documents = distinct.length === 0 ? [] : await store.documents(distinct);
  const bodies = new Map(documents.map((one) => [documentName(one), one.body]));
  const limitsIn = ({ name, subject }: CallerBudget): Limit[] => {
    const budget = sources.budgets.get(name);
    if (budget === undefined || subject === undefined) return [];
    const body = bodies.get(documentName(usageKey(name, subject)));
    return [limitOf(budget, new UsageRow(subject, body, nowMs), nowMs)];
  };
  return all.map(({ caller, charged }) => {
    const [payingTeam] = caller.teams;
    const { lacking } = planHold(
      charged.filter(({ models }) => models === undefined),
      PAID_CALL,
    );
    // A budget for some models still admits calls to those.
    const isDenied =
      lacking !== undefined && planHold(charged.map(forAllModels), PAID_CALL).lacking !== undefined;
    return {
      teams: caller.teams,
      ...(payingTeam !== undefined && { payingTeam }),
      budgets: charged.flatMap(limitsIn),
      modelLists: listsOf(sources, caller),
      ...(isDenied && { denial: lacking }),
    };
  });
}

function forAllModels({ models: _, ...budget }: CallerBudget): CallerBudget {
  return budget;
}

/** Returns the caller as an admission would identify it. */
function admittedCaller(sources: LimitSources, caller: LimitedCaller): Caller {
  const { key, agent } = caller;
  const user = key === undefined ? caller.user : sources.findKey(key)?.user;
  const teams = sources.teamsOf(user, agent === undefined ? [] : [agent]);
  if (key !== undefined) return { teams, key, ...(user !== undefined && { user }) };
  return { teams, root: EACH, ...(user !== undefined && { device: EACH, agent: EACH }), ...caller };
}

function listsOf(sources: LimitSources, { key: id, teams }: Caller): EffectiveLimits['modelLists'] {
  const ofTeams = modelListsOf(sources.teams, teams);
  const key = id === undefined ? undefined : sources.findKey(id);
  if (key?.models === undefined) return ofTeams;
  return [{ of: 'key', name: keyLabel(key), models: key.models }, ...ofTeams];
}

function limitOf(budget: Budget, row: UsageRow, nowMs: number): Limit {
  const { name, per, unit, period, models } = budget;
  const { subject } = row;
  const { limit, used } = row.of(budget);
  const own = row.ownLimit(budget);
  const setFor = row.outdatedLimit(budget);
  const isOwn =
    own !== undefined && (!own.onlyLowers || limit < defaultLimit(budget, subject, nowMs));
  const team = per === 'team' ? subject : budget.payingTeamOf?.(subject, nowMs)?.name;
  const isOfTeam = team !== undefined && budget.teamLimits?.get(team) === limit;
  return {
    name,
    unit,
    period,
    limit,
    used,
    origin: isOwn ? 'own' : isOfTeam ? 'team' : 'default',
    ...(per && { per }),
    ...(models && { models }),
    ...(subject !== EACH && { subject }),
    ...(isOwn && own.untilMs !== null && { untilMs: own.untilMs }),
    ...(setFor && { setFor }),
  };
}
