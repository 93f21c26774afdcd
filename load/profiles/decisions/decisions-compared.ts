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

/** Medians at the run's rate. The ratios are Halos's figure divided by the other's. */
export interface Comparison {
  readonly cpuRatio: number;
  readonly databaseCpuRatio: number;
  readonly p95Ratio: number;
  readonly otherP95Ms: number;
}

export async function compare(
  halos: DecidingServers,
  other: DecidingServers,
  { options, context }: Site,
): Promise<Comparison> {
  context.progress(`alternating with ${other.servers[0]?.name}`);
  const { durationSeconds, rate = 0 } = options;
  const job = { ratePerSecond: rate, durationMs: preparationMs(SHORT_MS, durationSeconds) };
  const rounds = [];
  while (rounds.length < (isSmokeTest(durationSeconds) ? 1 : ROUNDS)) {
    rounds.push({ ours: await halos.measure(job), theirs: await other.measure(job) });
  }
  return {
    cpuRatio: median(
      rounds.map(({ ours, theirs }) => ours.facts.serverCpuUs / theirs.facts.serverCpuUs),
    ),
    databaseCpuRatio: median(
      rounds.map(({ ours, theirs }) => ours.facts.databaseCpuUs / theirs.facts.databaseCpuUs),
    ),
    p95Ratio: median(rounds.map(({ ours, theirs }) => p95Of(ours.result) / p95Of(theirs.result))),
    otherP95Ms: median(rounds.map(({ theirs }) => p95Of(theirs.result))),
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
