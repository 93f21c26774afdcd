/** The routes that request a decision, and that settle and reveal approvals. */

import { optional } from 'superstruct';
import type { JsonObject } from '#audit/format/canonical-json.js';
import { EVENT_BYTES_MAX } from '#audit/format/format.js';
import { HttpProblem } from '#http/problems/problem-details.js';
import { httpProblems } from '#http/problems/problems.js';
import { asAdmin, defineRoute, principalOf, temporaryRoles } from '#http/routes/route.js';
import {
  fields,
  integerBetween,
  jsonObject,
  name,
  opaque,
  timeText,
  yesOrNo,
} from '#http/schema/schema.js';
import { fieldProblem } from '#http/schema/validation.js';
import { HOOKS_AUDIENCE } from '#identity/job.js';
import { ARGUMENTS_BYTES_MAX, checkedArguments } from '#policy/request/arguments.js';
import { canonicalRequest } from '#policy/request/request.js';
import { isAdministrator } from '#storage/writes/audit-event-kinds.js';
import { outcomeText } from '#summaries/approval-outcome.js';
import { requesterOf } from '../devices/requester.js';
import { settle } from './approval-flow.js';
import { approvalCaller, decisionCallerOf } from './callers.js';
import { type ApprovalInfo, decisions, type Settled } from './contract.js';
import { credentialOf, resourceIdOf } from './credential.js';
import { decide } from './decision-flow.js';
import { mandateId } from './mandates/schemas.js';
import { decisionProblems } from './problems.js';
import { approvalStatus, DECISIONS, exactRequest, madeDecision, round } from './schemas.js';
import { isSettledInTime } from './settlement-wait.js';

/**
 * The largest body: a tool call's arguments, plus as much other data as an audit event can hold.
 */
const DECISION_BYTES_MAX = ARGUMENTS_BYTES_MAX + EVENT_BYTES_MAX;

/** Clients take a longer silence for a hung replica, and send the request again. */
const WAIT_MS_MAX = 1_000;

const byRef = fields({ ref: name('The decision’s ref.') });

const requestShape = fields({
  principal: fields({ type: name('The entity type.'), id: name('The entity ID.') }),
  action: name('The action ID.'),
  resource: fields({
    type: name('The entity type.'),
    id: name('The entity ID.'),
    attrs: optional(
      jsonObject('Caller-supplied attributes. Attributes in `halos.yaml` take precedence.'),
    ),
  }),
  context: optional(jsonObject('Context that policies can read. The server sets `caller`.')),
  credential: optional(opaque(16_384, 'The principal’s agent token. It is never recorded.')),
  audience: optional(name('The audience that `credential` must have.')),
  approval: optional(name('The ref of an approved decision to redeem.')),
  mandate: optional(mandateId),
  arguments: optional(
    jsonObject(
      `All arguments of a tool call, up to ${ARGUMENTS_BYTES_MAX} bytes. Policies see ` +
        'those that the schema declares in `context.arguments`. An approval is bound to all ' +
        'of them, and the identical call redeems it without `approval`.',
    ),
  ),
  round: optional(round),
});

const makeDecision = defineRoute({
  operationId: 'makeDecision',
  summary: 'Authorize an action; the decision is written to the audit log before it is returned',
  method: 'POST',
  path: '/api/v1/decisions',
  callers: ['gateway', 'device', 'admin'],
  sites: [],
  repeat: 'safe',
  fencing: 'none',
  verifiesGatewayToken: true,
  returnsRef: true,
  body: {
    struct: requestShape,
    example: {
      principal: { type: 'Agent', id: 'support-bot' },
      action: 'tool:call',
      resource: { type: 'Tool', id: 'send-mail', attrs: { labels: ['outside'] } },
      context: { environment: 'production' },
    },
    bytesMax: DECISION_BYTES_MAX,
  },
  answers: [
    {
      status: 200,
      description: 'The decision, its reasons, and the ref of its audit record.',
      body: madeDecision,
    },
  ],
  problems: [
    decisionProblems.principal_not_own,
    httpProblems.evidence_too_large,
    httpProblems.evidence_invalid,
  ],
  handle: async (call, services) => {
    const { ask } = services;
    const { principal, action, resource, context, approval, credential, audience } = call.body;
    const { mandate, arguments: all } = call.body;
    if (approval !== undefined && mandate !== undefined) {
      throw fieldProblem('body', '/mandate', 'must be omitted when approval is sent');
    }
    const hasAgent = credential !== undefined || audience !== undefined;
    const caller = requesterOf(call.caller);
    const gatewayToken = call.caller.kind === 'gateway' ? call.caller.tokenDigest : undefined;
    const idempotency = call.idempotency(principalOf(caller));
    const decided = await decide(ask, {
      request: canonicalRequest({
        principal,
        action,
        resource: {
          ...resource,
          id: resourceIdOf(call.body),
          attrs: (resource.attrs ?? {}) as JsonObject,
        },
        context: (context ?? {}) as JsonObject,
      }),
      caller,
      ...(hasAgent ? { credential: await credentialOf(call.body, services) } : {}),
      ...(gatewayToken === undefined ? {} : { gatewayToken }),
      ...(approval === undefined ? {} : { approval }),
      ...(mandate === undefined ? {} : { mandate }),
      ...(call.body.round === undefined ? {} : { round: call.body.round }),
      ...(all === undefined ? {} : { arguments: checkedArguments(all as JsonObject) }),
      ...(idempotency === undefined ? {} : { idempotency }),
    });
    const { decision, reasons, ref, pending } = decided;
    if (decision !== 'allow') services.stopCounter.count(decision, reasons);
    const used = { approval: decided.approval, mandate: decided.mandate, message: decided.message };
    return { status: 200, body: { decision, reasons, ref, pending, ...used }, ref };
  },
});

