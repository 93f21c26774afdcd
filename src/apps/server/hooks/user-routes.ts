/** What users see and do in the console when one of their own calls was stopped. */

import { summariesOf } from '#actors/calls/records/review.js';
import { approvalsPage, approvalsQuery, readApprovals } from '#actors/decisions/approval-routes.js';
import { decisions } from '#actors/decisions/contract.js';
import type { Confirmation } from '#actors/decisions/hooks/contract.js';
import { decisionProblems } from '#actors/decisions/problems.js';
import { asAdmin, defineRoute } from '#http/routes/route.js';
import { fields, name } from '#http/schema/schema.js';
import { approvers, confirmation } from './schemas.js';

const byRef = fields({ ref: name('The ref of the denial.') });

const getConfirmation = defineRoute({
  operationId: 'getConfirmation',
  summary: 'Get a call of the caller’s coding agent that was denied for lack of a confirmation',
  method: 'GET',
  path: '/api/v1/me/confirmations/{ref}',
  callers: ['session'],
  pathParameters: byRef,
  answers: [{ status: 200, description: 'The call, without masks.', body: confirmation }],
  problems: [decisionProblems.confirmation_unknown],
  handle: async (call, { ask }) => {
    const own = { ref: call.path.ref, user: asAdmin(call).by.id };
    const found = await ask(decisions).confirmation(own);
    const summary = (await summariesOf(ask, [own.ref])).get(own.ref);
    return { status: 200, info: { summary, ...found } };
  },
});

const confirmCall = defineRoute({
  operationId: 'confirmCall',
  summary: 'Allow that call once, on its device and in its directory; this replaces no approval',
  method: 'POST',
  path: '/api/v1/me/confirmations/{ref}/confirm',
  callers: ['session'],
  repeat: 'safe',
  fencing: 'grant',
  pathParameters: byRef,
  answers: [{ status: 200, description: 'The call and its status.', body: confirmation }],
  problems: [decisionProblems.confirmation_unknown],
  handle: async (call, { ask }) => {
    const caller = asAdmin(call);
    const { ref } = call.path;
    const found = await ask(decisions).confirmation({ ref, user: caller.by.id });
    const recorded = await ask(decisions).confirm({ ref, call: found.call, ...caller });
    const status: Confirmation['status'] = found.status === 'used' ? 'used' : 'confirmed';
    return { status: 200, info: { ...found, status }, ...(recorded && { ref: recorded }) };
  },
});

const listOwnApprovals = defineRoute({
  operationId: 'listOwnApprovals',
  summary: 'List the caller’s own calls that need or needed approval, and who can approve them',
  method: 'GET',
  path: '/api/v1/me/approvals',
  callers: ['session'],
  query: approvalsQuery,
  answers: [
    {
      status: 200,
      description: 'One page. It may be short or empty and still have a next page.',
      body: fields({ ...approvalsPage, approvers }),
    },
  ],
  caching: 'private-entity-tag',
  handle: async (call, { ask }) => {
    const user = asAdmin(call).by.id;
    const [page, names] = await Promise.all([
      readApprovals(ask, call, user),
      ask(decisions).approvers(user),
    ]);
    return { status: 200, body: { ...page, approvers: names } };
  },
});

export const userRoutes = [getConfirmation, confirmCall, listOwnApprovals];
