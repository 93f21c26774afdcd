/** The test files that the runner treats differently from the rest. */

/** These take the longest, so they start first and none is left running at the end. */
export const SLOWEST = [
  'actors/releases/company-small.long',
  'actors/releases/company-large.long',
  'apps/halo/displayed-names.long',
  'deploy/journey/journey.long',
  'compatibility/older-releases.long',
  'compatibility/last-release.system',
  'http/front/every-listener.system',
  'apps/halod/setup.system',
  'apps/halod/old-node.system',
  'simulation/short-run.system',
  'actors/audit-export/server.system',
  'storage/file-crash.system',
  'apps/server/evidence-rounds.system',
  'apps/server/random-rounds.system',
  'actors/decisions/commands.system',
  'docs/quickstart.system',
  'docs/tutorial.system',
  'apps/server/thread-faults.system',
  'apps/server/shutdown-bounds.system',
  'apps/server/lifecycle.system',
  'apps/console/journeys.system',
  'storage/contract-file-thread.system',
  'storage/contract-file',
  'simulation/simulator',
  'actors/leader/servers.system',
].map((name) => `${name}.test.js`);

/** These measure the heap or change the state of their process, so they do not share one. */
export const OWN_PROCESS = [
  'actors/sessions/memory',
  'apps/gateway/clouds/clouds.system',
  'runtime/supervisor',
  'simulation/simulator',
  'storage/postgres-connection',
  'storage/postgres-listener-memory',
].map((name) => `${name}.test.js`);

/**
 * These assert on real time, and mostly wait. They run one at a time, and the files beside them get
 * a lower priority.
 */
export const TIMED = [
  'actors/audit-export/hanging-sink',
  'actors/gateways/hints',
  'actors/gateways/push/listener',
  'actors/leader/handover',
  'actors/budgets/replicas',
  'apps/halo/halo-chaos',
  'coding-agents/hook-contract/hook-contract',
  'deploy/proxy-nginx-limiter',
  'deploy/proxy-nginx-servers',
  'policy/watch',
  'apps/server/database-faults',
  'apps/server/evidence-stop',
  'apps/server/half-open',
  'apps/server/round-trips',
  'apps/server/shutdown-deadline',
  'apps/server/stopped-moments',
  'apps/server/unready',
  'apps/shadow/shutdown',
  'storage/postgres-stopped-client',
  'storage/postgres-timing',
].map((name) => `${name}.system.test.js`);

/** These load-test servers with default timeouts, which takes every core. They run last, alone. */
export const ALONE = [
  'apps/server/burst.system',
  'apps/server/database-load.system',
  'faults/slow-database.system',
  'actors/releases/servers.long',
  'load/open-loop.long',
  'load/run.long',
  'load/profiles-run.long',
  'load/profiles-scale.long',
  'load/profiles-calls.long',
  'apps/server/burst.long',
  'apps/gateway/denials.long',
  'faults/bad-replica.long',
  'faults/distant-database.long',
  'faults/one-address.long',
  'faults/short-run.long',
].map((name) => `${name}.test.js`);
