/**
 * Kill propagation latency, with thousands of connections on the replica that issues the kill and
 * some on another. Bare uWebSockets.js publishes to as many in the same run. The clients share the
 * machine, so their share of the time is also measured.
 */
import { setTimeout as wait } from 'node:timers/promises';
import { ConnectionGroup } from '../../generators/kill-streams.js';
import { timedKill } from '../../generators/stream-clients.js';
import type { LoadOptions } from '../../harness/options.js';
import type { RunContext } from '../../harness/run-context.js';
import { type LoadReport, reportOf, verdict } from '../../report/report.js';
import { percentileOf } from '../../report/statistics.js';
import { chooseBareBaselines, ON_UWS } from '../../servers/bare-baselines.js';
import { startBaseline } from '../../servers/baseline-servers.js';
import { startOnPostgres } from '../../servers/halo-on-postgres.js';
import type { ServerProcess } from '../../servers/server-process.js';

/** Connections on the other replica. */
const FAR_STREAMS = 500;
/** With 100 kills, the p99 excludes only the slowest. */
const KILLS = 100;
/** Keeps consecutive kills from sharing a fan-out. */
const PAUSE_MS = 100;

export async function runKillFanout(
  options: LoadOptions,
  context: RunContext,
): Promise<LoadReport> {
  const { servers, adminToken, databases } = await startOnPostgres(options, context, 2);
  const [near, far] = servers;
  if (near === undefined || far === undefined) throw new Error('Two replicas are needed.');
  const bare = await startBaseline(chooseBareBaselines(context).publish, [], context);
  const count = options.streams ?? 0;
  const emptyBytes = near.usage().rssBytes;
  const fanout = {
    near,
    bare,
    adminToken,
    nearGroup: await ConnectionGroup.open(context, near.url, adminToken, count),
    farGroup: await ConnectionGroup.open(context, far.url, adminToken, FAR_STREAMS),
    bareGroup: await ConnectionGroup.open(context, bare.url, undefined, count),
  };
  context.progress(`${KILLS} kills`);
  const took: Took[] = [];
  for (let round = 0; round < KILLS; round += 1) took.push(await timeKill(fanout, `load-${round}`));
  const ofBare = baselinePercentiles(took, bare);
  const facts = {
    ...percentiles(took),
    ...ofBare,
    serverCpuMsPerKill: mean(took.map(({ serverCpuMs }) => serverCpuMs)),
    clientCpuMsPerKill: mean(took.map(({ clientCpuMs }) => clientCpuMs)),
    rssWithoutStreamsMb: emptyBytes / 1e6,
    rssWithStreamsMb: near.usage().rssBytes / 1e6,
  };
  const { bareP99Ms } = ofBare;
  const verdicts = [
    verdict('last frame, same replica, p99', facts.nearP99Ms, ['below', 250, ' ms']),
    verdict('last frame, other replica, p99', facts.farP99Ms, ['below', 500, ' ms']),
    ...(bareP99Ms === undefined
      ? []
      : [
          verdict('p99 / a bare broadcast’s', facts.nearP99Ms / bareP99Ms, ['at most', 1.15, ' ×']),
        ]),
  ];
  return reportOf(options, context, databases, {
    facts,
    verdicts,
  });
}

/** Time from a kill request to the last frame. */
interface Took {
  readonly nearMs: number;
  readonly farMs: number;
  readonly bareMs: number;
  /** CPU time of the issuing replica and of its clients, until the last frame. */
  readonly serverCpuMs: number;
  readonly clientCpuMs: number;
}

interface Fanout {
  readonly near: ServerProcess;
  readonly bare: ServerProcess;
  readonly adminToken: string;
  readonly nearGroup: ConnectionGroup;
  readonly farGroup: ConnectionGroup;
  readonly bareGroup: ConnectionGroup;
}

async function timeKill(fanout: Fanout, name: string): Promise<Took> {
  const { near, bare, adminToken, nearGroup, farGroup, bareGroup } = fanout;
  const serverBefore = near.usage().cpuMs;
  const { cpuMs: clientBefore } = await nearGroup.count();
  const { version, requestedMs } = await timedKill(near.url, adminToken, name);
  const [one, other] = await Promise.all([nearGroup.reached(version), farGroup.reached(version)]);
  const serverCpuMs = near.usage().cpuMs - serverBefore;
  await Promise.all([nearGroup.acknowledge(version), farGroup.acknowledge(version)]);
  await wait(PAUSE_MS);
  const published = await timedKill(bare.url, '', name);
  const last = await bareGroup.reached(published.version);
  await wait(PAUSE_MS);
  return {
    nearMs: one.lastMs - requestedMs,
    farMs: other.lastMs - requestedMs,
    bareMs: last.lastMs - published.requestedMs,
    serverCpuMs,
    clientCpuMs: one.cpuMs - clientBefore,
  };
}

type Percentiles = Record<`${'near' | 'far'}${'P50' | 'P99'}Ms`, number>;

function percentiles(took: readonly Took[]): Percentiles {
  const near = took.map(({ nearMs }) => nearMs);
  const far = took.map(({ farMs }) => farMs);
  return {
    nearP50Ms: percentileOf(near, 50),
    nearP99Ms: percentileOf(near, 99),
    farP50Ms: percentileOf(far, 50),
    farP99Ms: percentileOf(far, 99),
  };
}

/** Named after the baseline, so that those of `ws` are never recorded as uWebSockets.js's. */
function baselinePercentiles(took: readonly Took[], bare: ServerProcess): Record<string, number> {
  const prefix = bare.name === ON_UWS.publish ? 'bare' : 'nodeWs';
  const times = took.map(({ bareMs }) => bareMs);
  return {
    [`${prefix}P50Ms`]: percentileOf(times, 50),
    [`${prefix}P99Ms`]: percentileOf(times, 99),
  };
}

function mean(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}
