/**
 * Replays one working day of a company with 400 days of totals, and of one a tenth its size. Then
 * times the console's screens on both servers in turn, and checks that nothing was dropped.
 */
import { setTimeout as wait } from 'node:timers/promises';
import { CONSOLE_SCREENS, requestScreen } from '../../data/console-screens.js';
import { replayTurns, TURNS_PER_ENGINEER } from '../../data/working-day.js';
import type { LoadOptions } from '../../harness/options.js';
import type { RunContext } from '../../harness/run-context.js';
import { sampleOf } from '../../harness/server-metrics.js';
import { figure } from '../../report/figures.js';
import { type LoadReport, reportOf, verdict } from '../../report/report.js';
import { median } from '../../report/statistics.js';
import { LoadDatabases } from '../../servers/databases.js';
import { type CompanySite, findLosses, get, startCompany } from './company-site.js';

const SCALE = 10;
const MEGABYTE = 1_000_000;
/** Outlasts the cached overview. Only the first round sums the spend of past months. */
const ROUND_MIN_MS = 5_000;
const CHAIN_POLL_MS = 1_000;

/** The time from opening a screen to each response, by path. A failure is infinitely late. */
type Times = Map<string, number[]>;

export async function runCompanyScale(
  options: LoadOptions,
  context: RunContext,
): Promise<LoadReport> {
  const databases = await LoadDatabases.start(context.directory);
  context.onEnd(() => databases.stop());
  const small = await runDay(Math.ceil(options.devices / SCALE), options, databases, context);
  const large = await runDay(options.devices, options, databases, context);
  const both = [small, large];
  for (let round = 0; round < options.rounds; round += 1) {
    const paced = wait(ROUND_MIN_MS);
    for (const screen of Object.keys(CONSOLE_SCREENS)) {
      for (const { site, times } of both) await openScreen(site, screen, times, context);
    }
    await paced;
  }
  for (const request of large.times.keys()) {
    const medians = both.map(({ times }) => timesText(times.get(request) ?? []));
    context.progress(`${request}: ${medians.join(', and ')} at scale`);
  }
  const losses = [];
  for (const { site, turns } of both) losses.push(...(await findLosses(site, turns)));
  for (const loss of losses) context.note(loss);
  const slowestOf = (times: Times): number => Math.max(...[...times.values()].flat());
  const slowestMs = slowestOf(large.times);
  const ofSmall = slowestMs / slowestOf(small.times);
  const failed = both
    .flatMap(({ times }) => [...times.values()].flat())
    .filter((ms) => ms === Infinity);
  const share = large.turns / (options.devices * TURNS_PER_ENGINEER);
  return reportOf(options, context, databases, {
    facts: { slowestMs, ofSmall, ...large.facts },
    verdicts: [
      verdict('incomplete totals and lists', losses.length, ['at most', 0, ''], true),
      verdict('failed console requests', failed.length, ['at most', 0, ''], true),
      verdict('slowest console request, at scale / small', ofSmall, ['at most', SCALE, ' times']),
      verdict('share of the day sent within --duration', share, ['at least', 1, '']),
      verdict('retried requests', large.site.company.retries, ['at most', 0, '']),
    ],
  });
}

async function runDay(
  engineers: number,
  options: LoadOptions,
  databases: LoadDatabases,
  context: RunContext,
) {
  context.progress(`storing the history of ${engineers} engineers`);
  const site = await startCompany(engineers, options.serverArgs, databases, context);
  const { name, server, company } = site;
  const historyMb = (await databases.bytes(name)) / MEGABYTE;
  const before = { server: server.usage().cpuMs, database: databases.cpuMs() };
  context.progress('replaying their day');
  const startMs = performance.now();
  const endMs = startMs + options.durationSeconds * 1000;
  const day = { first: 0, count: engineers * TURNS_PER_ENGINEER, endMs };
  const { turns, memoryMb } = await replayTurns(company, server, day);
  await untilChained(site);
  const facts = {
    daySeconds: (performance.now() - startMs) / 1000,
    serverCpuSeconds: (server.usage().cpuMs - before.server) / 1000,
    databaseCpuSeconds: (databases.cpuMs() - before.database) / 1000,
    memoryMb,
    historyMb,
    dayMb: (await databases.bytes(name)) / MEGABYTE - historyMb,
  };
  const named = Object.entries({ turns, ...facts }).map(
    ([key, value]) => `${key} ${figure(value)}`,
  );
  context.progress(named.join(', '));
  await databases.analyze(name);
  return { site, turns, facts, times: new Map() as Times };
}

/** The run's own time limit bounds the wait. */
async function untilChained({ server }: CompanySite): Promise<void> {
  for (let lag = Number.NaN; lag !== 0;) {
    await wait(CHAIN_POLL_MS);
    const response = await fetch(`${server.ready.metricsUrl}/metrics`);
    lag = sampleOf(await response.text(), 'halo_chain_lag_records');
  }
}

async function openScreen(
  site: CompanySite,
  screen: string,
  times: Times,
  { progress }: RunContext,
): Promise<void> {
  const startMs = performance.now();
  const send = async (path: string): Promise<void> => {
    const samples = times.getOrInsert(`${screen}: ${path}`, []);
    try {
      await get(site, path);
      samples.push(performance.now() - startMs);
    } catch (error) {
      progress(`${site.engineers} engineers: ${String(error)}`);
      samples.push(Infinity);
    }
  };
  await requestScreen(screen, send);
}

function timesText(samples: readonly number[]): string {
  return `${median(samples).toFixed(0)} ms (at most ${Math.max(...samples).toFixed(0)})`;
}
