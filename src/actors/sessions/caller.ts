import type { UserCaller } from '#http/routes/route.js';
import { unpackPerson } from './contract.js';

/** Converts the result of `authenticate`. Undefined for a sibling-host secret. */
export function callerIn(packed: string): UserCaller | undefined {
  const { id, user, roles, isNeighbor, temporary } = unpackPerson(packed);
  if (isNeighbor) return undefined;
  return { kind: 'person', user, roles, session: id, ...(temporary && { temporary }) };
}
