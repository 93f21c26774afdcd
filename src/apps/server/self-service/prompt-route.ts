/** The route that `halod prompt` calls when a user sends a prompt to a coding agent. */

import { array, optional } from 'superstruct';
import { effectiveLimits } from '#actors/budgets/limit-schemas.js';
import { recordRepository } from '#actors/calls/records/record-call.js';
import { requesterOf } from '#actors/devices/requester.js';
import { fleet } from '#actors/fleet/contract.js';
import { defineRoute } from '#http/routes/route.js';
import { fields, name, opaque } from '#http/schema/schema.js';
import { teamsFile } from '#policy/files/teams-file.js';
import { supportedHalod } from '../hooks/halod-version.js';
import { client, session } from '../hooks/schemas.js';
import { keyNotices } from './key-notices.js';
import { noticesFor } from './notices.js';
import { notice } from './schemas.js';
import { secretNotices } from './secret-notices.js';
import { updateNotices } from './update-notice.js';

export const promptRoute = defineRoute({
  operationId: 'notePrompt',
  summary: 'Get the budget warnings and other notices to show when a user sends a prompt',
  method: 'POST',
  path: '/api/v1/hooks/prompts',
  callers: ['device'],
  readsHeaders: ['user-agent'],
  precondition: supportedHalod,
  repeat: 'safe',
  fencing: 'none',
  asks: 'read',
  body: {
    struct: fields({
      agent: client,
      session: optional(session),
      repository: optional(
        name('The session’s repository, such as `github.com/acme/shop`, for spend reports.'),
      ),
    }),
    example: { agent: 'claude-code', session: '5b1e0c52' },
  },
  answers: [
    {
      status: 200,
      description:
        'Every notice that applies now, including those that were shown before. A device whose ' +
        'profile has other `modelLists` refreshes it.',
      body: fields({
        notices: array(notice),
        modelLists: optional(effectiveLimits.schema.modelLists),
        consoleUrl: optional(opaque(2_048, 'The base of each `path`. Default: the server’s URL.')),
      }),
    },
  ],
  handle: async (call, context) => {
    const { body, caller } = call;
    const { agent, session, repository } = body;
    const { ask, clock, publicUrl } = context;
    const device = requesterOf(caller);
    if (device.type !== 'device') throw new Error('only a device can run a hook');
    if (session !== undefined)
      recordRepository(context, { user: device.user, session, repository });
    const spender = { user: device.user, device: device.id, agent };
    const update = updateNotices(call.header('user-agent'), clock.wallMs());
    const hasLists = context.settings.of(teamsFile).all.some(({ models }) => models);
    const [secrets, own, keys, modelLists] = await Promise.all([
      secretNotices(ask, { user: device.user, agent, session }, clock.wallMs()),
      noticesFor(ask, spender, clock.wallMs()),
      keyNotices(ask, device.user, clock),
      hasLists ? ask(fleet).deviceModelLists(device.id) : [],
    ]);
    const notices = [...secrets, ...own, ...keys, ...update];
    return {
      status: 200,
      info: { notices, consoleUrl: publicUrl, ...(modelLists.length > 0 && { modelLists }) },
    };
  },
});
