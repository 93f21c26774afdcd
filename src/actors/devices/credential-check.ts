/** Checks a device credential against the state, for every actor that authenticates devices. */
import { isLiveSecret } from '#identity/rotation.js';
import type { Failure } from '#runtime/failure.js';
import { problemFailure } from '#runtime/problem.js';
import type { Followed } from '#runtime/streams/followed.js';
import { isEnded } from './generations.js';
import { deviceProblems } from './problems.js';
import { type DevicesState, isKilled, type KnownDevice } from './views/state.js';

const UNKNOWN = problemFailure(deviceProblems.device_unknown);
const REVOKED = problemFailure(deviceProblems.device_revoked);
const KILLED = problemFailure(deviceProblems.device_killed);

/** The credential's device, or why it is rejected. `nowMs` is the storage clock. */
export function checkCredential(
  state: Followed<DevicesState>,
  digest: string,
  nowMs: number,
): KnownDevice | Failure {
  const device = state.byDigest.get(digest);
  if (device === undefined) return UNKNOWN;
  if (!isLiveSecret(device, digest, nowMs)) return about(device, UNKNOWN, 'replaced');
  if (state.revocations.has(device.id) || isEnded(state, device)) return about(device, REVOKED);
  return isKilled(state, device, nowMs) ? about(device, KILLED) : device;
}

export function killTargetsOf(
  state: Followed<DevicesState>,
  digest: string,
): { kind: string; id: string }[] {
  const device = state.byDigest.get(digest);
  if (device === undefined) return [];
  return [
    { kind: 'device', id: device.id },
    { kind: 'user', id: device.user },
  ];
}

/** Adds the credential's owner, for the log. */
function about({ id, user }: KnownDevice, failure: Failure, how = ''): Failure {
  return { ...failure, about: `${how === '' ? '' : `a ${how} credential of `}${id} of ${user}` };
}
