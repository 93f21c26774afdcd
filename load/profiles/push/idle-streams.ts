/**
 * The cost of idle WebSocket connections: the same server with none and with thousands, each
 * receiving a heartbeat every five seconds.
 */
import { setTimeout as wait } from 'node:timers/promises';
import { ConnectionGroup } from '../../generators/kill-streams.js';
import type { LoadOptions } from '../../harness/options.js';
import { machineCpuMs } from '../../harness/process-usage.js';
import type { RunContext } from '../../harness/run-context.js';
import { type LoadReport, reportOf, verdict } from '../../report/report.js';
import { startOnPostgres } from '../../servers/halo-on-postgres.js';
import type { ServerProcess } from '../../servers/server-process.js';

/** Time for JIT compilation and garbage collection to settle after a busy period. */
const SETTLE_MS = 5_000;
/** Targets per connection, derived from those for 10,000 connections. */
const MEMORY_PER_STREAM_BYTES = 10_000;
const CORES_PER_STREAM = 0.03 / 10_000;

export async function runIdleStreams(
  options: LoadOptions,
  context: RunContext,
): Promise<LoadReport> {
  const count = options.streams ?? 0;
  const { servers, adminToken, databases } = await startOnPostgres(options, context, 1);
  const [server] = servers;
  if (server === undefined) throw new Error('No server was started.');
  const windowMs = options.durationSeconds * 1000;
  context.progress(`${options.durationSeconds} s without connections`);
  const without = await idle(server, windowMs);
  const streams = await ConnectionGroup.open(context, server.url, adminToken, count);
  context.progress(`${options.durationSeconds} s with ${count} connections`);
  const withStreams = await idle(server, windowMs);
  const { streams: left } = await streams.count();
  const facts = {
    streams: left,
    coresWithout: without.cores,
    coresWith: withStreams.cores,
    coresMore: withStreams.cores - without.cores,
    rssWithoutMb: without.rssBytes / 1e6,
    rssWithMb: withStreams.rssBytes / 1e6,
    rssMoreMb: (withStreams.rssBytes - without.rssBytes) / 1e6,
    machineCoresWithout: without.machineCores,
    machineCoresWith: withStreams.machineCores,
  };
  const verdicts = [
    verdict('connections still open', left, ['at least', count, ''], true),
    verdict('added memory', facts.rssMoreMb, [
      'below',
      (MEMORY_PER_STREAM_BYTES * count) / 1e6,
      ' MB',
    ]),
    verdict('added CPU cores', facts.coresMore, ['below', CORES_PER_STREAM * count, '']),
  ];
  return reportOf(options, context, databases, {
    facts,
    verdicts,
  });
}

interface Idle {
  readonly cores: number;
  readonly rssBytes: number;
  /** CPU use of the whole machine, to show background load. */
  readonly machineCores: number;
}

async function idle(server: ServerProcess, windowMs: number): Promise<Idle> {
  await wait(Math.min(SETTLE_MS, windowMs));
  const before = server.usage();
  const machineBefore = machineCpuMs();
  await wait(windowMs);
  const after = server.usage();
  const machineAfter = machineCpuMs();
  return {
    cores: (after.cpuMs - before.cpuMs) / windowMs,
    rssBytes: after.rssBytes,
    machineCores: (machineAfter - machineBefore) / windowMs,
  };
}
