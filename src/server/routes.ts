/**
 * The route table: the one source of routing, validation, the OpenAPI document and the error
 * catalog. Forward authentication has its own request path, in `http/forward-auth/`.
 */

import { auditRoutes } from '../actors/audit/chain/routes.js';
import { auditSinkRoutes } from '../actors/audit/export/routes.js';
import { catalogRoutes } from '../actors/control/catalog/routes.js';
import { mandateRoutes } from '../actors/control/decisions/mandates/routes.js';
import { policyRoutes } from '../actors/control/decisions/policy-routes.js';
import { decisionRoutes } from '../actors/control/decisions/routes.js';
import { killListStreamRoutes } from '../actors/control/gateways/push/routes.js';
import { gatewayRoutes, gatewaysCreatedBy } from '../actors/control/gateways/routes.js';
import { hookRoutes } from '../actors/control/hooks/routes.js';
import { killListRoutes } from '../actors/control/kill-list/routes.js';
import { releaseRoutes } from '../actors/control/releases/routes.js';
import { reportRoutes } from '../actors/control/reports/routes.js';
import { agentAuthentication } from '../actors/identity/agents/http/authentication-route.js';
import { AGENT_CALLER_PROBLEMS } from '../actors/identity/agents/http/bearer.js';
import { agentRoutes } from '../actors/identity/agents/http/routes.js';
import { apiKeyRoutes, apiKeysCreatedBy } from '../actors/identity/api-keys/routes.js';
import { deviceAuthentication } from '../actors/identity/devices/authentication-route.js';
import { enrollmentRoutes } from '../actors/identity/devices/enrollment-routes.js';
import {
  countEndedDevices,
  deviceRoutes,
  devicesCreatedBy,
  knownByDevices,
  unprovisionedWithDevices,
} from '../actors/identity/devices/routes.js';
import { requiredRoutes } from '../actors/identity/directory/required-routes.js';
import { directoryRoutes } from '../actors/identity/directory/routes.js';
import { scimRoutes } from '../actors/identity/directory/scim/http/routes.js';
import { compliantDeviceAuthentication } from '../actors/identity/fleet/authentication-route.js';
import { fleetRoutes } from '../actors/identity/fleet/routes.js';
import { countEndedRequests, requestRoutes } from '../actors/identity/requests/routes.js';
import { sessionAuthentication } from '../actors/identity/sessions/authentication-route.js';
import { sessionProblems } from '../actors/identity/sessions/problems.js';
import {
  countEndedSessions,
  knownBySessions,
  seedSessionBindings,
  sessionRoutes,
  unprovisionedWithSessions,
} from '../actors/identity/sessions/routes.js';
import { loginLinkRoutes } from '../actors/identity/sessions/sign-in/login-link-routes.js';
import { signInRoutes } from '../actors/identity/sessions/sign-in/routes.js';
import { leaseRoutes } from '../actors/replicas/leader/routes.js';
import { budgetCleanupRoutes } from '../actors/spending/budgets/admin/cleanup-routes.js';
import { budgetLimitRoutes } from '../actors/spending/budgets/admin/limit-routes.js';
import { budgetRoutes } from '../actors/spending/budgets/routes.js';
import { callRoutes } from '../actors/spending/calls/routes.js';
import { acceptsSessions } from '../http/callers/caller-kinds.js';
import { type Catalog, catalogOf } from '../http/problems/catalog.js';
import type { AuthenticationRoute, Route } from '../http/routes/route.js';
import { admissionRoutes } from './admissions/routes.js';
import type { ActorName } from './contracts.js';
import { operationRoutes } from './operation-routes.js';
import { meRoutes } from './portal/me-routes.js';
import { overviewRoutes } from './portal/overview-routes.js';
import { searchRoutes } from './portal/search-routes.js';
import { userListRoutes } from './portal/user-routes.js';

/** Keyed by actor name, so that a missing actor is a compile error. */
const ACTOR_ROUTES: Readonly<Record<ActorName, readonly Route[]>> = {
  devices: [...enrollmentRoutes, ...deviceRoutes],
  directory: [
    ...directoryRoutes({
      ended: {
        devices: countEndedDevices,
        sessions: countEndedSessions,
        requests: countEndedRequests,
      },
      knows: [knownByDevices, knownBySessions],
      created: [gatewaysCreatedBy, devicesCreatedBy, apiKeysCreatedBy],
      seedBindings: seedSessionBindings,
    }),
    ...requiredRoutes([unprovisionedWithDevices, unprovisionedWithSessions]),
  ],
  sessions: sessionRoutes,
  requests: requestRoutes,
  'kill-list': killListRoutes,
  gateways: [...killListStreamRoutes, ...gatewayRoutes],
  decisions: [...decisionRoutes, ...mandateRoutes, ...policyRoutes],
  budgets: [...budgetRoutes, ...budgetLimitRoutes, ...budgetCleanupRoutes],
  'audit-chainer': auditRoutes,
  'audit-export': auditSinkRoutes,
  leader: leaseRoutes,
  agents: agentRoutes,
  releases: releaseRoutes,
  reports: reportRoutes,
  fleet: fleetRoutes,
  calls: callRoutes,
  catalog: catalogRoutes,
  'api-keys': apiKeyRoutes,
  limiter: [],
};

export const ROUTES: readonly Route[] = [
  ...Object.values(ACTOR_ROUTES).flat(),
  ...signInRoutes,
  ...admissionRoutes,
  ...hookRoutes,
  ...loginLinkRoutes,
  ...meRoutes,
  ...overviewRoutes,
  ...searchRoutes,
  ...userListRoutes,
  ...operationRoutes,
].map((route) => withAgentProblems(withSessionProblems(route)));

function withAgentProblems(route: Route): Route {
  if (!route.callers.includes('agent')) return route;
  return { ...route, problems: [...route.problems, ...AGENT_CALLER_PROBLEMS] };
}

/** Adds the errors of session authentication to every route that accepts sessions. */
function withSessionProblems(route: Route): Route {
  if (!acceptsSessions(route.callers)) return route;
  const { session_over, user_killed, roles_awaited } = sessionProblems;
  return { ...route, problems: [...route.problems, session_over, user_killed, roles_awaited] };
}

/** The forward-auth routes, which bypass the route pipeline. */
export const AUTHENTICATIONS: readonly AuthenticationRoute[] = [
  deviceAuthentication,
  sessionAuthentication,
  agentAuthentication,
  compliantDeviceAuthentication,
];

/** Every error that the API can return. */
export function allProblems(): Catalog {
  return catalogOf([...ROUTES, ...scimRoutes, ...AUTHENTICATIONS]);
}
