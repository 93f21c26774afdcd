/** The modules that are started by file name, as paths below `src` without an extension. */

/** The programs other than `halod`, which is one file. */
export const PROGRAMS = [
  'cli/halo-server',
  'cli/halo',
  'cli/halo-verify',
  'cli/halo-shadow',
  'cli/halo-gateway',
];

/** The threads that every server starts. */
export const SERVER_THREADS = [
  'apps/server/actor-thread',
  'apps/server/front-thread',
  'storage/file/writer/storage-worker',
  'runtime/threads/watchdog-thread',
];

/** The other threads, and the tasks of CPU pools. */
export const OTHER_THREADS = [
  'apps/shadow/actor-thread',
  'apps/shadow/front-thread',
  'apps/halo/up/gateway-thread',
  'actors/audit-chain/cpu-tasks',
  'apps/server/edits/plan-task',
  'apps/server/policy/policy-tasks',
  'actors/devices/cpu-tasks',
  'apps/server/agent-sign-in/cpu-tasks',
  'actors/audit-retention/reading/cpu-tasks',
  'policy/changes/policy-difference',
  'pricing/cpu-tasks',
  'audit/verifier/signatures',
];
