/**
 * The routes for a team's leads, who see its budgets and spend and decide its members' requests for
 * more. They need no role: `teams.yaml` names the leads.
 */

import { array, optional } from 'superstruct';
import { agents } from '#actors/agents/contract.js';
import { effectiveLimits } from '#actors/budgets/limit-schemas.js';
import { budgetProblems } from '#actors/budgets/problems.js';
import { teamSpendRoute } from '#actors/calls/routes.js';
import { teamSeatRoute } from '#actors/calls/seats/routes.js';
import { requests } from '#actors/requests/contract.js';
import { requestProblems } from '#actors/requests/problems.js';
import { decisionResponse, raisedRowOf, withRefusals } from '#actors/requests/routes.js';
import { accessRequest, shownRequest } from '#actors/requests/schemas.js';
import { httpProblems } from '#http/problems/problems.js';
import { asAdmin, defineRoute, type RouteCaller, rolesOf } from '#http/routes/route.js';
import { fields, name, nameWithText } from '#http/schema/schema.js';
import type { Ask } from '#runtime/actors/contract.js';
import { problemError } from '#runtime/problem.js';
import { budgetLimitsOf, withBlock } from '../limits/caller-limits.js';
import { userOf } from './me-routes.js';
import { budgetsIn } from './own-budgets.js';
import { ownBudget } from './schemas.js';

const team = name('A team that the caller leads.');

/** Throws `role_missing` unless the caller leads the team, also for a team that does not exist. */
async function requireLead(ask: Ask, caller: RouteCaller, team: string): Promise<void> {
  if ((await ask(agents).ledTeams(userOf(caller).user)).includes(team)) return;
  throw problemError(
    httpProblems.role_missing,
    'teams.yaml does not list you as this team’s lead.',
  );
}

const getLedTeam = defineRoute({
  operationId: 'getLedTeam',
  summary: 'Get the budgets of a team that the caller leads, and its members’ pending requests',
  method: 'GET',
  path: '/api/v1/me/teams/{team}',
  callers: ['session'],
  sample: { team: 'shop' },
  pathParameters: fields({ team }),
  answers: [
    {
      status: 200,
      description: 'The newest requests come first.',
      body: fields({
        budgets: array(ownBudget),
        limits: optional(effectiveLimits),
        requests: array(shownRequest),
      }),
    },
  ],
  problems: [httpProblems.role_missing, budgetProblems.budgets_awaited],
  caching: 'private-entity-tag',
  handle: async ({ path: { team }, caller }, { ask }) => {
    await requireLead(ask, caller, team);
    const found = await budgetLimitsOf(ask, { team });
    const pending = await ask(requests).pendingForLead({
      lead: userOf(caller).user,
      teams: [team],
    });
    const info = {
      budgets: budgetsIn(found).filter(({ budget }) => budget.per === 'team'),
      limits: await withBlock(ask, found.limits, {}),
      requests: await withRefusals(ask, pending, caller, [team]),
    };
    return { status: 200, info };
  },
});

const decideAsLead = (word: 'approve' | 'deny') =>
  defineRoute({
    operationId: `${word}RequestAsLead`,
    summary: `As a team’s lead, ${word} a member’s request for more budget`,
    method: 'POST',
    path: `/api/v1/me/teams/{team}/requests/{id}/${word}`,
    callers: ['session'],
    repeat: 'safe',
    fencing: word === 'approve' ? 'grant' : 'removal',
    sample: { team: 'shop' },
    pathParameters: fields({ team, id: accessRequest.schema.id }),
    body: {
      struct: fields({ reason: nameWithText('Human-readable reason.') }),
      example: { reason: 'The migration is planned work.' },
    },
    answers: [{ status: 200, description: 'The updated request.', body: accessRequest }],
    problems: [
      httpProblems.role_missing,
      httpProblems.already_decided,
      requestProblems.request_unknown,
      requestProblems.request_own,
      requestProblems.request_not_listed,
      requestProblems.requests_awaited,
      requestProblems.raise_not_allowed,
    ],
    handle: async (call, { ask }) => {
      const { path, body, caller } = call;
      await requireLead(ask, caller, path.team);
      const raised = await raisedRowOf(ask, path.id);
      const input = { ...path, ...body, ...asAdmin(call), roles: rolesOf(caller), raised };
      return decisionResponse(await ask(requests)[word](input), httpProblems.already_decided);
    },
  });

export const leadRoutes = [
  getLedTeam,
  teamSpendRoute(requireLead),
  teamSeatRoute(requireLead),
  decideAsLead('approve'),
  decideAsLead('deny'),
];
