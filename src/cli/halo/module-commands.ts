/** The `halo` commands of each module. */
import {
  type AuditTools,
  auditCommands,
  type WithChain,
} from '../../actors/audit/chain/commands.js';
import { ACCEPT_MOVED_COMMAND, ARCHIVES_COMMAND } from '../../actors/audit/retention/commands.js';
import { decisionCommands, type WithDecisions } from '../../actors/control/decisions/commands.js';
import { mandateCommands } from '../../actors/control/decisions/mandates/commands.js';
import { GATEWAY_COMMANDS } from '../../actors/control/gateways/commands.js';
import { waitForGateways } from '../../actors/control/gateways/kill-wait.js';
import { COMMAND_TEXT_COMMANDS } from '../../actors/control/hooks/commands.js';
import { killListCommands } from '../../actors/control/kill-list/commands.js';
import { EXP_COMMANDS } from '../../actors/control/releases/commands.js';
import { TOKEN_COMMANDS } from '../../actors/identity/agents/commands.js';
import { TEAMS_COMMAND } from '../../actors/identity/agents/teams-command.js';
import { KEY_COMMANDS } from '../../actors/identity/api-keys/commands.js';
import { CONNECTION_COMMANDS } from '../../actors/identity/connections/commands.js';
import { DEVICE_COMMANDS, ENROLL_TOKEN_COMMAND } from '../../actors/identity/devices/commands.js';
import { USER_COMMANDS } from '../../actors/identity/directory/commands.js';
import { FLEET_COMMANDS } from '../../actors/identity/fleet/commands.js';
import { PROFILE_COMMANDS } from '../../actors/identity/fleet/profiles/commands.js';
import { REQUEST_COMMANDS } from '../../actors/identity/requests/commands.js';
import { SESSION_COMMANDS } from '../../actors/identity/sessions/commands.js';
import { LOGIN_LINK_COMMAND } from '../../actors/identity/sessions/sign-in/commands.js';
import { LEADER_COMMANDS } from '../../actors/replicas/leader/commands.js';
import { BUDGET_COMMANDS } from '../../actors/spending/budgets/admin/commands.js';
import { CALL_COMMANDS } from '../../actors/spending/calls/commands.js';
import type { CommandGroup, CommandSpec } from '../../command-line/command.js';
import type { ModuleName } from '../../server/modules.js';

/** Direct storage access is loaded only by the commands that use it. */
const withDecisions: WithDecisions = async (place, output, work) => {
  const oneShot = await import('./one-shot.js');
  return oneShot.withDecisions(place, output, work);
};
const withChain: WithChain = async (where, key, output, work) => {
  const oneShot = await import('./one-shot-audit.js');
  return oneShot.withChain(where, key, output, work);
};

const AUDIT_TOOLS: AuditTools = {
  withChain,
  handOver: async (...input) => (await import('../backup/signing-keys.js')).handOver(...input),
  runRedo: async (...input) => (await import('../backup/redo/redo.js')).runRedo(...input),
};

/** In the order of the help text. Keyed by name, so that a missing module is a compile error. */
export const MODULE_COMMANDS: Readonly<
  Record<ModuleName, readonly (CommandSpec | CommandGroup)[]>
> = {
  devices: [DEVICE_COMMANDS, ENROLL_TOKEN_COMMAND],
  'api-keys': [KEY_COMMANDS],
  connections: [CONNECTION_COMMANDS],
  fleet: [FLEET_COMMANDS, PROFILE_COMMANDS],
  directory: [USER_COMMANDS],
  sessions: [LOGIN_LINK_COMMAND, SESSION_COMMANDS],
  agents: [TEAMS_COMMAND, TOKEN_COMMANDS],
  requests: [REQUEST_COMMANDS],
  'kill-list': killListCommands(waitForGateways),
  gateways: [GATEWAY_COMMANDS],
  decisions: [...decisionCommands(withDecisions), mandateCommands(withDecisions)],
  calls: [...CALL_COMMANDS, COMMAND_TEXT_COMMANDS],
  budgets: [BUDGET_COMMANDS],
  leader: [LEADER_COMMANDS],
  releases: [EXP_COMMANDS],
  'audit-chainer': [auditCommands(AUDIT_TOOLS, [ARCHIVES_COMMAND, ACCEPT_MOVED_COMMAND])],
  // `halo audit sinks` and `halo audit archives` are in the audit group.
  'audit-export': [],
  retention: [],
  catalog: [],
  limiter: [],
  reports: [],
};
