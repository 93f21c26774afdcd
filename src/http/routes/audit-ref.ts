/**
 * Tells an administrator which audit event a write has recorded. The route's calls to actors are
 * wrapped, so that every handler reports that event's ID (its ref) in `x-halo-evidence` without
 * code of its own.
 */
import type { Ask } from '#runtime/actors/contract.js';
import { isAudited } from '#storage/writes/audited-response.js';
import { acceptsSessions } from '../callers/caller-kinds.js';
import { wrapCallerWrites } from './caller-writes.js';
import type { Route } from './route.js';

export const AUDIT_REF_HEADER = 'x-halo-evidence';

/**
 * Whether a route sends the header. Frequent calls do not: they return their ref in the body, or
 * record nothing.
 */
export function reportsAuditRef({ method, callers, isFrequent }: Route): boolean {
  return method !== 'GET' && isFrequent !== true && acceptsSessions(callers);
}

/** Like `ask`, but each write that names its caller passes its audit ref to `onRef`. */
export function askWithRefs(ask: Ask, onRef: (ref: string) => void): Ask {
  return wrapCallerWrites(ask, async (payload, write) => {
    const result = await write({ ...payload, wantsRef: true });
    if (!isAudited(result)) return result;
    onRef(result.auditRef);
    return result.answer;
  });
}
