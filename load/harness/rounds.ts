/** Measures servers in alternating short rounds, so that noise affects all of them equally. */
import type {
  CredentialKind,
  ExpectedResponse,
  Generator,
  LoadJob,
  LoadResult,
} from '../generators/generator.js';
import { LatencyHistogram, median } from '../report/statistics.js';
import {
  type NetworkFigures,
  networkFigures,
  statementsSent,
} from '../servers/database-network.js';
import type { ServerProcess } from '../servers/server-process.js';
import { machineCpuMs } from './process-usage.js';
import { warmUp } from './warm-up.js';

/** A server, or a group of replicas, that is reported under one name. */
export interface Measurable {
  readonly name: string;
  readonly servers: readonly ServerProcess[];
}

/** A `Measurable` that a generator sends credentials to. */
export interface Target extends Measurable {
  readonly answers: readonly ExpectedResponse[];
  /** Overrides the plan's path. */
  readonly path?: string;
  readonly requestKind?: CredentialKind;
}

export interface TurnsPlan {
  readonly roundMs: number;
  readonly rounds: number;
  /** How many responses each target gives before the rounds. Default: those of `WARM_UP_MS`. */
  readonly warmUpCount?: number;
  /** CPU time of the database server so far, or 0 without one. */
  readonly databaseCpuMs: () => number;
  readonly progress: (line: string) => void;
}

export interface RoundPlan extends TurnsPlan {
  readonly path: string;
  readonly connections: number;
  readonly ratePerSecond?: number;
}

/** Code that runs once per batch of requests needs this many to be optimized. */
const WARM_UP_REQUESTS = 50_000;
/** The length of one step of a warm-up. */
export const WARM_UP_MS = 1_500;

/**
 * Caps a preparation phase at the run's measured duration. A short run is only a smoke test, so it
 * needs no full warm-up.
 */
export function preparationMs(fullMs: number, durationSeconds: number): number {
  return Math.min(fullMs, durationSeconds * 1_000);
}

interface Round {
  readonly result: LoadResult;
  readonly serverCpuMs: number;
  readonly databaseCpuMs: number;
  readonly statements: number;
  /** CPU time of all processes outside the run. */
  readonly otherCores: number;
  readonly rssBytes: number;
  readonly rssPeakBytes: number;
}

/** One target's results over all rounds. */
export interface Measured extends NetworkFigures {
  readonly name: string;
  readonly answered: number;
  readonly errors: number;
  readonly wrong: number;
  readonly firstWrong: string;
  /** Median of the rounds, as are the CPU figures. */
  readonly requestsPerSecond: number;
  /** Over all responses of all rounds. */
  readonly p50Ms: number;
  readonly p95Ms: number;
  readonly p99Ms: number;
  readonly maxMs: number;
  readonly serverCpuUs: number;
  readonly databaseCpuUs: number;
  readonly generatorCpuUs: number;
  /** CPU time divided by elapsed time: 1 is one core. */
  readonly serverCores: number;
  readonly generatorCores: number;
  /** Background load from outside the run. High values make the figures unreliable. */
  readonly otherCores: number;
  /** Sum over the target's processes, after the last round. */
  readonly rssBytes: number;
  readonly rssPeakBytes: number;
  /** Server CPU per request of each round, for ratios within a round. */
  readonly roundsCpuUs: readonly number[];
  /** Requests/s of each round, for ratios within a round. */
  readonly roundsPerSecond: readonly number[];
}

/** Runs `measureTurns` with a load generator. */
export function measureInTurn(
  targets: readonly Target[],
  generator: Generator,
  plan: RoundPlan,
): Promise<Measured[]> {
  const runLoad = (target: Target, durationMs: number): Promise<LoadResult> =>
    generator.run({ ...jobFor(target, plan), durationMs });
  return measureTurns(targets, runLoad, { warmUpCount: WARM_UP_REQUESTS, ...plan });
}

/**
 * Warms up each target, then measures them in turn for `rounds` rounds. CPU time is measured over
 * exactly one `runLoad` call, and the servers are idle before and after it.
 */
export async function measureTurns<Item extends Measurable>(
  targets: readonly Item[],
  runLoad: (target: Item, durationMs: number) => Promise<LoadResult>,
  plan: TurnsPlan,
): Promise<Measured[]> {
  for (const target of targets) {
    plan.progress(`warming up ${target.name}`);
    const step = (): Promise<LoadResult> => runLoad(target, Math.min(WARM_UP_MS, plan.roundMs));
    await warmUp(plan.warmUpCount ?? 0, Math.round(plan.roundMs * plan.rounds) / 1000, step);
  }
  const rounds = new Map<string, Round[]>(targets.map(({ name }) => [name, []]));
  for (let round = 0; round < plan.rounds; round += 1) {
    // Rotate the starting target each round, to reduce ordering effects.
    for (let index = 0; index < targets.length; index += 1) {
      const target = targets[(round + index) % targets.length];
      if (target === undefined) continue;
      plan.progress(`round ${round + 1} of ${plan.rounds}: ${target.name}`);
      const runRound = (): Promise<LoadResult> => runLoad(target, plan.roundMs);
      rounds.get(target.name)?.push(await measureOnce(target, runRound, plan));
    }
  }
  return targets.map(({ name }) => summarize(name, rounds.get(name) ?? []));
}

