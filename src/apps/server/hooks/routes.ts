/** The routes that `halod hook` calls. */

import { array, optional } from 'superstruct';
import { agents } from '#actors/agents/contract.js';
import { approvalCaller, decisionCallerOf } from '#actors/decisions/callers.js';
import { decisions } from '#actors/decisions/contract.js';
import { decisionProblems } from '#actors/decisions/problems.js';
import { requesterOf } from '#actors/devices/requester.js';
import { secretFormatsFile } from '#actors/findings/settings.js';
import { isSender, SENDER_HEADER } from '#coding-agents/hooks/sender.js';
import { CODING_AGENTS } from '#coding-agents/names.js';
import { httpProblems } from '#http/problems/problems.js';
import { defineRoute, type RouteCaller } from '#http/routes/route.js';
import { fields, name, opaque, textLike, word, yesOrNo } from '#http/schema/schema.js';
import { HOOKS_AUDIENCE } from '#identity/job.js';
import { ARGUMENTS_BYTES_MAX } from '#policy/request/arguments.js';
import { commandRoutes } from './command-routes.js';
import { decideHookCall } from './decide-call.js';
import { gatewayRoutes } from './gateway-routes.js';
import { supportedHalod } from './halod-version.js';
import { getRunReport } from './run-route.js';
import { hookCall, hookResult, onOutage } from './schemas.js';
import { userRoutes } from './user-routes.js';

function hookCallerOf(caller: RouteCaller): Parameters<typeof decideHookCall>[1] {
  if (caller.kind === 'agent' && caller.job !== undefined) return caller.job;
  const device = requesterOf(caller);
  if (device.type !== 'device') throw new Error('only a device or a job can run a hook');
  return device;
}

function actionIndexes(which: string) {
  const pattern = /^\d{1,3}(?:\.\d{1,3}){0,511}$/;
  const description = `The indexes of the actions ${which}`;
  return optional(textLike(pattern, 'numbers that are separated by dots', description));
}

const decideCall = defineRoute({
  operationId: 'decideHookCall',
  summary:
    'Authorize a coding agent’s tool call on a device or in a job; the strictest result applies',
  method: 'POST',
  path: '/api/v1/hooks/calls',
  callers: ['device', 'agent'],
  precondition: supportedHalod,
  readsHeaders: [SENDER_HEADER],
  repeat: 'safe',
  fencing: 'none',
  agentAudience: HOOKS_AUDIENCE,
  showsKillReason: true,
  isFrequent: true,
  query: fields({
    id: optional(
      opaque(64, 'A random ID that the attempts of one call share, so that they use one approval.'),
    ),
    replaces: actionIndexes('that replace the whole content of a file, such as `0.2`.'),
    keeps: actionIndexes('that replace or delete a file, but lose none of its secrets.'),
    drops: optional(
      textLike(/^\d{1,3}$/, 'a number', 'The index of an action that drops a secret of a file.'),
    ),
    drops_by: optional(word(['rewrite', 'deletion'], 'How it does so. Default: `rewrite`.')),
  }),
  ignoresUnknown: true,
  body: {
    struct: hookCall,
    example: {
      agent: 'claude-code',
      session: '5b1e0c52',
      tool: 'Bash',
      directory: '/Users/ann/shop',
      project: '/Users/ann/shop',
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
    const { body, query, caller } = request;
    const sender = request.header(SENDER_HEADER);
    const { id, replaces, keeps, drops, drops_by: kind = 'rewrite' } = query;
    const call = {
      id,
      replaces: replaces?.split('.').map(Number),
      keeps: keeps?.split('.').map(Number),
      drops: drops === undefined ? undefined : { at: Number(drops), kind },
      ...(isSender(sender) && { sender }),
      ...body,
    };
    const result = await decideHookCall(call, hookCallerOf(caller), context);
    const secretFormats = [...context.settings.of(secretFormatsFile)];
    return { status: 200, body: { ...result, secretFormats } };
  },
});

const cancelCall = defineRoute({
  operationId: 'cancelHookCall',
  summary: 'Withdraw the hook’s own approval, because the client has canceled its call',
  method: 'POST',
  path: '/api/v1/hooks/calls/{ref}/cancel',
  callers: ['device', 'agent'],
  precondition: supportedHalod,
  repeat: 'safe',
  fencing: 'removal',
  agentAudience: HOOKS_AUDIENCE,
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
    const own = { ref: path.ref, caller: approvalCaller(decisionCallerOf(caller)) };
    return { status: 200, body: { withdrawn: await ask(decisions).cancel(own) } };
  },
});

const getSettings = defineRoute({
  operationId: 'getHookSettings',
  summary: 'Get how the policy treats hook calls',
  method: 'GET',
  path: '/api/v1/hooks',
  callers: ['device', 'gateway', 'agent'],
  precondition: supportedHalod,
  agentAudience: HOOKS_AUDIENCE,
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

export const hookRoutes = [
  decideCall,
  cancelCall,
  getSettings,
  getRunReport,
  ...gatewayRoutes,
  ...commandRoutes,
  ...userRoutes,
];
