/**
 * The routes that read the fleet: its counts, its devices, and the posture of a device or a user.
 */

import { array, optional } from 'superstruct';
import { COVERAGE_STATES } from '#coding-agents/coverage.js';
import { httpProblems } from '#http/problems/problems.js';
import { BY_EPOCH_POSITION, cursorInvalid, type PageQuery, paging } from '#http/routes/paging.js';
import { defineRoute, type InfoAnswer, type RouteContext } from '#http/routes/route.js';
import { fields, name, opaque, userName, word } from '#http/schema/schema.js';
import { mayActAs } from '#identity/roles.js';
import { canonicalUser } from '#policy/request/user-name.js';
import type { Ask } from '#runtime/actors/contract.js';
import { CodedError } from '#runtime/failure.js';
import { problemError } from '#runtime/problem.js';
import { deviceProblems } from '../devices/problems.js';
import { deviceSearch } from '../devices/schemas.js';
import { fleet, type ListFleetDevices, type Reason } from './contract.js';
import { fleetReportRoutes } from './report-routes.js';
import {
  devicePosture,
  fleetDevice,
  fleetSummary,
  POSTURES,
  RELEASE_STATES,
  userPosture,
} from './schemas.js';

/** The errors of a catch-up read that failed or took too long. */
const UNREADABLE: readonly string[] = [
  httpProblems.store_unavailable.code,
  httpProblems.deadline_exceeded.code,
  httpProblems.actor_restarted.code,
  httpProblems.stale.code,
];
const UNAVAILABLE: Reason = {
  code: 'store_unavailable',
  detail: 'The current state cannot be read.',
};

/** The posture, or `unknown` if the current state cannot be read. */
async function postureOrUnknown<Posture>(query: Promise<Posture>, { clock }: RouteContext) {
  try {
    return await query;
  } catch (error) {
    if (!(error instanceof CodedError && UNREADABLE.includes(error.code))) throw error;
    const asOfMs = clock.wallMs();
    return { posture: 'unknown', release: 'unknown', reasons: [UNAVAILABLE], asOfMs } as const;
  }
}

const getFleet = defineRoute({
  operationId: 'getFleet',
  summary: 'Count devices by posture, release, platform, version and coding agent',
  method: 'GET',
  path: '/api/v1/fleet',
  callers: ['viewer'],
  answers: [
    { status: 200, description: 'The counts, without revoked devices.', body: fleetSummary },
  ],
  caching: 'entity-tag',
  handle: async (_call, { ask }) => ({ status: 200, info: await ask(fleet).summary() }),
});

/** The longest `ids` parameter, which fits the devices on one page of the console. */
const IDS_LENGTH_MAX = 2_100;

const pages = paging('Devices', BY_EPOCH_POSITION);
const fleetDevicePage = fields({ items: array(fleetDevice), ...pages.next });

async function listed(
  ask: Ask,
  query: PageQuery,
  filter: Omit<ListFleetDevices, 'limit' | 'after'>,
): Promise<InfoAnswer<typeof fleetDevicePage>> {
  const { limit, after: from } = pages.parse(query);
  if (from?.id !== undefined) throw cursorInvalid();
  const { items, next, epoch } = await ask(fleet).devices({
    ...filter,
    limit,
    after: from?.after ?? 0,
  });
  if (from !== undefined && from.epoch !== epoch) throw cursorInvalid();
  const last = next === undefined ? undefined : { epoch, after: next };
  return { status: 200, info: { items, next: pages.nextOf(last) } };
}

const listFleetDevices = defineRoute({
  operationId: 'listFleetDevices',
  summary: 'List unrevoked devices with their posture, in enrollment order',
  method: 'GET',
  path: '/api/v1/fleet/devices',
  callers: ['viewer'],
  query: fields({
    ...pages.query,
    posture: optional(word([...POSTURES, 'not_compliant'], 'Only devices with this posture.')),
    release: optional(word(RELEASE_STATES, 'Only devices with this release state.')),
    reporting: optional(word(['fresh', 'silent'], 'Only devices with or without a fresh report.')),
    platform: optional(name('Only devices of this platform, in any letter case.')),
    version: optional(name('Only devices with this daemon version, or `unknown`.')),
    user: optional(userName()),
    agent: optional(name('Only devices that have this coding agent.')),
    coverage: optional(
      word(COVERAGE_STATES, 'Only devices with that agent, or any, in this state.'),
    ),
    ids: optional(opaque(IDS_LENGTH_MAX, 'Only the devices with these comma-separated IDs.')),
    ...deviceSearch,
  }),
  answers: [{ status: 200, description: 'One page.', body: fleetDevicePage }],
  caching: 'entity-tag',
  handle: ({ query: { limit, cursor, q, search, ids, ...filter } }, { ask }) =>
    listed(
      ask,
      { limit, cursor },
      {
        ...filter,
        ids: ids === undefined ? undefined : [...new Set(ids.split(','))],
        prefix: q && canonicalUser(q),
        part: search && canonicalUser(search),
      },
    ),
});

const listOwnPosture = defineRoute({
  operationId: 'listOwnPosture',
  summary: 'List the caller’s unrevoked devices with their posture and hints',
  method: 'GET',
  path: '/api/v1/me/posture',
  callers: ['session'],
  query: fields(pages.query),
  answers: [{ status: 200, description: 'One page.', body: fleetDevicePage }],
  caching: 'private-entity-tag',
  handle: ({ query, caller }, { ask }) => {
    if (caller.kind !== 'person') throw new Error('the route accepts callers other than sessions');
    return listed(ask, query, { user: caller.user });
  },
});

const getDevicePosture = defineRoute({
  operationId: 'getDevicePosture',
  summary: 'Get a device’s posture; a device, or a user without a role, sees only its own',
  method: 'GET',
  path: '/api/v1/devices/{id}/posture',
  callers: ['gateway', 'device', 'session', 'viewer'],
  showsKillReason: true,
  isFrequent: true,
  pathParameters: fields({ id: name('The device ID.') }),
  answers: [
    {
      status: 200,
      description: 'The posture; `unknown` if storage is unavailable.',
      body: devicePosture,
    },
  ],
  problems: [deviceProblems.device_not_found],
  handle: async ({ caller, path: { id } }, context) => {
    const { ask } = context;
    if (caller.kind === 'device' && caller.id !== id) {
      throw problemError(deviceProblems.device_not_found);
    }
    const isOwner = caller.kind === 'person' && !mayActAs(caller.roles, 'viewer');
    const query = ask(fleet).devicePosture(isOwner ? { id, ofUser: caller.user } : { id });
    return { status: 200, info: await postureOrUnknown(query, context) };
  },
});

const getUserPosture = defineRoute({
  operationId: 'getUserPosture',
  summary: 'Get the worst posture among a user’s unrevoked devices',
  method: 'GET',
  path: '/api/v1/users/{user}/posture',
  callers: ['gateway', 'viewer'],
  isFrequent: true,
  pathParameters: fields({ user: userName() }),
  answers: [
    {
      status: 200,
      description: 'The posture; `unknown` without devices or if storage is unavailable.',
      body: userPosture,
    },
  ],
  handle: async ({ path }, context) => ({
    status: 200,
    info: await postureOrUnknown(context.ask(fleet).userPosture(path.user), context),
  }),
});

export const fleetRoutes = [
  getFleet,
  listFleetDevices,
  ...fleetReportRoutes,
  getDevicePosture,
  getUserPosture,
  listOwnPosture,
];
