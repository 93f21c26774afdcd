/** The devices that a load run authenticates: enrolled through the API and checked individually. */

import { mintSecret } from '#identity/secrets.js';
import { systemRandom } from '#runtime/random.js';
import type { ExpectedResponse } from '../generators/generator.js';

export const DEVICE_AUTH_PATH = '/api/v1/auth/device';

export interface LoadDevice {
  readonly id: string;
  readonly user: string;
  readonly credential: string;
}

/** Concurrent requests while enrolling and checking: enough to fill the server's batches. */
const CALLS_MAX = 64;
/** A realistic number. */
export const DEVICES_PER_USER = 4;

/** Enrolls `count` devices concurrently, each with its own enrollment token. */
export function enrollDevices(
  url: string,
  adminToken: string,
  count: number,
  userOf = (index: number) => `load-user-${Math.floor(index / DEVICES_PER_USER)}@example.com`,
): Promise<LoadDevice[]> {
  const indexes = Array.from({ length: count }, (_, index) => index);
  return mapConcurrently(indexes, async (index) => {
    const user = userOf(index);
    const minted = await postJson<{ token: string }>(
      `${url}/api/v1/enrollment-tokens`,
      { user },
      adminToken,
    );
    const enrolled = await postJson<{ device: { id: string }; credential: string }>(
      `${url}/api/v1/enroll`,
      { token: minted.token, name: `load-device-${index}`, platform: 'linux' },
    );
    return { id: enrolled.device.id, user, credential: enrolled.credential };
  });
}

/** The ID of the first device in the device list. */
export async function firstDevice(url: string, adminToken: string): Promise<string> {
  const headers = { authorization: `Bearer ${adminToken}` };
  const response = await fetch(`${url}/api/v1/devices?limit=1`, { headers });
  const { items } = (await response.json()) as { items: { id: string }[] };
  if (items[0] === undefined) throw new Error('There are no devices to list.');
  return items[0].id;
}

export async function revokeDevice(url: string, adminToken: string, id: string): Promise<void> {
  await postJson(`${url}/api/v1/devices/${id}/revoke`, { reason: 'load run' }, adminToken);
}

/**
 * Authenticates each credential and returns the exact responses, which the generators later expect.
 * Throws if a response does not match its device.
 */
export function checkedResponses(
  url: string,
  devices: readonly LoadDevice[],
): Promise<ExpectedResponse[]> {
  return mapConcurrently(devices, async ({ id, user, credential }) => {
    const response = await authenticate(url, credential);
    const right = JSON.stringify({ device: { id, user } });
    const isRight =
      response.status === 200 &&
      response.headers.get('x-halo-device') === id &&
      response.headers.get('x-halo-user') === user &&
      JSON.stringify(parsed(response.text)) === right;
    if (!isRight) {
      throw new Error(`Expected ${right}, but ${url} returned ${response.status} ${response.text}`);
    }
    return { credential, device: id, user, body: response.text };
  });
}

export interface InvalidCredential {
  readonly what: string;
  /** Omit to send no Authorization header. */
  readonly credential?: string;
  readonly status: number;
  readonly code: string;
  /** Counts as a failed attempt. Each address is allowed ten across all replicas. */
  readonly isFailedAttempt: boolean;
}

/** Credentials that must be rejected, derived from a valid one and a revoked one. */
export function invalidCredentials(valid: LoadDevice, revoked: LoadDevice): InvalidCredential[] {
  const unknown = { status: 401, code: 'device_unknown', isFailedAttempt: true };
  return [
    { what: 'no credential', status: 401, code: 'credential_missing', isFailedAttempt: false },
    { what: 'unknown', credential: mintSecret('device', systemRandom), ...unknown },
    { what: 'truncated', credential: valid.credential.slice(0, -1), ...unknown },
    {
      what: 'wrong kind',
      credential: mintSecret('gateway', systemRandom),
      ...unknown,
    },
    {
      what: 'revoked',
      credential: revoked.credential,
      status: 403,
      code: 'device_revoked',
      isFailedAttempt: false,
    },
  ];
}

/** Throws if a credential is accepted, or rejected with an unexpected error. */
export async function checkRejected(
  url: string,
  expected: readonly InvalidCredential[],
): Promise<void> {
  await mapConcurrently(expected, async ({ what, credential, status, code }) => {
    const response = await authenticate(url, credential);
    const body = parsed(response.text) as { code?: string } | undefined;
    if (response.status !== status || body?.code !== code) {
      throw new Error(
        `An invalid credential (${what}) must get ${status} ${code}, but ${url} returned ` +
          `${response.status} ${response.text}`,
      );
    }
  });
}

/** The headers of a successful authentication, without transport headers. */
export async function responseHeaders(
  url: string,
  device: LoadDevice,
): Promise<[string, string][]> {
  return applicationHeaders((await authenticate(url, device.credential)).headers);
}

/** Removes transport headers. */
export function applicationHeaders(headers: Headers): [string, string][] {
  return [...headers].filter(([name]) => !CONNECTION_HEADERS.has(name));
}

/** Headers that uWebSockets.js and fetch manage automatically. */
const CONNECTION_HEADERS = new Set([
  'connection',
  'content-length',
  'date',
  'keep-alive',
  'transfer-encoding',
  'uwebsockets',
]);

interface Answer {
  readonly status: number;
  readonly headers: Headers;
  readonly text: string;
}

async function authenticate(url: string, credential: string | undefined): Promise<Answer> {
  const response = await fetch(url + DEVICE_AUTH_PATH, {
    headers: credential === undefined ? {} : { authorization: `Bearer ${credential}` },
  });
  return { status: response.status, headers: response.headers, text: await response.text() };
}

export async function postJson<Body>(url: string, body: unknown, token?: string): Promise<Body> {
  const response = await fetch(url, {
    method: 'POST',
    headers: {
      'content-type': 'application/json',
      ...(token === undefined ? {} : { authorization: `Bearer ${token}` }),
    },
    body: JSON.stringify(body),
  });
  const text = await response.text();
  if (!response.ok) throw new Error(`POST ${url} returned ${response.status} ${text}`);
  return JSON.parse(text) as Body;
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** Maps with at most `CALLS_MAX` calls in flight. Rejects on the first error. */
export async function mapConcurrently<Item, Result>(
  items: readonly Item[],
  map: (item: Item) => Promise<Result>,
): Promise<Result[]> {
  const results: Result[] = new Array<Result>(items.length);
  const remaining = items.entries();
  const work = async (): Promise<void> => {
    for (const [index, item] of remaining) results[index] = await map(item);
  };
  await Promise.all(Array.from({ length: Math.min(CALLS_MAX, items.length) }, work));
  return results;
}
