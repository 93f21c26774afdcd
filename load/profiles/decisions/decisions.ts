/**
 * Decisions on two replicas: at saturation, and then at a fixed rate, evenly paced and with
 * autocannon. Both must have a p95 below 50 ms. They then alternate with the floor. Finally, one
 * replica alternates with the Cerbos policy decision point, whose rate is the target: once with
 * requests that the policies mostly cannot distinguish, and once with all requests distinct. Every
 * decision must appear in the audit log exactly once.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { policyFiles } from '#test/fixtures/policy-files.js';
import { nowMs } from '../../generators/open-loop.js';
import { OTHER_CHECKOUT } from '../../harness/device-auth-targets.js';
import type { LoadOptions } from '../../harness/options.js';
import { preparationMs } from '../../harness/rounds.js';
import type { RunContext } from '../../harness/run-context.js';
import { describePauses } from '../../harness/stalls/causes.js';
import { isSmokeTest, warmUp } from '../../harness/warm-up.js';
import { HALOS, type LoadReport, P95_LIMIT_MS, reportOf, verdict } from '../../report/report.js';
import { LoadDatabases } from '../../servers/databases.js';
import { serverOf } from '../../servers/halo-servers.js';
import { DecidingServers, type Site } from './deciding-servers.js';
import { compareWithCerbos } from './decisions-cerbos.js';
import { type Comparison, compare, compareOnOneCore, searchRates } from './decisions-compared.js';
import { rowsOf } from './decisions-saturated.js';
import { decisionVerdicts, holdsLimit, p95Of, verdictSeconds } from './decisions-targets.js';

const SATURATED_MS = 8_000;
const P95_OF_FLOOR_MAX = 1.2;
/** The longest that Halos itself may delay a request, beyond the median. */
const PAUSE_MS_MAX = 50;

export async function runDecisions(options: LoadOptions, context: RunContext): Promise<LoadReport> {
  const policy = join(context.directory, 'policy');
  mkdirSync(policy);
  for (const { name, text } of policyFiles()) writeFileSync(join(policy, name), text);
  const databases = await LoadDatabases.start(context.directory);
  context.onEnd(() => databases.stop());
  if (!isSmokeTest(options.durationSeconds)) await databases.recycleWal();
  const site = { options, context, databases, policy };
  const halos = await DecidingServers.start(site, HALOS);
  const { rate: ratePerSecond = 0, durationSeconds, against } = options;
  const saturating = { durationMs: preparationMs(SATURATED_MS, durationSeconds) };

  context.progress(`at maximum rate, seed ${halos.job.seed}`);
  const fast = await halos.measure(saturating);
  const seconds = verdictSeconds(durationSeconds);
  const steady = { ratePerSecond, durationMs: seconds * 1000 };
  context.progress(`${ratePerSecond} decisions/s for ${seconds} s, evenly paced`);
  const [paced, pauses] = await halos.measureWithPauses(steady);
  const endedMs = nowMs();
  await halos.drained();
  const chainedAfterMs = nowMs() - endedMs;
  for (const line of describePauses(pauses, PAUSE_MS_MAX)) context.note(line);
  context.progress('the same with autocannon');
  const autocannon = await halos.measure(steady, 'autocannon');
  const isHeld = holdsLimit(paced.result) && holdsLimit(autocannon.result);
  const ceiling = fast.facts.saturatedPerSecond;
  const [ratePerSecondWithinLimit = 0] = await searchRates(
    [halos],
    isHeld ? ceiling : ratePerSecond,
    site,
  );
  const floor = await compareWithFloor(halos, site);
  if (!isHeld) {
    const outcome = floor.theirs.p95Ms < P95_LIMIT_MS ? 'held it' : 'missed it too';
    context.note(`Halos missed the p95 of ${P95_LIMIT_MS} ms. The floor ${outcome}.`);
  }
  const compared = against ? await compareCheckouts(halos, against, ceiling, site) : undefined;

  context.progress('one replica, alternating with Cerbos');
  const [alone, ...rest] = halos.servers;
  if (alone === undefined) throw new Error('No replica is running.');
  for (const server of rest) await server.stop();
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
  const ownPauseMs = pauses.find(({ isOurs }) => isOurs)?.ms ?? 0;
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
      cpuOfFloor: floor.cpuRatio,
      p95OfFloor: floor.p95Ratio,
      ...paced.network,
      floorP95Ms: floor.theirs.p95Ms,
      ...compared,
      ...fast.facts,
      ...facts,
      chainedAfterMs,
    },
    verdicts: [
      ...decisionVerdicts({ ...runs, others, missingFromLog }),
      verdict('longest pause that Halos may have caused', ownPauseMs, [
        'at most',
        PAUSE_MS_MAX,
        ' ms',
      ]),
      verdict('p95 / the floor’s', floor.p95Ratio, ['at most', P95_OF_FLOOR_MAX, ' ×']),
      ...(ofCerbos === undefined
        ? []
        : [verdict('decisions/s of one replica / Cerbos', ofCerbos, ['at least', 1, ' ×'])]),
    ],
  });
}

async function compareWithFloor(halos: DecidingServers, site: Site): Promise<Comparison> {
  const floor = await DecidingServers.startFloor(site);
  const compared = await compare(halos, floor, site);
  const missing = await floor.missingFromLog(floor.results.flatMap(({ refs }) => refs));
  if (missing > 0 || floor.results.some(({ wrong }) => wrong > 0)) {
    throw new Error('The floor did not decide and record every request as Halos does.');
  }
  for (const server of floor.servers) await server.stop();
  return compared;
}

async function compareCheckouts(
  halos: DecidingServers,
  checkout: string,
  ceiling: number,
  site: Site,
): Promise<Record<string, number>> {
  const other = await DecidingServers.start(site, OTHER_CHECKOUT, serverOf(checkout));
  // Until it has decided as much as Halos, so that neither has the warmer code or smaller tables.
  const count = ({ results }: DecidingServers): number =>
    results.reduce((sum, { answered }) => sum + answered, 0);
  const { durationSeconds } = site.options;
  const step = { durationMs: preparationMs(SATURATED_MS, durationSeconds) };
  const send = async () => (await other.measure(step)).result;
  await warmUp(count(halos) - count(other), durationSeconds, send);
  await other.drained();
  const [rate = 0, otherRate = 0] = await searchRates([halos, other], ceiling, site);
  const { ours, theirs, databaseCpuRatio, p95Ratio } = await compare(halos, other, site);
  const cpuRatio = await compareOnOneCore(halos, other, site);
  for (const server of other.servers) await server.stop();
  return {
    thisCheckoutServerCpuUs: ours.serverCpuUs,
    otherCheckoutServerCpuUs: theirs.serverCpuUs,
    thisCheckoutDatabaseCpuUs: ours.databaseCpuUs,
    otherCheckoutDatabaseCpuUs: theirs.databaseCpuUs,
    cpuOfOtherCheckout: cpuRatio,
    databaseCpuOfOtherCheckout: databaseCpuRatio,
    highestRateOfOtherCheckout: rate / otherRate,
    p95OfOtherCheckout: p95Ratio,
    otherCheckoutP95Ms: theirs.p95Ms,
  };
}