/** The median over the rounds of `measured`'s CPU per request divided by `baseline`'s. */
export function cpuRatio(measured: Measured, baseline: Measured): number {
  return median(
    measured.roundsCpuUs.map((cpuUs, round) => cpuUs / (baseline.roundsCpuUs[round] ?? Number.NaN)),
  );
}

/** The median over the rounds of `measured`'s requests/s divided by `baseline`'s. */
export function rateRatio(measured: Measured, baseline: Measured): number {
  return median(
    measured.roundsPerSecond.map((rate, round) => {
      return rate / (baseline.roundsPerSecond[round] ?? Number.NaN);
    }),
  );
}

export function jobFor(target: Target, plan: RoundPlan): LoadJob {
  return {
    urls: target.servers.map(({ url }) => url),
    path: target.path ?? plan.path,
    ...(target.requestKind === undefined ? {} : { requestKind: target.requestKind }),
    connections: plan.connections,
    durationMs: plan.roundMs,
    ...(plan.ratePerSecond === undefined ? {} : { ratePerSecond: plan.ratePerSecond }),
    answers: target.answers,
  };
}

async function measureOnce(
  target: Measurable,
  runLoad: () => Promise<LoadResult>,
  plan: TurnsPlan,
): Promise<Round> {
  const cpuMs = (): number =>
    target.servers.reduce((total, server) => total + server.usage().cpuMs, 0);
  const machineBefore = machineCpuMs();
  const databaseBefore = plan.databaseCpuMs();
  const statementsBefore = statementsSent();
  const serverBefore = cpuMs();
  const startMs = performance.now();
  const result = await runLoad();
  // Includes the generator's startup, as the machine's CPU time does.
  const elapsedMs = performance.now() - startMs;
  const usages = target.servers.map((server) => server.usage());
  const serverCpuMs = cpuMs() - serverBefore;
  const databaseCpuMs = plan.databaseCpuMs() - databaseBefore;
  const ownCpuMs = serverCpuMs + databaseCpuMs + result.generatorCpuMs;
  return {
    result,
    serverCpuMs,
    databaseCpuMs,
    statements: statementsSent() - statementsBefore,
    otherCores: Math.max(0, machineCpuMs() - machineBefore - ownCpuMs) / elapsedMs,
    rssBytes: usages.reduce((total, usage) => total + usage.rssBytes, 0),
    rssPeakBytes: usages.reduce((total, usage) => total + usage.rssPeakBytes, 0),
  };
}

function summarize(name: string, rounds: readonly Round[]): Measured {
  const latency = new LatencyHistogram();
  for (const { result } of rounds) latency.merge(result.latency);
  const total = (pick: (result: LoadResult) => number): number =>
    rounds.reduce((sum, { result }) => sum + pick(result), 0);
  const middle = (pick: (round: Round) => number): number => median(rounds.map(pick));
  const perRequestUs = (cpuMs: number, { answered }: LoadResult): number =>
    answered === 0 ? Number.NaN : (cpuMs * 1000) / answered;
  const roundsCpuUs = rounds.map((round) => perRequestUs(round.serverCpuMs, round.result));
  const roundsPerSecond = rounds.map(({ result }) => (result.answered * 1000) / result.elapsedMs);
  const last = rounds.at(-1);
  return {
    name,
    answered: total(({ answered }) => answered),
    errors: total(({ errors }) => errors),
    wrong: total(({ wrong }) => wrong),
    firstWrong: rounds.find(({ result }) => result.firstWrong !== '')?.result.firstWrong ?? '',
    requestsPerSecond: median(roundsPerSecond),
    p50Ms: latency.percentile(50) / 1000,
    p95Ms: latency.percentile(95) / 1000,
    p99Ms: latency.percentile(99) / 1000,
    maxMs: latency.max / 1000,
    serverCpuUs: median(roundsCpuUs),
    databaseCpuUs: middle((round) => perRequestUs(round.databaseCpuMs, round.result)),
    generatorCpuUs: middle(({ result }) => perRequestUs(result.generatorCpuMs, result)),
    serverCores: middle(({ serverCpuMs, result }) => serverCpuMs / result.elapsedMs),
    generatorCores: middle(({ result }) => result.generatorCpuMs / result.elapsedMs),
    otherCores: middle(({ otherCores }) => otherCores),
    rssBytes: last?.rssBytes ?? 0,
    rssPeakBytes: last?.rssPeakBytes ?? 0,
    roundsCpuUs,
    roundsPerSecond,
    ...networkFigures(
      middle(({ statements, result }) => statements / result.answered),
      latency.percentile(50) / 1000,
    ),
  };
}
