/** The samples that one run of the server stores, in this order. */
import type { Sample } from '../site.js';
import { auditLog, leases } from './audit-log.js';
import {
  approvals,
  callApprovals,
  confirmations,
  hooks,
  jobsWithoutHooks,
  mandates,
  toolCalls,
  trials,
} from './decisions.js';
import { experiments, pendingDeliveries, requests } from './deliveries.js';
import {
  catalog,
  devices,
  enrollmentTokens,
  gatewayProcesses,
  gatewaySettings,
  gateways,
  idempotencyKeys,
  kills,
  posture,
} from './devices.js';
import { appliedEdits, pendingEdits } from './edits.js';
import { findings } from './findings.js';
import { agentTokens, apiKeys, connections, directory, rotatedKeys, sessions } from './identity.js';
import { shadowTraffic } from './shadow.js';
import { budgets, calls, keyUse, repositories, seats } from './spend.js';

export const SAMPLES: readonly Sample[] = [
  appliedEdits,
  directory,
  sessions,
  calls,
  devices,
  enrollmentTokens,
  idempotencyKeys,
  posture,
  gateways,
  catalog,
  gatewaySettings,
  gatewayProcesses,
  agentTokens,
  apiKeys,
  rotatedKeys,
  keyUse,
  findings,
  connections,
  approvals,
  callApprovals,
  toolCalls,
  mandates,
  hooks,
  jobsWithoutHooks,
  confirmations,
  trials,
  budgets,
  repositories,
  seats,
  shadowTraffic,
  requests,
  experiments,
  kills,
  auditLog,
  pendingDeliveries,
  pendingEdits,
  leases,
];
