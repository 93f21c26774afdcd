/** What users do with their own budgets, in the console or from a device. No role is needed. */

import { array, optional } from 'superstruct';
import { budgets } from '#actors/budgets/contract.js';
import { effectiveLimits } from '#actors/budgets/limit-schemas.js';
import { budgetProblems } from '#actors/budgets/problems.js';
import { AMOUNT_MAX, budget } from '#actors/budgets/schemas.js';
import { directoryProblems } from '#actors/directory/problems.js';
import { requests } from '#actors/requests/contract.js';
import { requestProblems } from '#actors/requests/problems.js';
import { BUDGET_KIND } from '#actors/requests/record.js';
import { creationResponse, resolveRequester } from '#actors/requests/routes.js';
import { accessRequest } from '#actors/requests/schemas.js';
import { defineRoute } from '#http/routes/route.js';
import { fields, integerBetween, name, nameWithText, yesOrNo } from '#http/schema/schema.js';
import { fieldProblem } from '#http/schema/validation.js';
import type { Ask } from '#runtime/actors/contract.js';
import { problemError } from '#runtime/problem.js';
import { DAY_SECONDS } from '#runtime/time/units.js';
import { budgetLimitsOf, withBlock } from '../limits/caller-limits.js';
import { deniedRaises } from './notices.js';
import { budgetsIn, type OwnBudget, ownBudgets } from './own-budgets.js';
import { ownBudget } from './schemas.js';

/**
 * How long the cap that a user sets on a session lasts by default, which covers a run overnight.
 */
const CAP_SECONDS_DEFAULT = 12 * 3_600;
/** The longest that such a cap can last, which covers a run over a weekend. */
const CAP_SECONDS_MAX = 3 * DAY_SECONDS;

const byName = fields({ name: budget.schema.name });

/**
 * Resolves the user behind a session or a device, with the budgets that their calls are charged to.
 */
async function callerOf(call: Parameters<typeof resolveRequester>[0], ask: Ask) {
  const { as, user = '' } = resolveRequester(call);
  const spender = as.by.type === 'device' ? { user, device: as.by.id } : { user };
  const found = await budgetLimitsOf(ask, spender);
  return { as, user, spender, callerBudgets: budgetsIn(found), limits: found.limits };
}

/**
 * Finds the caller's share of a budget. If the caller has several and names no `subject`, it is the
 * one with the least left. Throws `budget_unknown`.
 */
function requireCallerBudget(
  callerBudgets: readonly OwnBudget[],
  budget: string,
  subject?: string,
): OwnBudget {
  const [found] = callerBudgets
    .filter((one) => one.budget.name === budget && one.subject === (subject ?? one.subject))
    .sort((one, other) => one.remaining - other.remaining);
  if (found !== undefined) return found;
  const names = [...new Set(callerBudgets.map((one) => one.budget.name))].join(', ') || 'none';
  const detail = `You are not charged to this budget or subject. Your budgets: ${names}.`;
  throw problemError(budgetProblems.budget_unknown, detail);
}

const listOwnBudgets = defineRoute({
  operationId: 'listOwnBudgets',
  summary: 'List every budget that the caller’s model calls are charged to',
  method: 'GET',
  path: '/api/v1/me/budgets',
  callers: ['session', 'device'],
  answers: [
    {
      status: 200,
      description:
        'In the order of `budgets.yaml`. `deniedRequests` has the latest request for each ' +
        'budget, if it was denied in the last seven days.',
      body: fields({
        items: array(ownBudget),
        needsTeam: optional(yesOrNo('Paid model calls are denied until the caller is in a team.')),
        limits: optional(effectiveLimits),
        deniedRequests: optional(array(accessRequest)),
      }),
    },
  ],
  caching: 'private-entity-tag',
  handle: async (call, context) => {
    const { ask } = context;
    const { user, callerBudgets: items, limits } = await callerOf(call, ask);
    const denied = await deniedRaises(ask, user, context.clock.wallMs());
    return {
      status: 200,
      info: {
        items,
        // Devices get their limits here, because existing proxies already pass this route.
        limits: await withBlock(ask, limits, { user }),
        ...(denied.length > 0 && { deniedRequests: denied }),
        ...(limits.denial !== undefined && { needsTeam: true }),
      },
    };
  },
});

