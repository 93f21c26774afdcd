/** The routes with which administrators create, list, rotate and remove gateways. */

import { optional } from 'superstruct';
import type { Cursor } from '#http/routes/page-cursor.js';
import { cursorInvalid } from '#http/routes/paging.js';
import { asAdmin, defineRoute, temporaryRoles, tokenHolder } from '#http/routes/route.js';
import { ageHeader, STALE_HEADERS, staleOption, staleQuery } from '#http/routes/stale.js';
import { fields, integerBetween, name, textLike } from '#http/schema/schema.js';
import { idempotencyProblems } from '#storage/writes/idempotency-problems.js';
import type { ListCreated } from '../directory/receipt.js';
import { type GatewayPosition, gateways } from './contract.js';
import { reportOutage } from './outage-routes.js';
import { gatewayProblems } from './problems.js';
import { processRoutes } from './processes/routes.js';
import {
  createdGateway,
  gatewayPage,
  gatewayPages,
  removedGateway,
  rotatedGateway,
} from './schemas.js';

/**
 * The longest overlap of two tokens. A gateway that is down longer needs an operator to install its
 * new token.
 */
const OVERLAP_SECONDS_MAX = 3600;
const OVERLAP_SECONDS_DEFAULT = 300;

const byId = fields({ id: name('The gateway ID.') });
const trueOrFalse = textLike(
  /^(?:true|false)$/,
  '`true` or `false`',
  'Only gateways that are behind.',
);

const createGateway = defineRoute({
  operationId: 'createGateway',
  summary: 'Create a gateway with its own token',
  method: 'POST',
  path: '/api/v1/gateways',
  callers: ['admin'],
  repeat: 'numbered',
  fencing: 'grant',
  worksWithoutPolicy: true,
  body: {
    struct: fields({ name: name('A display name.') }),
    example: { name: 'edge' },
  },
  answers: [
    {
      status: 201,
      description: 'The gateway and its token, which is shown only once.',
      body: createdGateway,
    },
  ],
  problems: [
    gatewayProblems.gateway_name_taken,
    gatewayProblems.gateways_full,
    idempotencyProblems.replay_superseded,
  ],
  handle: async (call, { ask }) => {
    const created = await ask(gateways).create({
      ...call.body,
      ...asAdmin(call),
      ...temporaryRoles(call.caller),
      ...tokenHolder(call.caller),
    });
    return { status: 201, info: created };
  },
});

const listGateways = defineRoute({
  operationId: 'listGateways',
  summary: 'List gateways and their acknowledged versions',
  method: 'GET',
  path: '/api/v1/gateways',
  callers: ['viewer'],
  worksWithoutPolicy: true,
  query: fields({ ...gatewayPages.query, ...staleQuery, behind: optional(trueOrFalse) }),
  answers: [
    {
      status: 200,
      description:
        'One page. With `behind=true`, only connected gateways below the current version.',
      headers: STALE_HEADERS,
      body: gatewayPage,
    },
  ],
  caching: 'entity-tag',
  handle: async (call, { ask }) => {
    const { limit, after: from } = gatewayPages.parse(call.query);
    const list = await ask(gateways).list({
      behind: call.query.behind === 'true',
      ...staleOption(call.query),
      limit,
      ...(from === undefined ? { takesRollCall: true } : { after: cursorPosition(from) }),
    });
    const { items, next, epoch, version, current } = list;
    if (from !== undefined && from.epoch !== epoch) throw cursorInvalid();
    const last = next === undefined ? undefined : { epoch, after: next.createdAtMs, id: next.id };
    const info = { items, next: gatewayPages.nextOf(last), epoch, version, current };
    return { status: 200, info, headers: ageHeader(list.staleMs) };
  },
});

const rotateGateway = defineRoute({
  operationId: 'rotateGateway',
  summary: 'Rotate a gateway’s token; the old one stays valid during an overlap',
  method: 'POST',
  path: '/api/v1/gateways/{id}/rotate',
  callers: ['admin'],
  repeat: 'numbered',
  fencing: 'grant',
  versionedAs: 'gateway',
  worksWithoutPolicy: true,
  pathParameters: byId,
  body: {
    struct: fields({
      overlapSeconds: optional(
        integerBetween(
          0,
          OVERLAP_SECONDS_MAX,
          'How long the old token stays valid.',
          OVERLAP_SECONDS_DEFAULT,
        ),
      ),
    }),
    example: { overlapSeconds: 60 },
    optional: true,
  },
  answers: [
    {
      status: 200,
      description: 'The new token, which is shown only once.',
      body: rotatedGateway,
    },
  ],
  problems: [gatewayProblems.gateway_not_found, idempotencyProblems.replay_superseded],
  handle: async (call, { ask }) => {
    const { overlapSeconds = OVERLAP_SECONDS_DEFAULT } = call.body;
    const rotated = await ask(gateways).rotate({
      ...call.path,
      overlapSeconds,
      ...asAdmin(call),
      ...temporaryRoles(call.caller),
      ...tokenHolder(call.caller),
    });
    return { status: 200, info: rotated };
  },
});

const removeGateway = defineRoute({
  operationId: 'removeGateway',
  summary: 'Permanently remove a gateway and close its connections on every replica',
  method: 'DELETE',
  path: '/api/v1/gateways/{id}',
  callers: ['admin'],
  repeat: 'safe',
  fencing: 'removal',
  worksWithoutPolicy: true,
  pathParameters: byId,
  answers: [
    {
      status: 200,
      description: 'The removal time, which is unchanged if the gateway was already removed.',
      body: removedGateway,
    },
  ],
  problems: [gatewayProblems.gateway_not_found],
  handle: async (call, { ask }) => ({
    status: 200,
    info: await ask(gateways).remove({ ...call.path, ...asAdmin(call) }),
  }),
});

function cursorPosition({ after, id }: Cursor): GatewayPosition {
  if (id === undefined) throw cursorInvalid();
  return { createdAtMs: after, id };
}

/** Lists the working gateway tokens that a user created, for the receipt of a deprovisioning. */
export const gatewaysCreatedBy: ListCreated = (ask, user) => ask(gateways).createdBy(user);

export const gatewayRoutes = [
  createGateway,
  listGateways,
  rotateGateway,
  removeGateway,
  reportOutage,
  ...processRoutes,
];
