/**
 * The contracts of all actors, which every thread needs. The implementations are in `actors.ts`,
 * which only actor threads load.
 */

import { auditChainer } from '../actors/audit/chain/contract.js';
import { auditExport } from '../actors/audit/export/contract.js';
import { catalogs } from '../actors/control/catalog/contract.js';
import { decisions } from '../actors/control/decisions/contract.js';
import { gateways } from '../actors/control/gateways/contract.js';
import { killList } from '../actors/control/kill-list/contract.js';
import { releases } from '../actors/control/releases/contract.js';
import { reports } from '../actors/control/reports/contract.js';
import { agents } from '../actors/identity/agents/contract.js';
import { apiKeys } from '../actors/identity/api-keys/contract.js';
import { devices } from '../actors/identity/devices/contract.js';
import { directory } from '../actors/identity/directory/contract.js';
import { fleet } from '../actors/identity/fleet/contract.js';
import { requests } from '../actors/identity/requests/contract.js';
import { sessions } from '../actors/identity/sessions/contract.js';
import { leader } from '../actors/replicas/leader/contract.js';
import { limiter } from '../actors/replicas/limiter/contract.js';
import { budgets } from '../actors/spending/budgets/contract.js';
import { calls } from '../actors/spending/calls/contract.js';
import { type ActorFacts, isWriteOf } from '../runtime/actors/contract.js';

const ACTORS = [
  devices,
  directory,
  sessions,
  requests,
  decisions,
  killList,
  gateways,
  auditChainer,
  limiter,
  leader,
  auditExport,
  budgets,
  agents,
  releases,
  reports,
  fleet,
  calls,
  catalogs,
  apiKeys,
] as const;

export const ACTOR_NAMES: readonly string[] = ACTORS.map(({ name }) => name);

export type ActorName = (typeof ACTORS)[number]['name'];

const BY_NAME = new Map<string, (typeof ACTORS)[number]>(ACTORS.map((one) => [one.name, one]));

export function knownActor(name: string): ActorName {
  const found = BY_NAME.get(name);
  if (found === undefined) throw new RangeError(`Unknown actor ${name}.`);
  return found.name;
}

/** Whether a call changes state, which determines its deadline and how its failure is reported. */
export function isActorWrite(actor: string, kind: string): boolean {
  const found = BY_NAME.get(actor);
  if (found === undefined) return false;
  return isWriteOf(found)(kind);
}

/** Additional threads would host no actor. */
export const ACTOR_THREADS_MAX = Math.max(...ACTORS.map(({ facts }) => facts.threadIndex)) + 1;

export function placeActors(threads: number): readonly (readonly string[])[] {
  const count = Math.max(1, Math.min(threads, ACTOR_THREADS_MAX));
  const places = Array.from({ length: count }, (): string[] => []);
  for (const { name, facts } of ACTORS) places[facts.threadIndex % count]?.push(name);
  return places;
}

/** The stream whose LISTEN/NOTIFY notifications the actor receives, if any. */
export function notifiedStreamOf(actor: string): string | undefined {
  const facts: ActorFacts | undefined = BY_NAME.get(actor)?.facts;
  return facts?.hints;
}
