/**
 * What `halo devices` and `halo enroll-token` do: each function calls the API, and formats the
 * response.
 */
import type { Api } from '#cli/api/api.js';
import { fetchItems, listingText } from '#cli/api/pages.js';
import { type Received, readAs } from '#cli/api/read-response.js';
import type { CommandOutput } from '#cli/program/command.js';
import {
  below,
  type Column,
  factsText,
  minor,
  tableText,
  timeColumn,
} from '#cli/program/console.js';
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
  query: { readonly limit: number; readonly user?: string },
): Promise<CommandOutput> {
  const found = await fetchItems(api, '/api/v1/devices', deviceSchema, query, PAGE_LIMIT_MAX);
  const text = listingText(found, query.limit, (rows) =>
    rows.length === 0 ? 'No devices.\n' : tableText(COLUMNS, rows),
  );
  return { value: found, text };
}

export async function showDevice(api: Api, id: string): Promise<CommandOutput> {
  return deviceOutput(await api.get(devicePath(id)));
}

export async function revokeDevice(api: Api, id: string, reason: string): Promise<CommandOutput> {
  const revoked = await api.post(`${devicePath(id)}/revoke`, { reason });
  // This response has no time of last use, even for a device that was in use.
  return deviceOutput(revoked, 'see `halo devices show`');
}

/** Prints a new credential. The old one stays valid for `overlapSeconds`. */
export async function rotateDevice(
  api: Api,
  id: string,
  overlapSeconds: number | undefined,
): Promise<CommandOutput> {
  const body = overlapSeconds === undefined ? {} : { overlapSeconds };
  const value = await api.post(`${devicePath(id)}/rotate`, body);
  const { credential } = readAs(rotatedDevice, value);
  return { value, text: `${credential}\n` };
}

export async function mintEnrollmentToken(
  api: Api,
  user: string,
  ttlSeconds: number | undefined,
): Promise<CommandOutput> {
  const body = ttlSeconds === undefined ? { user } : { user, ttlSeconds };
  const value = await api.post('/api/v1/enrollment-tokens', body);
  const { token, expiresAt } = readAs(enrollmentToken, value);
  return {
    value,
    text: factsText([
      ['token', token],
      ['expires', expiresAt],
    ]),
  };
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

function devicePath(id: string): string {
  return `/api/v1/devices/${encodeURIComponent(id)}`;
}
