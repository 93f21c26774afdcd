/** The settings files in the policy directory. */

import { mandatesFile } from '../../actors/control/decisions/mandates/settings.js';
import { releasesFile } from '../../actors/control/releases/settings.js';
import { workloadsFile } from '../../actors/identity/agents/settings.js';
import { portalFile } from '../../actors/identity/devices/settings.js';
import { postureFile } from '../../actors/identity/fleet/settings.js';
import { requestsFile } from '../../actors/identity/requests/settings.js';
import { rolesFile } from '../../actors/identity/sessions/settings.js';
import { budgetsFile } from '../../actors/spending/budgets/settings.js';
import type { SettingsFile } from '../../policy/files/settings-file.js';
import { teamsFile } from '../../policy/files/teams-file.js';

/** A file can refer to those before it. */
export const SETTINGS_FILES: readonly SettingsFile<unknown>[] = [
  teamsFile,
  budgetsFile,
  rolesFile,
  requestsFile,
  workloadsFile,
  portalFile,
  releasesFile,
  mandatesFile,
  postureFile,
];

export const SETTINGS_NAMES: readonly string[] = SETTINGS_FILES.map(({ name }) => name);
