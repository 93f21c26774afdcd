/**
 * The routes that list, show, revoke and rotate devices. Enrollment is in `enrollment-routes.ts`.
 */
import { optional } from 'superstruct';
import type { PageQuery } from '#http/routes/paging.js';
import { cursorInvalid } from '#http/routes/paging.js';
import type { InfoAnswer } from '#http/routes/route.js';
import {
  administrator,
  asAdmin,
  defineRoute,
  principalOf,
  type RouteCaller,
} from '#http/routes/route.js';
import { ageHeader, STALE_HEADERS, staleOption, staleQuery } from '#http/routes/stale.js';
import {
  base64urlBytes,
  fields,
  integerBetween,
  name,
  userName,
  word,
} from '#http/schema/schema.js';
import { canonicalUser } from '#policy/request/user-name.js';
import type { Ask } from '#runtime/actors/contract.js';
import { idempotencyProblems } from '#storage/writes/idempotency-problems.js';
import type { CountEnded, KnowsUser, ListCreated } from '../directory/receipt.js';
import type { ListUsers } from '../directory/required-routes.js';
import type { ListDevices } from './contract.js';
import { type Caller, devices } from './contract.js';
import { deviceProblems } from './problems.js';
import {
  DEVICE_SORTS,
  DEVICE_STATUSES,
  device,
  devicePage,
  devicePages,
  deviceSearch,
  rotatedDevice,
  SEEN_SORTS,
} from './schemas.js';

/**
 * The longest overlap. A device that is off for longer needs an operator to install its credential.
 */
const OVERLAP_SECONDS_MAX = 3600;
const OVERLAP_SECONDS_DEFAULT = 300;
const SHA_256_BYTES = 32;

const byId = fields({ id: name('The device ID.') });

const listDevices = defineRoute({
  operationId: 'listDevices',
  summary: 'List devices, by default in enrollment order',
  method: 'GET',
  path: '/api/v1/devices',
  callers: ['viewer'],
  worksWithoutPolicy: true,
  query: fields({
    ...devicePages.query,
    ...staleQuery,
    user: optional(userName()),
    platform: optional(name('Only devices of this platform, in any letter case.')),
    status: optional(word(DEVICE_STATUSES, 'Only devices with this status.')),
    ...deviceSearch,
    sort: optional(
      word(
        [...DEVICE_SORTS, ...SEEN_SORTS],
        'The order. A leading `-` reverses it. `seen` is the last use, for up to 10,000 devices.',
      ),
    ),
  }),
  answers: [{ status: 200, description: 'One page.', body: devicePage, headers: STALE_HEADERS }],
  problems: [deviceProblems.devices_too_many_to_sort],
  caching: 'entity-tag',
  handle: ({ query }, { ask }) => {
    const { user, platform, status, q, search, sort } = query;
    const texts = { prefix: q && canonicalUser(q), part: search && canonicalUser(search) };
    const given = Object.entries({ user, platform, status, sort, ...texts });
    const filter = Object.fromEntries(given.filter(([, value]) => value !== undefined));
    return listedDevices(ask, query, { ...filter, ...staleOption(query) });
  },
});

export async function listedDevices(
  ask: Ask,
  query: PageQuery,
  filter: Omit<ListDevices, 'limit' | 'after'>,
): Promise<InfoAnswer<typeof devicePage>> {
  const { limit, after: from } = devicePages.parse(query);
  // Only in an order by last use does a cursor have a third part, which is a time.
  const thirdPart = filter.sort?.endsWith('seen') ? /^\d{1,15}$/ : /^$/;
  if (from !== undefined && !thirdPart.test(from.id ?? '')) throw cursorInvalid();
  const position = { after: from?.after ?? 0, ...(from?.id && { afterSeenMs: Number(from.id) }) };
  const page = await ask(devices).list({ limit, ...position, ...filter });
  const { items, next, nextSeenMs, epoch } = page;
  if (from !== undefined && from.epoch !== epoch) throw cursorInvalid();
  const seen = nextSeenMs === undefined ? {} : { id: String(nextSeenMs) };
  const last = next === undefined ? undefined : { epoch, after: next, ...seen };
  const info = { items, next: devicePages.nextOf(last) };
  return { status: 200, info, headers: ageHeader(page.staleMs) };
}

const getDevice = defineRoute({
  operationId: 'getDevice',
  summary: 'Get a device',
  method: 'GET',
  path: '/api/v1/devices/{id}',
  callers: ['viewer'],
  worksWithoutPolicy: true,
  pathParameters: byId,
  answers: [{ status: 200, description: 'The device.', body: device }],
  problems: [deviceProblems.device_not_found],
  caching: 'entity-tag',
  handle: async (call, { ask }) => ({
    status: 200,
    info: await ask(devices).get(call.path.id),
  }),
});

