/**
 * Decisions on two replicas: at saturation, and then at a fixed rate, evenly paced and with
 * autocannon. Both must have a p95 below 50 ms. Finally, one replica alternates with the Cerbos
 * policy decision point, whose rate is the target: once with requests that the policies mostly
 * cannot distinguish, and once with all requests distinct. Every decision must appear in the audit
 * log exactly once.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { policyFiles } from '#test/fixtures/policy-files.js';
import { nowMs } from '../../generators/open-loop.js';
import { OTHER_CHECKOUT } from '../../harness/device-auth-targets.js';
import type { LoadOptions } from '../../harness/options.js';
import { preparationMs } from '../../harness/rounds.js';
import type { RunContext } from '../../harness/run-context.js';
import { HALOS, type LoadReport, P95_LIMIT_MS, reportOf, verdict } from '../../report/report.js';
import { median } from '../../report/statistics.js';
import { LoadDatabases } from '../../servers/databases.js';
import { serverOf } from '../../servers/halo-servers.js';
import { DecidingServers } from './deciding-servers.js';
import { compareWithCerbos } from './decisions-cerbos.js';
import { rowsOf } from './decisions-saturated.js';
import { decisionVerdicts, highestRate, holdsLimit, p95Of } from './decisions-targets.js';

const SATURATED_MS = 8_000;
/** The duration of a step of the search, and of a round beside another checkout. */
const SHORT_MS = 5_000;
const ROUNDS_AGAINST = 5;

export async function runDecisions(options: LoadOptions, context: RunContext): Promise<LoadReport> {
  const policy = join(context.directory, 'policy');
  mkdirSync(policy);
  for (const { name, text } of policyFiles()) writeFileSync(join(policy, name), text);
  const databases = await LoadDatabases.start(context.directory);
  context.onEnd(() => databases.stop());
  const site = { options, context, databases, policy };
  const halos = await DecidingServers.start(site, HALOS);
  const { rate: ratePerSecond = 0, durationSeconds, against } = options;
  const saturating = { durationMs: preparationMs(SATURATED_MS, durationSeconds) };

  context.progress(`at maximum rate, seed ${halos.job.seed}`);
  const fast = await halos.measure(saturating);
  context.progress(`${ratePerSecond} decisions/s for ${durationSeconds} s, evenly paced`);
  const paced = await halos.measure({ ratePerSecond });
  const endedMs = nowMs();
  await halos.drained();
  const chainedAfterMs = nowMs() - endedMs;
  context.progress('the same with autocannon');
  const autocannon = await halos.measure({ ratePerSecond }, 'autocannon');
  const isHeld = holdsLimit(paced.result) && holdsLimit(autocannon.result);
  const ratePerSecondWithinLimit = isHeld ? ratePerSecond : await searchRate(halos, site);

  const other = against && (await DecidingServers.start(site, OTHER_CHECKOUT, serverOf(against)));
  if (other) await other.measure(saturating);
  const compared = other ? await compareCheckouts(halos, other, site) : undefined;

  context.progress('one replica, alternating with Cerbos');
  const [alone, ...rest] = halos.servers;
  if (alone === undefined) throw new Error('No replica is running.');
  for (const server of [...rest, ...(other ? other.servers : [])]) await server.stop();
  const job = { ...halos.job, ...saturating };
  const { facts, results, ofCerbos } = await compareWithCerbos(
    job,
    alone,
    databases,
    policy,
    context,
  );

  context.progress('checking that every decision is in the audit log');
  const all = [...halos.results, ...results];
  const missingFromLog = await halos.missingFromLog(all.flatMap(({ refs }) => refs));
  const firstWrong = all.find((result) => result.firstWrong !== '')?.firstWrong;
  if (firstWrong !== undefined) context.progress(`first incorrect response: ${firstWrong}`);
  const runs = { paced: paced.result, autocannon: autocannon.result };
  const others = [fast.result, ...results];
  return reportOf(options, context, databases, {
    kinds: rowsOf(paced.result),
    facts: {
      seed: job.seed,
      autocannonP95Ms: p95Of(autocannon.result),
      ratePerSecondWithinLimit,
      generatorLateP99Ms: paced.result.lateP99Ms,
      steadyServerCpuUs: paced.facts.serverCpuUs,
      steadyDatabaseCpuUs: paced.facts.databaseCpuUs,
      ...compared,
      ...fast.facts,
      ...facts,
      chainedAfterMs,
    },
    verdicts: [
      ...decisionVerdicts({ ...runs, others, missingFromLog }),
      ...(ofCerbos === undefined
        ? []
        : [verdict('decisions/s of one replica / Cerbos', ofCerbos, ['at least', 1, ' ×'])]),
    ],
  });
}

interface Run {
  readonly options: LoadOptions;
  readonly context: RunContext;
}

/** Autocannon needs a request per second and connection, so the search uses the paced generator. */
async function searchRate(halos: DecidingServers, { options, context }: Run): Promise<number> {
  const durationMs = preparationMs(SHORT_MS, options.durationSeconds);
  const found = await highestRate(options.rate ?? 0, async (ratePerSecond) => {
    context.progress(`the limit was missed; trying ${ratePerSecond} decisions/s`);
    return holdsLimit((await halos.measure({ ratePerSecond, durationMs })).result);
  });
  const rate = found === 0 ? 'none of those tried' : `${found} decisions/s`;
  context.note(`The highest rate with a p95 below ${P95_LIMIT_MS} ms: ${rate}.`);
  return found;
}

/** Medians over alternating rounds at the fixed rate. */
async function compareCheckouts(
  halos: DecidingServers,
  other: DecidingServers,
  { options, context }: Run,
): Promise<Record<string, number>> {
  context.progress('alternating with the other checkout');
  const durationMs = preparationMs(SHORT_MS, options.durationSeconds);
  const job = { ratePerSecond: options.rate ?? 0, durationMs };
  const rounds = [];
  for (let round = 0; round < ROUNDS_AGAINST; round += 1) {
    rounds.push({ ours: await halos.measure(job), theirs: await other.measure(job) });
  }
  return {
    cpuOfOtherCheckout: median(
      rounds.map(({ ours, theirs }) => ours.facts.serverCpuUs / theirs.facts.serverCpuUs),
    ),
    databaseCpuOfOtherCheckout: median(
      rounds.map(({ ours, theirs }) => ours.facts.databaseCpuUs / theirs.facts.databaseCpuUs),
    ),
    otherCheckoutP95Ms: median(rounds.map(({ theirs }) => p95Of(theirs.result))),
  };
}
