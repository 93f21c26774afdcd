/** Runs rounds of faults under continuous load, with the oracles' checks after each. */

import { LOSS_KIND } from '#storage/lost-writes.js';
import type { Issuer } from '../fixtures/agents/issuer.js';
import { agentSite } from '../fixtures/agents/site.js';
import { newInstallation, pause } from '../fixtures/programs/halo-server.js';
import { Dice } from '../simulation/dice.js';
import { ADMISSION_BUDGETS, ADMISSION_POLICY, AdmissionsOracle } from './admissions-oracle.js';
import { AgentsOracle } from './agents-oracle.js';
import { AnswersOracle } from './answers-oracle.js';
import { BUDGETS, BudgetsOracle } from './budgets-oracle.js';
import { Clients } from './clients.js';
import { CONFIRMED_KILLS_RULE, ConfirmedKillsOracle } from './confirmed-kills-oracle.js';
import { ConnectionsOracle } from './connections-oracle.js';
import { DeviceOracle } from './device-oracle.js';
import { FAULTS } from './faults.js';
import { KillListOracle } from './kill-list-oracle.js';
import { MODEL_CALL_BUDGETS, MODEL_CALL_RULE, ModelCallsOracle } from './model-calls-oracle.js';
import { type Oracle, World } from './oracle.js';
import { describeReplica, runStep } from './run-step.js';
import { describeRound, type Round, roundOf } from './schedule.js';
import { Site } from './site.js';

/** Service must recover automatically within this time. */
export const BACK_WITHIN_MS = 15_000;
/** Beside the other oracles' clients, more would saturate two cores. */
const MODEL_CALLS_PER_SECOND = 6;

export const POLICY = {
  ...ADMISSION_POLICY,
  'claude.cedar': MODEL_CALL_RULE,
  'mini.cedar': CONFIRMED_KILLS_RULE,
  'budgets.yaml': `budgets:${BUDGETS}${ADMISSION_BUDGETS}${MODEL_CALL_BUDGETS}`,
};

export interface PlayOptions {
  readonly seed: number;
  readonly rounds: number;
  /** No round starts after this long. */
  readonly durationMs?: number;
  /** The first round, counted from 1. */
  readonly from?: number;
  readonly replicas?: number;
  readonly nginx?: boolean;
  /** The gateways of the model calls get one address for all replicas, instead of a list. */
  readonly oneAddress?: boolean;
  /** The longest pause of a client between two calls. */
  readonly pauseMaxMs?: number;
  /** Called with a line for each round. */
  readonly log?: (line: string) => void;
}

export interface Played {
  /** Empty if every guarantee held. */
  readonly failures: readonly string[];
  /** After a failure, each replica's state on one line, followed by the tail of its log. */
  readonly conditions: readonly string[];
  readonly calls: number;
  /** Response counts by status. 0 counts lost connections. */
  readonly answers: Readonly<Record<number, number>>;
  /** How often each oracle case occurred. */
  readonly cases: Readonly<Record<string, number>>;
  /** The longest time from a fault's end until all replicas were ready. */
  readonly slowestBackMs: number;
}

/**
 * Creates one oracle of each kind. Add one here for each new product guarantee. The connections
 * oracle comes last, because it closes half-open connections that the replicas must first detect on
 * their own.
 */
export function allOracles(cluster: Issuer, oneAddress = false): Oracle[] {
  return [
    new DeviceOracle(),
    new KillListOracle(),
    new AnswersOracle(),
    new BudgetsOracle(),
    new AdmissionsOracle(),
    new AgentsOracle(cluster),
    new ModelCallsOracle(MODEL_CALLS_PER_SECOND, oneAddress),
    new ConfirmedKillsOracle(),
    new ConnectionsOracle(),
  ];
}

/** Runs all rounds, but stops at the first failure, since later results would be unreliable. */
export async function play(options: PlayOptions): Promise<Played> {
  const { seed, rounds, from = 1, replicas = 2, nginx = false, log = () => undefined } = options;
  const agents = agentSite(newInstallation().directory, POLICY);
  const site = await Site.start({ replicas, nginx, pooler: true, extra: () => agents.options });
  const world = new World(site);
  const oracles = allOracles(agents.cluster, options.oneAddress);
  const clients = new Clients(world, oracles, seed, options.pauseMaxMs);
  let slowestBackMs = 0;
  for (const oracle of oracles) await runStep(world, oracle.name, () => oracle.begin?.(world));
  clients.start();
  const endMs = performance.now() + (options.durationMs ?? Infinity);
  for (let number = from; number < from + rounds && world.failures.length === 0; number += 1) {
    const backMs = await playRound(world, oracles, roundOf(seed, number, replicas), log);
    slowestBackMs = Math.max(slowestBackMs, backMs);
    if (performance.now() > endMs) break;
  }
  await runStep(world, 'stopping the clients', () => clients.stop());
  world.hasEnded = true;
  const { failures, calls, cases } = world;
  const conditions =
    failures.length > 0 ? await Promise.all(site.replicas.map(describeReplica)) : [];
  for (const oracle of oracles) await oracle.end?.(world);
  await site.stop();
  const answers = Object.fromEntries(world.answers);
  return { failures, conditions, calls, answers, cases, slowestBackMs };
}

/** Resolves with how long the replicas took to be ready again. */
export async function playRound(
  world: World,
  oracles: readonly Oracle[],
  round: Round,
  log: (line: string) => void,
): Promise<number> {
  const { site } = world;
  world.round = round.number;
  const startedMs = performance.now();
  const strikes = round.strikes.map(async ({ fault, replica, afterMs, holdMs }, index) => {
    await pause(afterMs);
    const dice = new Dice(round.number * 10 + index);
    await FAULTS[fault].inject({ site, replica: site.replicas[replica]!, holdMs, dice });
    world.count(`fault: ${fault}`);
  });
  await runStep(world, 'injecting faults', () => Promise.all(strikes));
  const overMs = performance.now();
  const limits = round.strikes.map(({ fault }) => FAULTS[fault].backWithinMs ?? BACK_WITHIN_MS);
  world.recovery = { sinceMs: overMs, withinMs: Math.max(...limits) };
  await runStep(world, 'waiting for readiness', () => site.ready(world.recovery.withinMs));
  const backMs = Math.round(performance.now() - overMs);
  const dice = new Dice(round.number);
  const check = (oracle: Oracle) => runStep(world, oracle.name, () => oracle.settled(world, dice));
  // Concurrently, because each sends its requests one at a time. `allOracles` explains why the last
  // one runs afterward.
  await Promise.all(oracles.slice(0, -1).map(check));
  await Promise.all(oracles.slice(-1).map(check));
  await runStep(world, 'checking for false alarms', () => requireNoLoss(site));
  const tookMs = Math.round(performance.now() - startedMs);
  const outcome = world.failures.length > 0 ? 'failed' : `ready after ${backMs} ms, settled`;
  log(`${describeRound(round)}: ${outcome} after ${tookMs} ms`);
  return backMs;
}

/** No fault here loses a write, so a recorded loss would page an operator for nothing. */
async function requireNoLoss({ primary, halo }: Site): Promise<void> {
  const query = `SELECT body FROM halo_documents WHERE kind = '${LOSS_KIND}'`;
  const [loss] = await primary.sql(query, halo.database.name);
  if (loss !== undefined) throw new Error(`a replica reported lost writes: ${loss['body']}`);
}
