/** Compares installations in alternating rounds, so that noise affects them equally. */
import { cpuRatioOnOneCore } from '../../harness/one-core.js';
import { preparationMs } from '../../harness/rounds.js';
import { isSmokeTest } from '../../harness/warm-up.js';
import { median } from '../../report/statistics.js';
import type { DecidingServers, Site } from './deciding-servers.js';
import { highestRate, holdsLimit, p95Of } from './decisions-targets.js';

/** The duration of a round, and of a step of the search. */
const SHORT_MS = 4_000;
const ROUNDS = 3;
/** Twice the replicas share half of the cores. */
const RATE_SHARE_ON_ONE_CORE = 1 / 4;

/** The p95 of one installation, and its CPU time per decision. */
interface RoundFigures {
  readonly p95Ms: number;
  readonly serverCpuUs: number;
  readonly databaseCpuUs: number;
}

/** Medians at the run's rate. The ratios are Halos's figure divided by the other's. */
export interface Comparison {
  readonly cpuRatio: number;
  readonly databaseCpuRatio: number;
  readonly p95Ratio: number;
  readonly ours: RoundFigures;
  readonly theirs: RoundFigures;
}

export async function compare(
  halos: DecidingServers,
  other: DecidingServers,
  { options, context }: Site,
): Promise<Comparison> {
  context.progress(`alternating with ${other.servers[0]?.name}`);
  const { durationSeconds, rate = 0 } = options;
  const job = { ratePerSecond: rate, durationMs: preparationMs(SHORT_MS, durationSeconds) };
  const measure = async (installation: DecidingServers): Promise<RoundFigures> => {
    const { result, facts } = await installation.measure(job);
    return { ...facts, p95Ms: p95Of(result) };
  };
  const rounds: { ours: RoundFigures; theirs: RoundFigures }[] = [];
  while (rounds.length < (isSmokeTest(durationSeconds) ? 1 : ROUNDS)) {
    rounds.push({ ours: await measure(halos), theirs: await measure(other) });
  }
  const ratioOf = (name: keyof RoundFigures): number =>
    median(rounds.map(({ ours, theirs }) => ours[name] / theirs[name]));
  return {
    cpuRatio: ratioOf('serverCpuUs'),
    databaseCpuRatio: ratioOf('databaseCpuUs'),
    p95Ratio: ratioOf('p95Ms'),
    ours: mediansOf(rounds.map(({ ours }) => ours)),
    theirs: mediansOf(rounds.map(({ theirs }) => theirs)),
  };
}

function mediansOf(rounds: readonly RoundFigures[]): RoundFigures {
  return {
    p95Ms: median(rounds.map(({ p95Ms }) => p95Ms)),
    serverCpuUs: median(rounds.map(({ serverCpuUs }) => serverCpuUs)),
    databaseCpuUs: median(rounds.map(({ databaseCpuUs }) => databaseCpuUs)),
  };
}

export function compareOnOneCore(
  halos: DecidingServers,
  other: DecidingServers,
  { options: { durationSeconds, rate = 0 }, context }: Site,
): Promise<number> {
  const ratePerSecond = rate * RATE_SHARE_ON_ONE_CORE;
  const job = { ratePerSecond, durationMs: preparationMs(SHORT_MS, durationSeconds) };
  const loaded = (build: DecidingServers) => ({
    servers: build.servers,
    send: async () => (await build.measure(job)).result,
  });
  return cpuRatioOnOneCore([loaded(halos), loaded(other)], ROUNDS, context);
}

/**
 * For each installation, the highest rate below `ceiling` that holds the limit. The steps of the
 * searches alternate. Autocannon needs a request per second and connection, so they use the paced
 * generator.
 */
export function searchRates(
  installations: readonly DecidingServers[],
  ceiling: number,
  { options, context }: Site,
): Promise<number[]> {
  const durationMs = preparationMs(SHORT_MS, options.durationSeconds);
  let lastStep = Promise.resolve(true);
  const searches = installations.map((one) =>
    highestRate(Math.round(ceiling), (ratePerSecond) => {
      lastStep = lastStep.then(async () => {
        context.progress(`trying ${ratePerSecond} decisions/s on ${one.servers[0]?.name}`);
        return holdsLimit((await one.measure({ ratePerSecond, durationMs })).result);
      });
      return lastStep;
    }),
  );
  return Promise.all(searches);
}
