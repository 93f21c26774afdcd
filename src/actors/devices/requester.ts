/**
 * Turns a route's caller into the plain value with which actors record who made a request, and
 * verifies a device's credential for the request pipeline.
 */
import type { DeviceCaller, RouteCaller } from '#http/routes/route.js';
import type { Ask } from '#runtime/actors/contract.js';
import { allowedId, allowedUser, devices } from './contract.js';

/** The authenticated caller, as actors take it. A device acts for its user. */
export type Requester =
  | { readonly type: 'gateway'; readonly id: string }
  | { readonly type: 'admin' | 'user'; readonly id: string }
  | { readonly type: 'device'; readonly id: string; readonly user: string };

export function requesterOf(caller: RouteCaller): Requester {
  switch (caller.kind) {
    case 'admin':
      return { type: 'admin', id: caller.name };
    case 'person':
      return { type: 'user', id: caller.user };
    case 'gateway':
      return { type: 'gateway', id: caller.id };
    case 'device':
      return { type: 'device', id: caller.id, user: caller.user };
    default:
      throw new Error(`a caller of kind ${caller.kind} cannot be a requester`);
  }
}

/** Returns the device of a credential, or rejects with one of `DEVICE_REJECTIONS`. */
export async function verifyDevice(credentialDigest: string, ask: Ask): Promise<DeviceCaller> {
  const packed = await ask(devices).authenticate(credentialDigest);
  return { kind: 'device', id: allowedId(packed), user: allowedUser(packed), credentialDigest };
}
