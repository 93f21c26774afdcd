/**
 * Counts the database work of three replicas: while they are idle, with all frequent requests at
 * once, and for each request alone.
 */
import { randomInt } from 'node:crypto';
import { setTimeout as wait } from 'node:timers/promises';
import {
  FrequentRequests,
  REQUEST_KINDS,
  type RequestKind,
  writeServerFiles,
} from '../../data/frequent-requests.js';
import { nowMs, OpenLoop } from '../../generators/open-loop.js';
import { idleRates, workOfRequest } from '../../harness/database-work.js';
import type { LoadOptions } from '../../harness/options.js';
import type { RunContext } from '../../harness/run-context.js';
import { isSmokeTest, untilVerified } from '../../harness/warm-up.js';
import { KindTally } from '../../report/kind-tally.js';
import { type KindMeasured, type LoadReport, reportOf, verdict } from '../../report/report.js';
import { startOnPostgres } from '../../servers/halo-on-postgres.js';

const SAMPLES = 20;
/** Short, so that many requests fall between two polls. */
const ALONE_ROUND_TRIP_MS = 10;
/** A gateway checks a session's hook after this many tool results. */
const CALLS_PER_CHECK = 3;
const GOALS = {
  hookCallLoadedRoundTrips: 2,
  admissionLoadedRoundTrips: 4,
  idleStatementsPerSecond: 15,
};

export async function runRoundTrips(
  options: LoadOptions,
  context: RunContext,
): Promise<LoadReport> {
  const { replicas, durationSeconds, databaseDelayMs = 0 } = options;
  const args = writeServerFiles(context.directory);
  const { servers, adminToken, databases } = await startOnPostgres(
    options,
    context,
    replicas,
    args,
  );
  const { network } = databases;
  const urls = servers.map(({ url }) => url);
  const [url] = urls;
  if (network === undefined || url === undefined) throw new Error('This profile needs a delay.');
  await untilVerified(servers);
  network.roundTripMs = 0;
  const requests = await FrequentRequests.enroll(url, adminToken, options.devices);

  context.progress('idle replicas');
  const idle = await idleRates(network, durationSeconds * 1000);
  const facts: Record<string, number> = { idleStatementsPerSecond: idle.total / replicas };
  context.progress('all kinds at once: a warm-up, then without and with the delay');
  await sendMixed(requests, urls, options);
  const near = await sendMixed(requests, urls, options);
  network.roundTripMs = databaseDelayMs;
  const kinds = await sendMixed(requests, urls, options);

  context.progress('each kind alone, on one replica');
  for (const server of servers.slice(1)) await server.stop();
  network.roundTripMs = ALONE_ROUND_TRIP_MS;
  const samples = isSmokeTest(durationSeconds) ? 1 : SAMPLES;
  for (const kind of REQUEST_KINDS) {
    const work = await workOfRequest(network, samples, () => requests.send(kind, url, 0));
    facts[`${kind}Statements`] = work.statements.length;
    facts[`${kind}RoundTrips`] = work.roundTrips;
    facts[`${kind}LoadedRoundTrips`] = (p50Of(kinds, kind) - p50Of(near, kind)) / databaseDelayMs;
  }
  const goal = (what: string, fact: keyof typeof GOALS) =>
    verdict(what, facts[fact] ?? Number.NaN, ['at most', GOALS[fact], '']);
  const verdicts = [
    goal('round trips of a hook call under load', 'hookCallLoadedRoundTrips'),
    goal('round trips of an admission under load', 'admissionLoadedRoundTrips'),
    goal('statements/s of an idle replica', 'idleStatementsPerSecond'),
  ];
  return reportOf(options, context, databases, { kinds, facts, verdicts });
}

function p50Of(rows: readonly KindMeasured[], wanted: RequestKind): number {
  return rows.find(({ kind }) => kind === wanted)?.p50Ms ?? Number.NaN;
}

/** Each request goes to a random replica. Throws if one fails. */
async function sendMixed(
  requests: FrequentRequests,
  urls: readonly string[],
  { rate = 1, durationSeconds }: LoadOptions,
): Promise<KindMeasured[]> {
  const tally = new KindTally();
  const errors: unknown[] = [];
  const sendInOrder = async (turn: number, kinds: readonly RequestKind[]): Promise<void> => {
    // Otherwise all kinds would arrive in the same millisecond.
    await wait(randomInt(Math.ceil(1000 / rate)));
    for (const kind of kinds) {
      const startMs = nowMs();
      await requests.send(kind, urls[randomInt(urls.length)] ?? '', turn);
      tally.record(kind, nowMs() - startMs);
    }
  };
  const turns: Promise<unknown>[] = [];
  await new OpenLoop(rate, () => {
    const turn = turns.length;
    const all = Promise.all([
      sendInOrder(turn, ['authentication']),
      sendInOrder(turn, ['decision']),
      sendInOrder(turn, turn % CALLS_PER_CHECK === 0 ? ['hookCall', 'hookCheck'] : ['hookCall']),
      sendInOrder(turn, ['admission', 'settlement']),
    ]);
    turns.push(all.catch((error: unknown) => errors.push(error)));
  }).run(durationSeconds * 1000);
  await Promise.all(turns);
  if (errors.length > 0) throw errors[0];
  return tally.rows();
}
