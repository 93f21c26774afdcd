/**
 * Tells an administrator which audit event a write has recorded. The route's calls to actors are
 * wrapped, so that every handler reports that event's ID (its ref) in `x-halo-evidence` without
 * code of its own.
 */
import type { ActorContract, Ask, Client } from '#runtime/actors/contract.js';
import { isAudited } from '#storage/writes/audited-response.js';
import { acceptsSessions } from '../callers/caller-kinds.js';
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
  return <C extends ActorContract>(contract: C) => {
    const client = ask(contract) as unknown as Record<string, (payload: unknown) => unknown>;
    const audited = { ...client };
    for (const [kind, { type }] of Object.entries(contract.calls)) {
      if (type !== 'write') continue;
      audited[kind] = async (payload) => {
        const hasCaller =
          typeof payload === 'object' &&
          payload !== null &&
          ('by' in payload || 'caller' in payload);
        const result = await client[kind]?.(hasCaller ? { ...payload, wantsRef: true } : payload);
        if (!isAudited(result)) return result;
        onRef(result.auditRef);
        return result.answer;
      };
    }
    return audited as unknown as Client<C>;
  };
}
