/** The routes with which gateways report what they see of a hook's session in its model calls. */
import { type Infer, optional } from 'superstruct';
import { workloadsFile } from '#actors/agents/settings.js';
import { decisions } from '#actors/decisions/contract.js';
import type { HookSession } from '#actors/decisions/hooks/contract.js';
import { WITHIN_MS_MAX } from '#actors/decisions/hooks/presence.js';
import { CODING_AGENTS, isCodingAgent } from '#coding-agents/names.js';
import { defineRoute } from '#http/routes/route.js';
import { fields, integerBetween, name, userName, yesOrNo } from '#http/schema/schema.js';
import { fieldProblem } from '#http/schema/validation.js';
import { HOOKS_AUDIENCE } from '#identity/job.js';
import { session } from './schemas.js';

const reportedSession = fields({
  device: optional(name('The device ID. Required with `user`, unless `workload` is sent.')),
  user: optional(userName()),
  workload: optional(name('A job’s workload. It is flagged only if it has opted in.')),
  agent: name('The coding agent, or the workload’s agent.'),
  session,
});
const EXAMPLE = { device: 'dev_1', user: 'ann', agent: CODING_AGENTS[0], session: '5b1e0c52' };

function sessionIn(body: Infer<typeof reportedSession>): HookSession {
  const { device, user, workload, agent, session } = body;
  if (workload !== undefined) return { workload, agent, session };
  if (device === undefined) throw fieldProblem('body', '/device', 'is required');
  if (user === undefined) throw fieldProblem('body', '/user', 'is required');
  if (!isCodingAgent(agent)) throw fieldProblem('body', '/agent', 'must be a coding agent');
  return { device, user, agent, session };
}

const checkSession = defineRoute({
  operationId: 'checkHook',
  summary: 'Report that a session ran several tools; without a hook call, its caller is flagged',
  method: 'POST',
  path: '/api/v1/hooks/checks',
  callers: ['gateway'],
  repeat: 'safe',
  fencing: 'none',
  isReceipt: true,
  body: {
    struct: fields({
      ...reportedSession.schema,
      withinMs: integerBetween(0, WITHIN_MS_MAX, 'All of the tools started within this time.'),
    }),
    example: { ...EXAMPLE, withinMs: 9_000 },
  },
  answers: [
    {
      status: 200,
      description: 'The result.',
      body: fields({ missing: yesOrNo('Whether the hook is missing.') }),
    },
  ],
  handle: async ({ body }, { ask, settings }) => {
    const { workload, withinMs } = body;
    const needsHook =
      workload === undefined ||
      settings
        .of(workloadsFile)
        .workloads.some((one) => one.name === workload && one.audiences.includes(HOOKS_AUDIENCE));
    const missing = needsHook && (await ask(decisions).checkHook({ ...sessionIn(body), withinMs }));
    return { status: 200, body: { missing } };
  },
});

const noteHiding = defineRoute({
  operationId: 'noteHiddenSecret',
  summary: 'Report that a secret was hidden from a session, so that its hook guards that secret',
  method: 'POST',
  path: '/api/v1/hooks/hiding-sessions',
  callers: ['gateway'],
  repeat: 'safe',
  fencing: 'none',
  isReceipt: true,
  body: { struct: reportedSession, example: EXAMPLE },
  answers: [
    {
      status: 200,
      description: 'The result. Repeat the report within a day, while the session has the secret.',
      body: fields({ noted: yesOrNo('Always true.') }),
    },
  ],
  handle: async ({ body }, { ask }) => ({
    status: 200,
    body: { noted: await ask(decisions).noteHiding(sessionIn(body)) },
  }),
});

export const gatewayRoutes = [checkSession, noteHiding];
