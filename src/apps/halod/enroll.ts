/**
 * `halod enroll`: exchanges an enrollment token for a device credential, and saves the device's
 * identity. Repeating the command with the same token resumes it, wherever it was interrupted.
 */

import { createPublicKey, sign } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { createInterface } from 'node:readline';
import { enrollmentProofMessage } from '#actors/devices/ed25519-proof.js';
import { operation } from '#client/api/operations.js';
import { whyUnreadable } from '#command-line/files/private-file.js';
import type { Console } from '#command-line/program/console.js';
import { UsageError } from '#command-line/program/exit-codes.js';
import { digestOf, isWellFormedSecret } from '#identity/secrets.js';
import { readCapped } from '#runtime/read-capped.js';
import { decodeText } from '#runtime/text/decode-text.js';
import { secretLines } from '#runtime/text/secret-lines.js';
import { AUTHENTICATE, Device } from './device.js';
import { PLATFORM } from './facts.js';
import type { Host } from './host.js';
import { isRejected, newWrite, type ServerClient } from './server-client.js';
import type { Identity, StateDirectory } from './state.js';

const INPUT_BYTES_MAX = 65_536;
const SECRET = /halo_(?:enroll|device)_\w+/g;

export interface Enrollment {
  readonly url: string;
  readonly ca: string | undefined;
  readonly name: string;
  /** An enrollment token, or the credential of a device that is already enrolled. */
  readonly token: string;
  readonly isForced: boolean;
}

interface Issued {
  readonly device: { readonly id: string; readonly user: string };
  readonly credential: string;
}

/**
 * Enrolls the device. Requires the state directory's lock.
 *
 * If the saved identity came from the same token and the server accepts it, it is kept. An identity
 * from another token is replaced only with `--force`, or if the server no longer accepts it, and
 * only once the new one exists. A first call then confirms the new credential.
 */
export async function enroll(
  enrollment: Enrollment,
  client: ServerClient,
  state: StateDirectory,
  host: Host,
): Promise<Device> {
  const { url, ca, token } = enrollment;
  const tokenDigest = digestOf(token);
  const isConfirmed = (device: Device): Promise<boolean> =>
    client.retrying(async () => device.isKnown(await device.usableCredential()));
  const saved = enrollment.isForced ? readable(state) : state.identity();
  if (saved?.tokenDigest === tokenDigest) {
    const device = new Device({ ...saved, url, ca }, client, state, host);
    if (await isConfirmed(device)) {
      state.saveIdentity(device.identity);
      return device;
    }
  } else if (saved !== undefined && !enrollment.isForced && !state.contact(saved).isRevoked) {
    // The saved credential is sent only to the server that issued it.
    if (saved.url !== url || !(await isGone(new Device(saved, client, state, host)))) {
      throw new UsageError(`already enrolled as ${saved.id}: use --force to replace that identity`);
    }
  }
  const { device: issued, credential } = await obtainCredential(enrollment, client, state, host);
  if (typeof issued?.id !== 'string' || typeof credential !== 'string') {
    throw new Error(`${url} did not return a device: check the URL`);
  }
  const { id, user } = issued;
  const identity = { url, ca, id, user, tokenDigest, credential, rotatedAtMs: host.clock.wallMs() };
  // Saved first: once the credential is used, the enrollment token can no longer be retried.
  state.saveIdentity(identity);
  const device = new Device(identity, client, state, host);
  if (await isConfirmed(device)) return device;
  throw new Error('a delayed request replaced the new credential: run the same command again');
}

/** Whether the device was revoked, or lost when the server was restored from a backup. */
function isGone(device: Device): Promise<boolean> {
  return device.call(AUTHENTICATE).then(
    () => false,
    (error: unknown) => isRejected(error, 'device_revoked', 'device_unknown'),
  );
}

/** Returns the saved identity, or undefined if its file is damaged, so that it can be replaced. */
export function readable(state: StateDirectory): Identity | undefined {
  try {
    return state.identity();
  } catch {
    return undefined;
  }
}

/**
 * Exchanges the enrollment token for a credential, with a signature that proves possession of the
 * device's key. If the token already is a device credential, it only looks up the device.
 */
async function obtainCredential(
  { token, name }: Enrollment,
  client: ServerClient,
  state: StateDirectory,
  host: Host,
): Promise<Partial<Issued>> {
  if (isWellFormedSecret(token, 'device')) {
    const call = { ...AUTHENTICATE, credential: token };
    return { ...(await client.retrying(() => client.call(call))), credential: token };
  }
  const key = state.deviceKey();
  const body = {
    token,
    name,
    platform: PLATFORM,
    deviceKey: createPublicKey(key).export({ format: 'jwk' }).x,
    proof: sign(null, Buffer.from(enrollmentProofMessage(token)), key).toString('base64url'),
  };
  const call = { ...operation('POST /api/v1/enroll', { body }), identity: newWrite(host) };
  return client.retrying(() => client.call(call));
}

/** Reads the enrollment token, which can be bare, or in the output of `halo enroll-token`. */
export async function readToken(
  file: string | undefined,
  console: Console,
  host: Host,
): Promise<string> {
  if (isWellFormedSecret(file ?? '', 'enroll'))
    throw new UsageError('--token-file must be a file name, not a token');
  const isInput = file === undefined || file === '-';
  const source = isInput ? 'standard input' : file;
  const input = isInput ? host.input() : createReadStream(file);
  const reading = 'isTTY' in input && input.isTTY ? prompt(input, console) : readAll(input);
  const text = await reading.catch((error: unknown) => {
    throw new UsageError(`cannot read the token from ${source} (${whyUnreadable(error)})`);
  });
  const [token, other] = secretLines(text).flatMap((line) => line.text.match(SECRET) ?? []);
  if (token === undefined || other !== undefined) {
    throw new UsageError(`${source} must contain one enrollment token (halo_enroll_…)`);
  }
  if (isWellFormedSecret(token, 'enroll') || isWellFormedSecret(token, 'device')) return token;
  throw new UsageError('the token is truncated or mistyped: copy it again');
}

async function prompt(input: NodeJS.ReadableStream, console: Console): Promise<string> {
  console.err('Enrollment token: ');
  const lines = createInterface({ input, terminal: false });
  try {
    for await (const line of lines) return line;
    return '';
  } finally {
    lines.close();
  }
}

async function readAll(input: NodeJS.ReadableStream): Promise<string> {
  return decodeText(await readCapped(input, INPUT_BYTES_MAX, () => new Error('it is too large')));
}
