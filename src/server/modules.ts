/**
 * The server's modules, and the lists that derive from them. Their actors, routes and commands are
 * listed apart, so that each thread and program loads only its own part.
 */

import { auditChainerModule } from '../actors/audit/chain/module.js';
import { auditExportModule } from '../actors/audit/export/module.js';
import { retentionModule } from '../actors/audit/retention/module.js';
import { catalogModule } from '../actors/control/catalog/module.js';
import { decisionsModule } from '../actors/control/decisions/module.js';
import { gatewaysModule } from '../actors/control/gateways/module.js';
import { killListModule } from '../actors/control/kill-list/module.js';
import { releasesModule } from '../actors/control/releases/module.js';
import { reportsModule } from '../actors/control/reports/module.js';
import { agentsModule } from '../actors/identity/agents/module.js';
import { apiKeysModule } from '../actors/identity/api-keys/module.js';
import { connectionsModule } from '../actors/identity/connections/module.js';
import { devicesModule } from '../actors/identity/devices/module.js';
import { directoryModule } from '../actors/identity/directory/module.js';
import { fleetModule } from '../actors/identity/fleet/module.js';
import { requestsModule } from '../actors/identity/requests/module.js';
import { sessionsModule } from '../actors/identity/sessions/module.js';
import { leaderModule } from '../actors/replicas/leader/module.js';
import { limiterModule } from '../actors/replicas/limiter/module.js';
import { budgetsModule } from '../actors/spending/budgets/module.js';
import { callsModule } from '../actors/spending/calls/module.js';
import type { SettingsFile } from '../policy/files/settings-file.js';
import type { AuditEventTable } from '../writes/audit-event-kinds.js';

/** A module's settings can refer to those of the modules before it. */
export const MODULES = [
  devicesModule,
  directoryModule,
  sessionsModule,
  requestsModule,
  decisionsModule,
  killListModule,
  gatewaysModule,
  auditChainerModule,
  limiterModule,
  leaderModule,
  auditExportModule,
  retentionModule,
  budgetsModule,
  agentsModule,
  releasesModule,
  reportsModule,
  fleetModule,
  callsModule,
  catalogModule,
  apiKeysModule,
  connectionsModule,
] as const;

/** A module has the name of its actor. */
export type ModuleName = (typeof MODULES)[number]['contract']['name'];

/** The settings files in the policy directory. */
export const SETTINGS_FILES: readonly SettingsFile<unknown>[] = MODULES.flatMap(
  ({ settings }) => settings,
);

export const SETTINGS_NAMES: readonly string[] = SETTINGS_FILES.map(({ name }) => name);

export const AUDIT_EVENT_KINDS: AuditEventTable = Object.fromEntries(
  MODULES.flatMap(({ auditEvents }) => Object.entries(auditEvents)),
);
