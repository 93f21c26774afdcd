/**
 * The hook of a coding agent that has signed in without `halod`. It does on the server what
 * `halod hook` does on a device: it splits a tool call into actions, has them decided, waits for
 * any approver, and responds in the agent's format.
 *
 * A call with the placeholder of a secret that the gateway has hidden is always denied. In observe
 * mode, the policy's denials are only recorded, and just kills stop a call.
 */

import { optional } from 'superstruct';
import { type HookResult, PLACEHOLDER, responseOf } from '#actors/decisions/hooks/responses.js';
import { DEVICE_REJECTIONS } from '#actors/devices/problems.js';
import { HOOK_EVENT_BYTES_MAX, unreadableCall } from '#coding-agents/hooks/event-fields.js';
import type { ReplacingCall } from '#coding-agents/hooks/replaced-files.js';
import { guardTagOf } from '#coding-agents/hooks/secret-placeholder.js';
import { SENDER_HEADER } from '#coding-agents/hooks/sender.js';
import { SIGN_IN } from '#coding-agents/registry/sign-in.js';
import { httpProblems } from '#http/problems/problems.js';
import { type Answer, defineRoute } from '#http/routes/route.js';
import { fields, integerBetween, jsonObject, opaque } from '#http/schema/schema.js';
import { validated } from '#http/schema/validation.js';
import { decideHookCall } from '../hooks/decide-call.js';
import { hookCall } from '../hooks/schemas.js';
import { decideAndWait } from './approval-wait.js';
import type { ReadEvent } from './cpu-tasks.js';
import { denialBody, hookDialect } from './hook-dialect.js';
import { hookSettingsOf } from './hook-settings.js';

export const HOOK_PATH = '/managed/hook';
/** The longest wait for an approver, as that of `halod` by default. */
export const WAIT_SECONDS = 300;

const UNREADABLE = validated('body', unreadableCall(SIGN_IN.agent, '/'), hookCall);
const output = jsonObject('The hook’s output, in the coding agent’s format.');
const ALLOWED: HookResult = { decision: 'allow' };

type Call = typeof UNREADABLE & Pick<ReplacingCall, 'replaces'>;

export const hookRoute = defineRoute({
  operationId: 'decideSignInHookEvent',
  summary: 'Authorize a tool call of a coding agent that has signed in by itself',
  method: 'POST',
  path: HOOK_PATH,
  callers: ['hook'],
  fencing: 'none',
  readsHeaders: [SENDER_HEADER],
  dialect: hookDialect,
  isFrequent: true,
  ignoresUnknown: true,
  query: fields({
    id: optional(
      opaque(64, 'An ID that the attempts of one call share, so that they use one approval.'),
    ),
    wait: optional(integerBetween(0, WAIT_SECONDS, 'Seconds to wait for an approver.', 0)),
  }),
  body: {
    struct: jsonObject('The coding agent’s event before a tool call.'),
    example: {
      session_id: '5b1e0c52',
      cwd: '/Users/ann/shop',
      tool_name: 'Bash',
      tool_input: { command: 'git push' },
    },
    bytesMax: HOOK_EVENT_BYTES_MAX,
    isUnparsed: true,
  },
  answers: [
    {
      status: 200,
      description: 'Empty for an allowed call. Every error but an outage is a denial too.',
      body: output,
    },
    {
      status: 202,
      description: 'With `id`: the denial of a call that still needs an approver. Repeat to wait.',
      body: output,
    },
  ],
  problems: [...DEVICE_REJECTIONS, httpProblems.evidence_too_large, httpProblems.evidence_invalid],
  handle: async (request, context) => {
    const { caller, bytes, query } = request;
    const { clock, agentTokens } = context;
    if (caller.kind !== 'hook') throw new Error('the route accepts callers other than hooks');
    const deadlineMs = clock.monotonicMs() + (query.wait ?? 0) * 1_000;
    const entrypoint = request.header(SENDER_HEADER) ?? '';
    const guardTag = guardTagOf(agentTokens.keys.issuer);
    const event = await context.readHookEvent({ bytes, entrypoint, guardTag });
    if (event.kind === 'placeholder') return answerOf(PLACEHOLDER);
    const mode = (await hookSettingsOf(context))?.mode;
    // Under a policy without rules for hooks, `halod setup` would install none.
    if (mode === undefined) return answerOf(ALLOWED);
    const call = callOf(event);
    if (typeof call === 'string' && mode === 'enforce') {
      const text = `Halos blocked this call, which it cannot evaluate: ${call}`;
      return { status: 200, body: denialBody(text) };
    }
    // Observe mode blocks an event that it cannot read only for a kill.
    const callToDecide = typeof call === 'string' ? UNREADABLE : call;
    const device = { type: 'device', id: caller.device, user: caller.user } as const;
    const decide = (after: string): Promise<HookResult> =>
      decideHookCall({ ...callToDecide, id: query.id && query.id + after }, device, context);
    const hook = { caller, deadlineMs, interruption: () => request.interruption() };
    const result = await (query.wait ? decideAndWait(decide, hook, context) : decide(''));
    const isPending = result.decision === 'needs_approval' && query.id !== undefined;
    return answerOf(result, isPending ? 202 : 200);
  },
});

/** Returns the event's call, or why it has none within the limits of `halod`'s calls. */
function callOf(event: Exclude<ReadEvent, { kind: 'placeholder' }>): Call | string {
  if (event.kind === 'unusable') return event.cause;
  const { replaces, ...reported } = event.call;
  const [error, call] = hookCall.validate(reported);
  return call ? { replaces, ...call } : `its ${error.path[0]} is invalid or too long`;
}

function answerOf(result: HookResult, status: 200 | 202 = 200): Answer<never, 200 | 202> {
  return { status, body: Buffer.from(responseOf(SIGN_IN, result) || '{}') };
}
