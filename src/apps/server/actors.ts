/**
 * Constructs each actor. Only actor threads load this module, because it imports the policy engine
 * and all actor dependencies, a third of a server's startup time.
 */

import { agentsActor } from '#actors/agents/actor.js';
import { apiKeysActor } from '#actors/api-keys/actor.js';
import { auditChainerActor } from '#actors/audit-chain/actor.js';
import { auditExportActor } from '#actors/audit-export/actor.js';
import { retentionActor } from '#actors/audit-retention/actor.js';
import { budgetsActor } from '#actors/budgets/actor.js';
import { callsActor } from '#actors/calls/actor.js';
import { catalogActor } from '#actors/catalog/actor.js';
import { connectionsActor } from '#actors/connections/actor.js';
import { decisionsActor } from '#actors/decisions/actor.js';
import { acceptedDigests, packedPolicy, replacedPolicy } from '#actors/decisions/policy-history.js';
import { devicesActor } from '#actors/devices/actor.js';
import { directoryActor } from '#actors/directory/actor.js';
import { editsActor } from '#actors/edits/actor.js';
import { findingsActor } from '#actors/findings/actor.js';
import { fleetActor } from '#actors/fleet/actor.js';
import { profileVerdict } from '#actors/fleet/profiles/staging.js';
import { gatewaysActor } from '#actors/gateways/actor.js';
import { killListActor } from '#actors/kill-list/actor.js';
import { leaderActor } from '#actors/leader/actor.js';
import { limiterActor } from '#actors/limiter/actor.js';
import { type ReleasesEnvironment, releasesActor } from '#actors/releases/actor.js';
import { reportsActor } from '#actors/reports/actor.js';
import { type RequestsEnvironment, requestsActor } from '#actors/requests/actor.js';
import { sessionsActor } from '#actors/sessions/actor.js';
import { rolesFile } from '#actors/sessions/settings.js';
import { storedIdsActor } from '#actors/stored-ids/actor.js';
import type { ActorDefinition } from '#runtime/actors/actor.js';
import type { SettingsEnvironment, StorageEnvironment } from '#storage/writes/actor-parts.js';
import { type ActorName, knownActor } from './contracts.js';

/** Each actor's constructor. Keyed by actor name, so that a missing actor is a compile error. */
const DEFINITIONS = {
  devices: devicesActor,
  directory: directoryActor,
  sessions: sessionsActor,
  requests: (given: RequestsEnvironment) => requestsActor(given, rolesFile),
  decisions: decisionsActor,
  'kill-list': killListActor,
  gateways: gatewaysActor,
  'audit-chainer': auditChainerActor,
  limiter: limiterActor,
  leader: leaderActor,
  'audit-export': auditExportActor,
  retention: retentionActor,
  budgets: (given: SettingsEnvironment) => budgetsActor(given, { acceptedDigests, packedPolicy }),
  agents: agentsActor,
  releases: (given: ReleasesEnvironment) =>
    releasesActor({ ...given, verdictFor: (id, trial) => profileVerdict(given, id, trial) }),
  reports: reportsActor,
  fleet: fleetActor,
  calls: callsActor,
  catalog: (given: StorageEnvironment) => catalogActor(given, { packedPolicy, replacedPolicy }),
  findings: findingsActor,
  'stored-ids': storedIdsActor,
  'api-keys': apiKeysActor,
  connections: connectionsActor,
  edits: editsActor,
} satisfies Readonly<Record<ActorName, (given: never) => ActorDefinition>>;

/** The intersection of the environments of all actors. */
export type ActorEnvironment = ParameterIntersection<(typeof DEFINITIONS)[ActorName]>;

type ParameterIntersection<Make> = (
  Make extends (given: infer Given) => unknown
    ? (given: Given) => void
    : never
) extends (given: infer All) => void
  ? All
  : never;

export function actorDefinition(name: string, environment: ActorEnvironment): ActorDefinition {
  return DEFINITIONS[knownActor(name)](environment);
}