const requestMore = defineRoute({
  operationId: 'requestBudget',
  summary: 'Ask for more of a budget; approval raises the limit until its period ends',
  method: 'POST',
  path: '/api/v1/me/budgets/{name}/requests',
  callers: ['session', 'device'],
  sample: { name: 'own' },
  repeat: 'safe',
  fencing: 'none',
  pathParameters: byName,
  body: {
    struct: fields({
      amount: integerBetween(1, AMOUNT_MAX, 'What to add to the limit, in the budget’s unit.'),
      reason: nameWithText('The reason, shown to leads and administrators.'),
      subject: optional(
        name('One of the caller’s subjects. Default: the one with the least left.'),
      ),
    }),
    example: { amount: 50_000_000, reason: 'A large migration.' },
  },
  answers: [{ status: 201, description: 'The pending access request.', body: accessRequest }],
  problems: [
    budgetProblems.budget_unknown,
    requestProblems.request_not_listed,
    requestProblems.request_pending,
    requestProblems.requests_awaited,
    directoryProblems.user_inactive,
  ],
  handle: async (call, { ask }) => {
    const { as, user, callerBudgets } = await callerOf(call, ask);
    const { amount, reason } = call.body;
    const item = call.path.name;
    const { subject } = requireCallerBudget(callerBudgets, item, call.body.subject);
    const request = { user, kind: BUDGET_KIND, item, reason, raise: { subject, amount }, ...as };
    return creationResponse(await ask(requests).create(request));
  },
});

const setOwnCap = defineRoute({
  operationId: 'setOwnPromptCap',
  summary: 'Change the caller’s cap per prompt for some hours; their other budgets still apply',
  method: 'POST',
  path: '/api/v1/me/budgets/{name}/cap',
  callers: ['session', 'device'],
  sample: { name: 'prompt' },
  repeat: 'safe',
  fencing: 'mixed',
  pathParameters: byName,
  body: {
    struct: fields({
      limit: integerBetween(1, AMOUNT_MAX, 'The cap, in the budget’s unit.'),
      seconds: optional(integerBetween(60, CAP_SECONDS_MAX, 'How long.', CAP_SECONDS_DEFAULT)),
    }),
    example: { limit: 200_000_000 },
  },
  answers: [{ status: 200, description: 'The budget with its new limit.', body: ownBudget }],
  problems: [
    budgetProblems.budget_unknown,
    budgetProblems.limit_already_expired,
    requestProblems.raise_not_allowed,
  ],
  handle: async (call, { ask, clock }) => {
    const { as, spender, callerBudgets } = await callerOf(call, ask);
    const { budget, subject, limit: before } = requireCallerBudget(callerBudgets, call.path.name);
    if (budget.per !== 'prompt') {
      throw fieldProblem('path', '/name', 'must be a budget with per: prompt');
    }
    if (before === 0) {
      throw problemError(requestProblems.raise_not_allowed, 'An administrator has set it to 0.');
    }
    const { limit, seconds = CAP_SECONDS_DEFAULT } = call.body;
    const untilMs = Math.ceil(clock.wallMs()) + seconds * 1_000;
    const reason = 'Changed by its user.';
    await ask(budgets).setLimit({ budget: budget.name, subject, limit, untilMs, reason, ...as });
    return { status: 200, info: requireCallerBudget(await ownBudgets(ask, spender), budget.name) };
  },
});

export const ownBudgetRoutes = [listOwnBudgets, requestMore, setOwnCap];
