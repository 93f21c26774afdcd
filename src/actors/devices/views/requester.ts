import type { RouteCaller } from '#http/routes/route.js';
import type { Ask } from '#runtime/actors/contract.js';
import { allowedId, allowedUser, devices } from '../contract.js';

/** The authenticated caller. A device acts for its user. */
export type Requester =
  | { readonly type: 'gateway'; readonly id: string }
  | { readonly type: 'admin' | 'user'; readonly id: string }
  | { readonly type: 'device'; readonly id: string; readonly user: string };

/** A device's credential is not verified yet, so this has the devices actor authenticate it. */
export async function requesterOf(caller: RouteCaller, ask: Ask): Promise<Requester> {
  switch (caller.kind) {
    case 'admin':
      return { type: 'admin', id: caller.name };
    case 'person':
      return { type: 'user', id: caller.user };
    case 'gateway':
      return { type: 'gateway', id: caller.id };
    case 'device': {
      const packed = await ask(devices).authenticate(caller.credentialDigest);
      return { type: 'device', id: allowedId(packed), user: allowedUser(packed) };
    }
    default:
      throw new Error(`a caller of kind ${caller.kind} cannot be a requester`);
  }
}
