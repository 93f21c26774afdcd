/**
 * What `halo devices` and `halo enroll-token` do: each function calls the API, and formats the
 * response.
 */

import { operation } from '#client/api/operations.js';
import { SIGN_IN } from '#coding-agents/registry/sign-in.js';
import type { Api } from '#command-line/api/api.js';
import { fetchItems, listingText } from '#command-line/api/pages.js';
import { type Received, readAs } from '#command-line/api/read-response.js';
import type { CommandOutput } from '#command-line/program/command.js';
import {
  below,
  type Column,
  factsText,
  minor,
  tableText,
  timeColumn,
} from '#command-line/program/console.js';
import { CodedError } from '#runtime/failure.js';
import { deviceProblems } from './problems.js';
import { device as deviceSchema, enrollmentToken, rotatedDevice } from './schemas.js';

type Device = Received<typeof deviceSchema>;

/** The API's maximum page size. */
const PAGE_LIMIT_MAX = 500;

const COLUMNS: ReadonlyArray<Column<Device>> = [
  below({ heading: 'ID', value: (device) => device.id }),
  { heading: 'USER', value: (device) => device.user },
  { heading: 'NAME', value: (device) => device.name },
  minor({ heading: 'PLATFORM', value: (device) => device.platform }),
  minor(timeColumn('ENROLLED', (device) => device.enrolledAt)),
  below(timeColumn('LAST SEEN', (device) => device.lastSeenAt)),
  { heading: 'STATE', value: stateOf },
];

/** Returns a device's state. Revocation takes precedence, because it outlasts a kill. */
function stateOf({ revokedAt, killed }: Device): string {
  if (revokedAt !== undefined) return 'revoked';
  return killed ? 'killed' : 'active';
}

export async function listDevices(
  api: Api,
  { limit, user }: { readonly limit: number; readonly user?: string },
): Promise<CommandOutput> {
  const request = operation('GET /api/v1/devices', { query: { user } });
  const found = await fetchItems(api, request, deviceSchema, {
    limit,
    pageLimitMax: PAGE_LIMIT_MAX,
  });
  const text = listingText(found, limit, (rows) =>
    rows.length === 0 ? 'No devices.\n' : tableText(COLUMNS, rows),
  );
  return { value: found, text };
}

export async function showDevice(api: Api, id: string): Promise<CommandOutput> {
  return deviceOutput(await api.call('GET /api/v1/devices/{id}', { path: { id } }));
}

export async function revokeDevice(api: Api, id: string, reason: string): Promise<CommandOutput> {
  const revoked = await api.call('POST /api/v1/devices/{id}/revoke', {
    path: { id },
    body: { reason },
  });
  // This response has no time of last use, even for a device that was in use.
  return deviceOutput(revoked, 'see `halo devices show`');
}

/** Prints a new credential. The old one stays valid for `overlapSeconds`. */
export async function rotateDevice(
  api: Api,
  id: string,
  overlapSeconds: number | undefined,
): Promise<CommandOutput> {
  const body = { overlapSeconds };
  const value = await api.call('POST /api/v1/devices/{id}/rotate', { path: { id }, body });
  const { credential } = readAs(rotatedDevice, value);
  return { value, text: `${credential}\n` };
}

export async function mintEnrollmentToken(
  api: Api,
  user: string,
  ttlSeconds: number | undefined,
): Promise<CommandOutput> {
  const value = await api.call('POST /api/v1/enrollment-tokens', { body: { user, ttlSeconds } });
  const { token, expiresAt } = readAs(enrollmentToken, value);
  return {
    value,
    text: factsText([
      ['token', token],
      ['expires', expiresAt],
    ]),
  };
}

/** The server's metadata shows whether sign-ins are on, and the URL at which clients reach it. */
export async function signInSettings(api: Api): Promise<CommandOutput> {
  const metadata = await api.call('GET /.well-known/oauth-authorization-server');
  if (metadata['device_authorization_endpoint'] === undefined) {
    throw new CodedError(
      deviceProblems.agent_sign_in_off.code,
      'sign-ins are off. Once every replica runs this release, add `agentSignIn: true` under ' +
        '`enrollment` in portal.yaml',
    );
  }
  const value = SIGN_IN.machineSettings(String(metadata['issuer']));
  return { value, text: `${JSON.stringify(value, null, 2)}\n` };
}

function deviceOutput(value: unknown, withoutLastSeen = 'never'): CommandOutput {
  const device = readAs(deviceSchema, value);
  const reason = device.revokedReason;
  return {
    value,
    text: factsText([
      ['id', device.id],
      ['user', device.user],
      ['name', device.name],
      ['platform', device.platform],
      ['enrolled', device.enrolledAt],
      ['last seen', device.lastSeenAt ?? withoutLastSeen],
      ['revoked', device.revokedAt ?? 'no'],
      ...(device.killed ? [['killed', '`halo kill list` shows the reason'] as const] : []),
      ...(reason === undefined ? [] : ([['reason', reason]] as const)),
    ]),
  };
}
