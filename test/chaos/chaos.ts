/** Runs rounds of scenarios under load, and checks the guarantees. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { AnswersOracle } from '../faults/answers-oracle.js';
import { Clients } from '../faults/clients.js';
import { DeviceOracle } from '../faults/device-oracle.js';
import { KillListOracle } from '../faults/kill-list-oracle.js';
import { type Oracle, type OracleGuarantee, World } from '../faults/oracle.js';
import { Child } from '../fixtures/programs/child.js';
import { Dice } from '../simulation/dice.js';
import { checkService, checkWithin, type ScenarioRun } from './checks.js';
import { deposedDeliveries } from './deposed-leader.js';
import { Findings, type GuaranteeResult, stallNote } from './guarantees.js';
import { guaranteesOf, ROLLBACK_SCENARIO, SCENARIOS, type ScenarioName } from './scenarios.js';
import { FaultNotInjected, SINK_LEASE, Stage } from './stage.js';
import { earlyTermFault } from './term-trigger.js';
import { cursorFault, tokenFault } from './watcher.js';

export interface ChaosOptions {
  readonly seed: number;
  readonly rounds: number;
  readonly replicas: number;
  /** Each runs once per round, in an order determined by the seed. */
  readonly scenarios: readonly ScenarioName[];
  /** Called with each line of progress. */
  readonly log: (line: string) => void;
}

const SEED_STEP = 10_007;
/** The time limit for audit export. A failed delivery is retried within seconds. */
const FORWARDED_WITHIN_MS = 15_000;
/** An inconclusive scenario runs up to this many times. */
const ATTEMPTS_MAX = 3;
/** A machine stall longer than this can explain a late response or delivery. */
const LATE_MS = 1_000;
const ORACLE_GUARANTEES: readonly OracleGuarantee[] = [
  'acknowledged writes persist',
  'revocations are enforced',
  'every request gets a response',
];
/** Keeps requests in flight while leaving CPU time for the replicas and the checks. */
const PAUSE_MAX_MS = 60;
const VERIFY = fileURLToPath(new URL('../../src/cli/halo-verify.js', import.meta.url));

/** A continuous client workload and the oracle that validates it. */
interface Load {
  readonly oracle: Oracle;
  readonly world: World;
  readonly clients: Clients;
}

export async function playChaos(options: ChaosOptions): Promise<GuaranteeResult[]> {
  const findings = new Findings();
  const stage = await Stage.start(options.replicas, options.scenarios.includes(ROLLBACK_SCENARIO));
  const oracles = [new DeviceOracle(), new KillListOracle(), new AnswersOracle()];
  const loads = oracles.map((oracle, index): Load => {
    const world = new World(stage.site);
    const clients = new Clients(world, [oracle], options.seed + index, PAUSE_MAX_MS);
    return { oracle, world, clients };
  });
  try {
    for (const { oracle, world } of loads) await oracle.begin?.(world);
    for (const { clients } of loads) clients.start();
    for (let round = 1; round <= options.rounds; round += 1) {
      const dice = new Dice(options.seed * SEED_STEP + round);
      for (const name of shuffled(options.scenarios, dice)) {
        for (const { world } of loads) world.round = round;
        const where = `round ${round}, ${name}`;
        findings.add(await runUntilConclusive(stage, loads, name, where, dice, options.log));
      }
    }
    await Promise.all(loads.map(({ clients }) => clients.stop()));
    for (const { oracle, world } of loads) await oracle.end?.(world);
    await verifyAuditLog(stage, findings);
  } finally {
    await Promise.all(loads.map(({ clients }) => clients.stop()));
    await stage.stop();
  }
  return findings.results(guaranteesOf(options.scenarios));
}

/** Runs a scenario, and reruns it a limited number of times while it is inconclusive. */
async function runUntilConclusive(
  stage: Stage,
  loads: readonly Load[],
  name: ScenarioName,
  where: string,
  dice: Dice,
  log: (line: string) => void,
): Promise<Findings> {
  for (let attempt = 1; ; attempt += 1) {
    const scenario = { stage, dice, where, findings: new Findings() };
    await runScenario(scenario, loads, name, log);
    const { doubt } = scenario.findings;
    if (doubt === undefined || attempt === ATTEMPTS_MAX) return scenario.findings;
    log(`  will be rerun: ${doubt}`);
  }
}

