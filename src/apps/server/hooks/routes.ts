/**
 * The routes that `halod hook` calls, and the one with which gateways check that a hook is running.
 */
import { array, optional } from 'superstruct';
import { agents } from '#actors/agents/contract.js';
import { decisions } from '#actors/decisions/contract.js';
import { WITHIN_MS_MAX } from '#actors/decisions/hooks/presence.js';
import { decisionProblems } from '#actors/decisions/problems.js';
import { requesterOf } from '#actors/devices/requester.js';
import { isSender, SENDER_HEADER } from '#coding-agents/hooks/sender.js';
import { CODING_AGENTS } from '#coding-agents/names.js';
import { httpProblems } from '#http/problems/problems.js';
import { defineRoute, type Route } from '#http/routes/route.js';
import { fields, integerBetween, name, userName, word, yesOrNo } from '#http/schema/schema.js';
import { ARGUMENTS_BYTES_MAX } from '#policy/request/arguments.js';
import { commandRoutes } from './command-routes.js';
import { decideHookCall } from './decide-call.js';
import { client, hookCall, hookResult, onOutage, session } from './schemas.js';
import { userRoutes } from './user-routes.js';

const decideCall = defineRoute({
  operationId: 'decideHookCall',
  summary: 'Authorize a coding agent’s tool call on a device; the strictest result applies',
  method: 'POST',
  path: '/api/v1/hooks/calls',
  callers: ['device'],
  showsKillReason: true,
  isFrequent: true,
  body: {
    struct: hookCall,
    example: {
      agent: 'claude-code',
      session: '5b1e0c52',
      tool: 'Bash',
      directory: '/Users/ann/shop',
      arguments: { command: 'git push' },
      actions: [
        {
          action: 'shell:run',
          resource: 'git',
          command: 'git push',
          args: ['push'],
          computed: false,
        },
      ],
    },
    bytesMax: 2 * ARGUMENTS_BYTES_MAX,
  },
  answers: [{ status: 200, description: 'What the client must do.', body: hookResult }],
  problems: [httpProblems.evidence_too_large, httpProblems.evidence_invalid],
  readsAhead: ({ actions }) => (actions.length > 0 ? [agents] : []),
  handle: async (request, context) => {
    const { body, caller } = request;
    const device = requesterOf(caller);
    if (device.type !== 'device') throw new Error('only a device can run a hook');
    const sender = request.header(SENDER_HEADER);
    const call = isSender(sender) ? { ...body, sender } : body;
    return { status: 200, body: await decideHookCall(call, device, context) };
  },
});

const cancelCall = defineRoute({
  operationId: 'cancelHookCall',
  summary: 'Withdraw the device’s own approval, because the client has canceled its call',
  method: 'POST',
  path: '/api/v1/hooks/calls/{ref}/cancel',
  callers: ['device'],
  pathParameters: fields({ ref: name('The approval’s ref.') }),
  answers: [
    {
      status: 200,
      description: 'The result. An identical call requests a new approval.',
      body: fields({ withdrawn: yesOrNo('False if the approval had already ended.') }),
    },
  ],
  problems: [decisionProblems.approval_unknown],
  handle: async ({ path, caller }, { ask }) => {
    const { id: device } = requesterOf(caller);
    return { status: 200, body: { withdrawn: await ask(decisions).cancel({ ...path, device }) } };
  },
});

const getSettings = defineRoute({
  operationId: 'getHookSettings',
  summary: 'Get how the policy treats hook calls',
  method: 'GET',
  path: '/api/v1/hooks',
  callers: ['device', 'gateway'],
  isFrequent: true,
  answers: [
    {
      status: 200,
      description: 'Empty if the schema does not declare `shell:run`.',
      body: fields({
        mode: optional(word(['enforce', 'observe'], 'As in `halos.yaml`.')),
        onOutage: optional(onOutage),
        agents: optional(array(name('A coding agent whose calls this server decides.'))),
      }),
    },
  ],
  handle: async (_call, { ask }) => {
    const settings = await ask(decisions).hookSettings();
    return { status: 200, body: settings?.mode ? { ...settings, agents: [...CODING_AGENTS] } : {} };
  },
});

const checkSession = defineRoute({
  operationId: 'checkHook',
  summary: 'Report that a session ran several tools; its device is flagged if no hook call came',
  method: 'POST',
  path: '/api/v1/hooks/checks',
  callers: ['gateway'],
  isReceipt: true,
  body: {
    struct: fields({
      device: name('The device ID.'),
      user: userName(),
      agent: client,
      session,
      withinMs: integerBetween(0, WITHIN_MS_MAX, 'All of the tools started within this time.'),
    }),
    example: { device: 'dev_1', user: 'ann', agent: 'codex', session: '5b1e0c52', withinMs: 9_000 },
  },
  answers: [
    {
      status: 200,
      description: 'The result.',
      body: fields({ missing: yesOrNo('Whether the hook is missing.') }),
    },
  ],
  handle: async ({ body }, { ask }) => ({
    status: 200,
    body: { missing: await ask(decisions).checkHook(body) },
  }),
});

export const hookRoutes: readonly Route[] = [
  decideCall,
  cancelCall,
  getSettings,
  checkSession,
  ...commandRoutes,
  ...userRoutes,
];
