/**
 * `npm run load -- device-auth …`: runs one load profile and prints its report. Exit codes: 0
 * success; 1 an incorrect response, an error, a timeout, or (with `--enforce`) a missed target; 2
 * usage error.
 */

import { writeFileSync } from 'node:fs';
import { type LoadOptions, parseLoadOptions, withDefaultProfile } from './harness/options.js';
import type { Profile } from './harness/profile-list.js';
import { type RunContext, withRunContext } from './harness/run-context.js';
import { runAgentAuth } from './profiles/agent-auth.js';
import { runBudgetCheck } from './profiles/budget-check.js';
import { runChainDrain } from './profiles/chain-drain.js';
import { runCompany } from './profiles/company.js';
import { runConsole } from './profiles/console.js';
import { runConversation } from './profiles/conversation.js';
import { runDecisions } from './profiles/decisions.js';
import { runDeviceAuth } from './profiles/device-auth.js';
import { runDeviceAuthChurn } from './profiles/device-auth-churn.js';
import { runDeviceScale } from './profiles/device-scale.js';
import { runEnqueue } from './profiles/enqueue.js';
import { runFleet } from './profiles/fleet.js';
import { runGateway } from './profiles/gateway.js';
import { runGatewayTools } from './profiles/gateway-tools.js';
import { runHalodIdle } from './profiles/halod.js';
import { runHolds, runUsage } from './profiles/holds.js';
import { runHook } from './profiles/hook.js';
import { runIdleStreams } from './profiles/idle-streams.js';
import { runImport } from './profiles/import.js';
import { runKillFanout } from './profiles/kill-fanout.js';
import { runMandates } from './profiles/mandates.js';
import { runOverload } from './profiles/overload.js';
import { runReconnectStorm } from './profiles/reconnect-storm.js';
import { runGatewaySoak, runRecording } from './profiles/recording.js';
import { runReleases } from './profiles/releases.js';
import { runReports } from './profiles/reports.js';
import { runScim } from './profiles/scim.js';
import { runScimScale } from './profiles/scim-scale.js';
import { runSessionAuth } from './profiles/session-auth.js';
import { runShadowReserve } from './profiles/shadow-reserve.js';
import { runSoak } from './profiles/soak.js';
import { runTokenExchange } from './profiles/token-exchange.js';
import { runVerify } from './profiles/verify.js';
import { RECORD_FILE, recordRun } from './report/record.js';
import { type LoadReport, reportText } from './report/report.js';
import { useCheckout } from './servers/halo-servers.js';

const EXIT_FAILED = 1;
const EXIT_USAGE = 2;

type RunProfile = (options: LoadOptions, context: RunContext) => Promise<LoadReport>;

const RUNS: Readonly<Record<Profile, RunProfile>> = {
  'device-auth': runDeviceAuth,
  'session-auth': runSessionAuth,
  'agent-auth': runAgentAuth,
  'token-exchange': runTokenExchange,
  'device-scale': runDeviceScale,
  fleet: runFleet,
  holds: runHolds,
  'shadow-reserve': runShadowReserve,
  usage: runUsage,
  'budget-check': runBudgetCheck,
  'device-auth-churn': runDeviceAuthChurn,
  overload: runOverload,
  'kill-fanout': runKillFanout,
  'reconnect-storm': runReconnectStorm,
  'idle-streams': runIdleStreams,
  decisions: runDecisions,
  mandates: runMandates,
  conversation: runConversation,
  gateway: runGateway,
  releases: runReleases,
  recording: runRecording,
  'gateway-soak': runGatewaySoak,
  reports: runReports,
  'gateway-tools': runGatewayTools,
  enqueue: runEnqueue,
  'chain-drain': runChainDrain,
  scim: runScim,
  'scim-scale': runScimScale,
  verify: runVerify,
  import: runImport,
  halod: runHalodIdle,
  hook: runHook,
  console: runConsole,
  soak: runSoak,
  company: runCompany,
};

async function main(argv: readonly string[]): Promise<number> {
  const parsed = parseLoadOptions(withDefaultProfile(argv));
  if (parsed.kind === 'help') return 0;
  if (parsed.kind === 'usage') return EXIT_USAGE;
  const { options } = parsed;
  if (options.checkout !== undefined) useCheckout(options.checkout);
  const report = await withRunContext(options, (context) =>
    RUNS[options.profile](options, context),
  );
  process.stdout.write(`${reportText(report)}\n`);
  if (options.jsonFile !== undefined) {
    writeFileSync(options.jsonFile, `${JSON.stringify(report, undefined, 2)}\n`);
  }
  if (options.record) {
    recordRun(report);
    process.stderr.write(`load: recorded in ${RECORD_FILE}\n`);
  }
  return report.ok ? 0 : EXIT_FAILED;
}

try {
  process.exitCode = await main(process.argv.slice(2));
} catch (error) {
  process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
  process.exitCode = EXIT_FAILED;
}