const revokeDevice = defineRoute({
  operationId: 'revokeDevice',
  summary: 'Permanently revoke a device',
  method: 'POST',
  path: '/api/v1/devices/{id}/revoke',
  callers: ['admin'],
  repeat: 'safe',
  fencing: 'removal',
  worksWithoutPolicy: true,
  pathParameters: byId,
  body: {
    struct: fields({ reason: name('Human-readable reason.') }),
    example: { reason: 'Lost on a train.' },
  },
  answers: [
    {
      status: 200,
      description: 'The device, which is unchanged if it was already revoked.',
      body: device,
    },
  ],
  problems: [deviceProblems.device_not_found],
  handle: async (call, { ask }) => {
    const revoked = await ask(devices).revoke({
      id: call.path.id,
      reason: call.body.reason,
      ...asAdmin(call),
    });
    return { status: 200, info: revoked };
  },
});

const rotateDevice = defineRoute({
  operationId: 'rotateDevice',
  summary: 'Rotate a device’s credential; the old one stays valid during an overlap',
  method: 'POST',
  path: '/api/v1/devices/{id}/rotate',
  callers: ['device', 'admin'],
  repeat: 'numbered',
  fencing: 'grant',
  versionedAs: 'device',
  // A killed device may still rotate, and the write checks the credential again under its lock.
  verifiesDeviceCredential: true,
  pathParameters: byId,
  body: {
    struct: fields({
      overlapSeconds: optional(
        integerBetween(
          0,
          OVERLAP_SECONDS_MAX,
          'How long the old credential stays valid, including for retries of this request.',
          OVERLAP_SECONDS_DEFAULT,
        ),
      ),
      credentialDigest: optional(
        base64urlBytes(SHA_256_BYTES, 'The SHA-256 of a new credential that the caller generated.'),
      ),
    }),
    example: { overlapSeconds: 60 },
    optional: true,
  },
  answers: [
    {
      status: 200,
      description: 'The new credential, which is shown only once.',
      body: rotatedDevice,
    },
    { status: 204, description: '`credentialDigest` is now the device’s credential.' },
  ],
  problems: [
    deviceProblems.device_unknown,
    deviceProblems.device_revoked,
    deviceProblems.device_not_found,
    deviceProblems.not_own_device,
    deviceProblems.rotation_refused,
    deviceProblems.credential_in_use,
    idempotencyProblems.replay_superseded,
  ],
  handle: async (call, { ask }) => {
    const { caller, principal } = rotationCaller(call.caller, call.path.id);
    const idempotency = call.idempotency(principal);
    const { id } = call.path;
    const { credentialDigest } = call.body;
    if (caller.kind === 'device') {
      await ask(devices).mayRotate({ credentialDigest: caller.credentialDigest, id });
    }
    const rotated = await ask(devices).rotate({
      id,
      overlapSeconds: call.body.overlapSeconds ?? OVERLAP_SECONDS_DEFAULT,
      caller,
      ...(credentialDigest === undefined ? {} : { credentialDigest }),
      ...(idempotency === undefined ? {} : { idempotency }),
      ...call.version(),
    });
    return rotated.credential === undefined ? { status: 204 } : { status: 200, body: rotated };
  },
});

/**
 * Returns who rotates, and the owner of their idempotency key. For a device that is the path's ID,
 * because the actor checks that it is the device's own.
 */
function rotationCaller(caller: RouteCaller, id: string): { caller: Caller; principal: string } {
  if (caller.kind === 'unverified-device') {
    const { credentialDigest } = caller;
    return { caller: { kind: 'device', credentialDigest }, principal: `device:${id}` };
  }
  const by = administrator(caller);
  return { caller: { kind: 'admin', by }, principal: principalOf(by) };
}

/** Counts the devices that a deprovisioning ended, for its receipt. */
export const countEndedDevices: CountEnded = (ask, user) => ask(devices).endedOf(user);

/** Whether a user has ever had a device, for the `known` field of a user. */
export const knownByDevices: KnowsUser = (ask, user) => ask(devices).knows(user);

/** Lists the devices that a user created, for the receipt of their deprovisioning. */
export const devicesCreatedBy: ListCreated = (ask, user) => ask(devices).createdBy(user);

/** Lists the users who have devices, and whom SCIM has not provisioned. */
export const unprovisionedWithDevices: ListUsers = (ask) => ask(devices).unprovisioned();

export const deviceRoutes = [listDevices, getDevice, revokeDevice, rotateDevice];
