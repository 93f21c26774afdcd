/** Routes for requiring SCIM provisioning, and for seeing which users that would block. */
import { array } from 'superstruct';
import { type Answer, asAdmin, defineRoute } from '#http/routes/route.js';
import { count, fields, userName, yesOrNo } from '#http/schema/schema.js';
import type { Ask } from '#runtime/actors/contract.js';
import { directory } from './contract.js';

/** Lists users after a catch-up read. */
export type ListUsers = (ask: Ask) => Promise<readonly string[]>;

/** The most users to list. `total` is always exact. */
const NAMED_MAX = 1_000;

const required = yesOrNo('Whether only users provisioned through SCIM are allowed.');

const responseBody = fields({
  required,
  lacking: fields({
    total: count('Users who have devices, sessions or API keys but are not provisioned.'),
    users: array(userName()),
  }),
});

const ROUTE = {
  path: '/api/v1/directory' as const,
  answers: [
    {
      status: 200,
      description: 'The current setting and the users it affects.',
      body: responseBody,
    },
  ],
};

/** `unprovisioned` finds the holders of credentials who are not provisioned, sorted by name. */
export function requiredRoutes(unprovisioned: ListUsers) {
  const respond = async (ask: Ask, required: boolean, ref?: string): Promise<Answer> => {
    const users = await unprovisioned(ask);
    const lacking = { total: users.length, users: users.slice(0, NAMED_MAX) };
    return { status: 200, body: { required, lacking }, ...(ref === undefined ? {} : { ref }) };
  };
  const get = defineRoute({
    ...ROUTE,
    operationId: 'getDirectory',
    summary: 'Get whether SCIM provisioning is required, and which users are not provisioned',
    method: 'GET',
    callers: ['viewer'],
    handle: async (_call, { ask }) => respond(ask, await ask(directory).isRequired()),
  });
  const put = defineRoute({
    ...ROUTE,
    operationId: 'requireDirectory',
    summary: 'Require SCIM provisioning for all users, or stop requiring it',
    method: 'PUT',
    callers: ['admin'],
    repeat: 'safe',
    fencing: 'mixed',
    versionedAs: 'directory',
    body: { struct: fields({ required }), example: { required: false } },
    handle: async (call, { ask }) => {
      const input = { isRequired: call.body.required, ...asAdmin(call) };
      const { isRequired, ref } = await ask(directory).require(input);
      return respond(ask, isRequired, ref);
    },
  });
  return [get, put];
}