async function runScenario(
  scenario: ScenarioRun,
  loads: readonly Load[],
  name: ScenarioName,
  log: (line: string) => void,
): Promise<void> {
  const { stage, findings, where } = scenario;
  const beganMs = performance.now();
  try {
    log(`${where}: ${await SCENARIOS[name].play(scenario)}`);
  } catch (error) {
    if (!(error instanceof FaultNotInjected)) throw error;
    log(`${where}: THE FAULT WAS NOT INJECTED: ${error.message}`);
    findings.faultNotInjected(where, error.message);
  }
  const endedMs = performance.now();
  await checkService(scenario);
  await stage.learnNames();
  const forwarding = checkForwarding(scenario);
  await Promise.all(loads.map((load) => checkLoad(scenario, load, beganMs)));
  await forwarding;
  checkLeadership(scenario, beganMs);
  findings.tested(
    'lease terms do not overlap',
    where,
    await earlyTermFault(stage.site.halo.database),
  );
  // Check again, to catch a replica that reacts to the fault late.
  await checkService(scenario);
  const faultMs = Math.round(endedMs - beganMs);
  log(
    `  ${faultMs} ms, plus ${Math.round(performance.now() - endedMs)} ms to check the guarantees`,
  );
}

/** Records the violations that the workload's oracle has found since the last call. */
async function checkLoad(
  { stage, findings, where, dice }: ScenarioRun,
  load: Load,
  beganMs: number,
): Promise<void> {
  await load.oracle.settled(load.world, dice);
  const violations = load.world.violations.splice(0);
  const stalledMs = stage.stalls.since(beganMs);
  for (const { guarantee, what, isLate } of violations) {
    if (isLate && stalledMs > LATE_MS)
      findings.inconclusive(guarantee, where, `${what}, ${stallNote(stalledMs)}`);
    else findings.broken(guarantee, where, what);
  }
  for (const guarantee of ORACLE_GUARANTEES) {
    if (violations.every((one) => one.guarantee !== guarantee)) findings.kept(guarantee, where);
  }
}

/** Checks that the sink eventually receives every record that is now in the audit log. */
async function checkForwarding(scenario: ScenarioRun): Promise<void> {
  const { receiver, watcher } = scenario.stage;
  const head = watcher.last?.headSeq ?? -1;
  const fromMs = performance.now();
  const timed = { what: `record ${head} at the sink`, withinMs: FORWARDED_WITHIN_MS, fromMs };
  await checkWithin(scenario, 'every audit record is exported', timed, () => receiver.seq >= head);
  const [gap] = receiver.gaps;
  if (gap !== undefined)
    scenario.findings.broken('every audit record is exported', scenario.where, gap);
}

/** Checks leader exclusivity and fencing, from the sink's and the database's observations. */
function checkLeadership({ stage, findings, where }: ScenarioRun, beganMs: number): void {
  const { receiver, watcher, replicaOf, continued, stalls } = stage;
  const samples = watcher.since(beganMs - 1_000);
  const deliveries = receiver.deliveries.filter(({ atMs }) => atMs >= beganMs);
  const [violation] = deposedDeliveries(deliveries, samples, SINK_LEASE, replicaOf, continued);
  const stalledMs = stalls.since(beganMs);
  // The delivery may have been in flight throughout the stall.
  if (violation !== undefined && stalledMs > LATE_MS) {
    findings.inconclusive(
      'only the leader exports',
      where,
      `${violation}, ${stallNote(stalledMs)}`,
    );
  } else if (deliveries.length > 0) findings.tested('only the leader exports', where, violation);
  findings.tested('stale leaders are fenced', where, cursorFault(samples));
  findings.tested('fencing tokens increase', where, tokenFault(watcher.samples));
}

/** Stops all replicas gracefully, then verifies the audit log in the database. */
async function verifyAuditLog({ site }: Stage, findings: Findings): Promise<void> {
  await Promise.all(site.replicas.map(({ server }) => server.stop('SIGTERM')));
  const { database, installation } = site.halo;
  const file = join(installation.directory, 'verify.url');
  writeFileSync(file, database.url, { mode: 0o600 });
  const options = ['--database-url-file', file, '--database-insecure-tls', '--json'];
  const child = new Child(process.execPath, [VERIFY, ...options]);
  const { code } = await child.ended();
  const fault =
    code === 0 ? undefined : `halo-verify exited with code ${code}: ${child.output.trim()}`;
  findings.tested('the audit log verifies', 'at the end', fault);
}

function shuffled<Item>(items: readonly Item[], dice: Dice): Item[] {
  const rest = [...items];
  return items.map(() => rest.splice(dice.whole(0, rest.length - 1), 1)[0]!);
}
