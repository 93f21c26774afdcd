/** Finds the users and devices that a principal belongs to, from the owners in `halos.yaml`. */

import { type EntityUid, entityKey } from '../entity-uid.js';
import type { DeclaredTexts } from '../files/declared-entities.js';
import { isDeviceType, isUserType } from './user-name.js';

/** Users by canonical name and devices by ID, nearest first. */
export interface Owners {
  readonly users: readonly string[];
  readonly devices: readonly string[];
}

/** Returns the direct and indirect owners, including the principal itself. */
export function ownersOf(declared: DeclaredTexts, principal: EntityUid): Owners {
  const seen = new Map<string, EntityUid>();
  const look = (uid: EntityUid): void => {
    const key = entityKey(uid);
    if (seen.has(key)) return;
    seen.set(key, uid);
    const owner = declared.get(key)?.owner;
    if (owner === undefined) return;
    const namespace = uid.type.slice(0, uid.type.lastIndexOf(':') + 1);
    if ('user' in owner) look({ type: `${namespace}User`, id: owner.user });
    else look({ type: `${namespace}Device`, id: owner.device });
  };
  look(principal);
  const all = [...seen.values()];
  return {
    users: all.filter(({ type }) => isUserType(type)).map(({ id }) => id),
    devices: all.filter(({ type }) => isDeviceType(type)).map(({ id }) => id),
  };
}
