/**
 * Enrolls this machine with a local `halo up`, using its admin token. This grants nothing new: a
 * user who can read that token can already create enrollment tokens.
 */
import { hostname } from 'node:os';
import { operation } from '#client/api/operations.js';
import {
  findLocalServer,
  findSetupDirectory,
  type LocalServer,
} from '#command-line/api/local-server.js';
import { readText } from '#command-line/files/private-file.js';
import { systemUser } from '#command-line/files/system-user.js';
import { printable } from '#command-line/program/console.js';
import { UsageError } from '#command-line/program/exit-codes.js';
import { firstToken } from '#runtime/text/secret-lines.js';
import { Daemon } from '../daemon.js';
import { Device } from '../device.js';
import { enroll } from '../enroll.js';
import { newWrite, ServerClient } from '../server-client.js';
import { isStoppedHere } from '../stopped-server.js';
import type { Setup } from './setup.js';

interface EnrollOptions {
  readonly directory: string | undefined;
  readonly user: string | undefined;
}

/**
 * Enrolls with a local server if one runs. An existing identity is kept, unless the local server
 * was reset and no longer recognizes it.
 */
export async function enrollIfLocal(
  { directory, user }: EnrollOptions,
  setup: Setup,
): Promise<void> {
  const { state, console, host } = setup;
  const local = findLocalServer(directory);
  const identity = state.identity();
  if (local === undefined && (identity === undefined || directory !== undefined)) {
    throw new UsageError(whyNoServer(directory ?? findSetupDirectory()));
  }
  const url = local?.url ?? identity?.url ?? '';
  const client = new ServerClient({ url, environment: console.environment }, host);
  if (identity !== undefined) {
    const device = new Device(identity, client, state, host);
    const isLocal = identity.url === local?.url || (await followMove(device, local, setup));
    if (!isLocal || (await device.isKnown(await device.usableCredential()))) {
      const isOtherUser = user !== undefined && user.normalize().toLowerCase() !== identity.user;
      if (!isOtherUser && (isLocal || directory === undefined)) return;
      const advice =
        'use another --state-dir, or enroll with `halod enroll --url URL --force` and a token ' +
        'from `halo enroll-token USER`';
      throw new UsageError(`already enrolled at ${identity.url} for ${identity.user}: ${advice}`);
    }
  }
  if (local !== undefined) await enrollWith(local, { user, replaces: identity?.id }, client, setup);
}

/**
 * Points the device at the local server if that is its own server on another port, as after a run
 * of `halo up` with `--listen`. Returns whether it has done so.
 */
async function followMove(
  device: Device,
  local: LocalServer | undefined,
  { state, console }: Setup,
): Promise<boolean> {
  const { id, url } = device.identity;
  // The credential goes to no other server unless its own was on this machine, and has stopped.
  if (local === undefined || !(await isStoppedHere(url))) return false;
  if (!(await device.isKnown(await device.usableCredential()))) return false;
  await state.locked(async () => {
    const identity = state.identity();
    if (identity?.id === id) state.saveIdentity({ ...identity, url: local.url });
  });
  console.err(`Halos has moved from ${url} to ${local.url}.\n`);
  return true;
}

function whyNoServer(setupDirectory: string | undefined): string {
  if (setupDirectory !== undefined) {
    return `no \`halo up\` of yours runs in ${setupDirectory}: start it in another terminal`;
  }
  return (
    'this device is not enrolled, and there is no setup here: go to the directory in which you ' +
    'ran `halo init`, or name the setup with --dir. For a server elsewhere, run the console’s ' +
    'command under “Enroll a device”'
  );
}

async function enrollWith(
  { url, adminTokenFile, user: administrator = systemUser() }: LocalServer,
  { user, replaces }: { readonly user: string | undefined; readonly replaces: string | undefined },
  client: ServerClient,
  { state, console, host }: Setup,
): Promise<void> {
  const credential = firstToken(await readText(adminTokenFile));
  const body = { user: user ?? administrator };
  const call = {
    ...operation('POST /api/v1/enrollment-tokens', { body }),
    credential,
    identity: newWrite(host),
  };
  await state.locked(async () => {
    // Another setup may have enrolled while this one waited for the lock.
    if (state.identity()?.id !== replaces) return;
    const { token = '' } = await client.retrying(() => client.call(call));
    const enrollment = { url, ca: undefined, token, name: hostname(), isForced: true };
    const device = await enroll(enrollment, client, state, host);
    console.err(`${printable(`Enrolled as ${device.identity.id} for ${device.identity.user}.`)}\n`);
    // A new setup has no posture rules, so the report's result would only distract.
    await new Daemon(device, state, { ...console, err: () => undefined }, host).runOnce();
  });
}
