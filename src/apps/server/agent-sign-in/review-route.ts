/** The route with which a user reviews a coding agent's request to sign in. */

import { agents } from '#actors/agents/contract.js';
import { decisionProblems } from '#actors/decisions/problems.js';
import { devices } from '#actors/devices/contract.js';
import { deviceProblems } from '#actors/devices/problems.js';
import { signInRequest } from '#actors/devices/schemas.js';
import { shownUserCode, typedUserCode } from '#actors/devices/sign-ins/codes.js';
import { directoryProblems } from '#actors/directory/problems.js';
import { SIGN_IN } from '#coding-agents/registry/sign-in.js';
import { MODEL_AUDIENCE } from '#coding-agents/settings/commands.js';
import { administrator, defineRoute } from '#http/routes/route.js';
import { fields, opaque, word } from '#http/schema/schema.js';
import type { Ask } from '#runtime/actors/contract.js';
import { problemError } from '#runtime/problem.js';
import { sessionOf, userOf } from '../self-service/me-routes.js';
import { requireSignInAvailable, UNAVAILABLE_PROBLEMS } from './availability.js';

const CODE_LENGTH_MAX = 32;

export const reviewRoute = defineRoute({
  operationId: 'reviewAgentSignIn',
  summary: 'Show, approve or deny a coding agent’s request to sign in as the caller',
  method: 'POST',
  path: '/api/v1/me/agent-sign-ins',
  callers: ['session'],
  fencing: 'none',
  body: {
    struct: fields({
      code: opaque(CODE_LENGTH_MAX, 'The code that the coding agent shows.'),
      answer: word(['show', 'approve', 'deny'], 'With `show`, the request stays as it is.'),
    }),
    example: { code: 'BCDF-GHJK', answer: 'show' },
  },
  answers: [{ status: 200, description: 'The request.', body: signInRequest }],
  problems: [
    ...UNAVAILABLE_PROBLEMS,
    deviceProblems.self_enrollment_denied,
    deviceProblems.device_limit_reached,
    deviceProblems.sign_in_request_unknown,
    deviceProblems.sign_in_codes_too_many,
    decisionProblems.principal_not_own,
    directoryProblems.user_inactive,
  ],
  handle: async ({ body: { code, answer }, caller, client }, context) => {
    const { ask } = context;
    requireSignInAvailable(context.settings);
    const { user, groups } = await sessionOf(ask, userOf(caller));
    const { maxDevices } = await ask(devices).selfEnrollment({ user, groups });
    if (maxDevices === undefined) {
      const detail = 'You may not sign in a coding agent. Ask to be added to a group that may.';
      throw problemError(deviceProblems.self_enrollment_denied, detail);
    }
    await requireOwnAgent(user, ask);
    const userCode = typedUserCode(code);
    const by = administrator(caller);
    const request = await ask(devices).reviewSignIn({ userCode, user, by, answer, maxDevices });
    if (request === null) throw problemError(deviceProblems.sign_in_request_unknown);
    const shown = { code: shownUserCode(userCode), agent: SIGN_IN.agent, ownAddress: client };
    return { status: 200, info: { ...request, ...shown } };
  },
});

/**
 * Rejects unless the user may call models with the agent. The browser can explain this rejection,
 * while the client would show only that the sign-in failed.
 */
async function requireOwnAgent(user: string, ask: Ask): Promise<void> {
  const { agent } = SIGN_IN;
  const [own, audiences] = await Promise.all([
    ask(agents).personalAgents(user),
    ask(agents).audiencesOf(user),
  ]);
  if (own.includes(agent) && audiences.includes(MODEL_AUDIENCE)) return;
  const detail = `You may not call models with ${agent}. Ask to be added in workloads.yaml.`;
  throw problemError(decisionProblems.principal_not_own, detail);
}
