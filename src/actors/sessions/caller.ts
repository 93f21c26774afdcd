import type { UserCaller } from '#http/routes/route.js';
import { unpackPerson } from './contract.js';

/**
 * Converts the sessions actor's packed authentication to a route's caller. A secret for sibling
 * hosts identifies a user but grants no access to the API, so it gives undefined.
 */
export function callerIn(packed: string): UserCaller | undefined {
  const { id, user, roles, isNeighbor, temporary } = unpackPerson(packed);
  if (isNeighbor) return undefined;
  return { kind: 'person', user, roles, session: id, ...(temporary && { temporary }) };
}