const getDecision = defineRoute({
  operationId: 'getDecision',
  summary: 'Get a decision that the caller requested, with its approval status',
  method: 'GET',
  path: '/api/v1/decisions/{ref}',
  callers: ['gateway', 'device', 'admin', 'agent'],
  agentAudience: HOOKS_AUDIENCE,
  pathParameters: byRef,
  query: fields({
    waitMs: optional(
      integerBetween(0, WAIT_MS_MAX, 'How long to wait while the approval is pending.', 0),
    ),
  }),
  // Unknown parameters are ignored, as in the releases in which this route had none.
  ignoresUnknown: true,
  answers: [
    {
      status: 200,
      description: 'The decision as it was made.',
      body: fields({ decision: DECISIONS, approval: optional(approvalStatus) }),
    },
  ],
  problems: [decisionProblems.decision_unknown],
  handle: async (call, context) => {
    const { ask, clock } = context;
    const caller = approvalCaller(decisionCallerOf(call.caller));
    const { ref } = call.path;
    const own = isAdministrator(caller) ? {} : { caller };
    const read = async () => {
      const found = await ask(decisions).get({ ref, ...own });
      if (found === null) throw new HttpProblem(decisionProblems.decision_unknown);
      return found;
    };
    const deadlineMs = clock.monotonicMs() + (call.query.waitMs ?? 0);
    const first = await read();
    if (first.isRenewalDue) {
      const renewal = ask(decisions).keepWaiting({ ref });
      // A later poll repeats a renewal that fails.
      await renewal.catch(() => undefined);
    }
    const waiting = { deadlineMs, interruption: () => call.interruption() };
    const isPending = first.approval?.status === 'pending';
    const { decision, approval } =
      isPending && (await isSettledInTime(ref, waiting, context)) ? await read() : first;
    const body = { decision, ...(approval && { approval: approvalBody(approval) }) };
    const answer = { status: 200, body } as const;
    // The wait can take longer than an authentication stays fresh.
    return { whenLate: { recheck: async () => answer, undo: () => undefined }, ...answer };
  },
});

const SETTLING = {
  approve: 'Approve a decision that needs approval',
  deny: 'Deny a decision that needs approval',
  withdraw: 'Withdraw an unredeemed approval or a pending approval request',
} as const;

function settleRoute(word: keyof typeof SETTLING) {
  return defineRoute({
    operationId: `${word}Decision`,
    summary: SETTLING[word],
    method: 'POST',
    path: `/api/v1/decisions/{ref}/${word}`,
    callers: ['approver'],
    repeat: 'safe',
    fencing: word === 'approve' ? 'grant' : 'removal',
    worksWithoutPolicy: word !== 'approve',
    pathParameters: byRef,
    body: {
      struct: fields({ reason: name('The reason, for the audit log and the requester.') }),
      example: { reason: 'Requested by the customer.' },
    },
    answers: [{ status: 200, description: 'The current approval status.', body: approvalStatus }],
    problems: [
      decisionProblems.approval_unknown,
      decisionProblems.approval_own,
      httpProblems.already_decided,
      httpProblems.evidence_too_large,
      httpProblems.evidence_invalid,
    ],
    handle: async (call, { ask }) => {
      const { ref } = call.path;
      const input = { ref, ...call.body, ...asAdmin(call), ...temporaryRoles(call.caller) };
      return { status: 200, body: doneNow(await settle(ask, word, input)), ref };
    },
  });
}

const revealRequest = defineRoute({
  operationId: 'revealDecision',
  summary: 'Get the unmasked request of an open approval; this is recorded in the audit log',
  method: 'POST',
  path: '/api/v1/decisions/{ref}/reveal',
  callers: ['approver'],
  repeat: 'safe',
  fencing: 'none',
  pathParameters: byRef,
  answers: [{ status: 200, description: 'The request as it was sent.', body: exactRequest }],
  problems: [decisionProblems.approval_unknown, decisionProblems.nothing_to_reveal],
  handle: async (call, { ask }) => {
    const { ref } = call.path;
    return { status: 200, body: await ask(decisions).reveal({ ref, by: asAdmin(call).by }), ref };
  },
});

const continueCall = defineRoute({
  operationId: 'continueToolCall',
  summary:
    'Report that an allowed tool call asked for more input, so its approval covers the reply',
  method: 'POST',
  path: '/api/v1/decisions/{ref}/continue',
  callers: ['gateway'],
  fencing: 'none',
  isReceipt: true,
  pathParameters: byRef,
  body: {
    struct: fields({ round: name('The `round` that the follow-up will have.') }),
    example: { round: 'kO3v2uYxJ0' },
  },
  answers: [
    {
      status: 200,
      description: 'The result.',
      body: fields({ covered: yesOrNo('Whether the follow-up needs no new approval.') }),
    },
  ],
  handle: async ({ path, body }, { ask }) => ({
    status: 200,
    body: { covered: await ask(decisions).continueCall({ ...path, ...body }) },
  }),
});

function doneNow({ isDone, approval }: Settled): object {
  const body = approvalBody(approval);
  if (isDone) return body;
  throw new HttpProblem(httpProblems.already_decided, {
    detail: outcomeText(approval),
    decision: body,
  });
}

function approvalBody({ status, by, atMs, expiresAtMs }: ApprovalInfo): object {
  return { status, by, at: timeText(atMs), expiresAt: timeText(expiresAtMs) };
}

export const decisionRoutes = [
  makeDecision,
  getDecision,
  settleRoute('approve'),
  settleRoute('deny'),
  settleRoute('withdraw'),
  revealRequest,
  continueCall,
];
