/**
 * Compares the CPU time of two servers while both run on one core. The speed of a shared machine
 * changes from second to second, and then changes for both alike.
 */
import { spawnSync } from 'node:child_process';
import { median } from '../report/statistics.js';
import type { ServerProcess } from '../servers/server-process.js';
import type { RunContext } from './run-context.js';

export interface LoadedBuild {
  readonly servers: readonly ServerProcess[];
  /** Sends one round of requests. */
  readonly send: () => Promise<{ readonly answered: number; readonly wrong: number }>;
}

/** The median over the rounds of our CPU time per request, divided by theirs. */
export async function cpuRatioOnOneCore(
  [ours, theirs]: readonly [LoadedBuild, LoadedBuild],
  rounds: number,
  { progress, note }: Pick<RunContext, 'progress' | 'note'>,
): Promise<number> {
  const servers = [...ours.servers, ...theirs.servers];
  progress(`${servers.map(({ name }) => name).join(' and ')} at once, on one core`);
  const cores = allowedCores();
  const isPinned = servers.every((server) => pin(server, String(cores[0])));
  if (!isPinned) note('Without taskset, the compared servers ran at once on all cores.');
  const ratios: number[] = [];
  while (ratios.length < rounds) {
    const [one, other] = await Promise.all([cpuPerRequest(ours), cpuPerRequest(theirs)]);
    ratios.push(one / other);
  }
  for (const server of servers) pin(server, cores.join());
  return median(ratios);
}

/** Restricts all threads of the server to a list of cores. Returns false if it cannot. */
export function pin({ ready }: ServerProcess, cores: string): boolean {
  const args = ['--all-tasks', '--pid', '--cpu-list', cores, String(ready.pid)];
  return spawnSync('taskset', args).status === 0;
}

/** The cores that this process may use, or none without taskset. A container can lack core 0. */
export function allowedCores(): number[] {
  const args = ['--pid', '--cpu-list', String(process.pid)];
  const printed = spawnSync('taskset', args, { encoding: 'utf8' }).stdout ?? '';
  const list = printed.split(': ')[1] ?? '';
  return [...list.matchAll(/(\d+)(?:-(\d+))?/g)].flatMap(([, first, last = first]) =>
    Array.from({ length: Number(last) - Number(first) + 1 }, (_, at) => Number(first) + at),
  );
}

async function cpuPerRequest({ servers, send }: LoadedBuild): Promise<number> {
  const cpuMs = (): number => servers.reduce((sum, server) => sum + server.usage().cpuMs, 0);
  const beforeMs = cpuMs();
  const { answered, wrong } = await send();
  if (wrong > 0) throw new Error(`${servers[0]?.name} sent ${wrong} incorrect responses.`);
  return (cpuMs() - beforeMs) / answered;
}
