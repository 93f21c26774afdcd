/** The number of cores to size thread counts by, within a container's CPU and memory limits. */
import { readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { posix } from 'node:path';
import { usableMemoryBytes } from './heap.js';

/** Each core gets about one thread, and a thread's heap limit is at least this. */
const MEMORY_BYTES_PER_CORE = 256 * 1_048_576;
const CGROUPS = '/sys/fs/cgroup';

export interface Machine {
  readonly cores: number;
  readonly memoryBytes: number;
  /** Returns '' for a file that cannot be read. */
  read(path: string): string;
}

/** Returns the cores that the CPU quota and the memory allow, and at least 1. */
export function usableCores(machine: Machine = thisMachine()): number {
  const byMemory = Math.floor(machine.memoryBytes / MEMORY_BYTES_PER_CORE);
  return Math.max(1, Math.min(machine.cores, Math.ceil(cpuQuota(machine)), byMemory));
}

/**
 * Returns the lowest CPU quota, in cores, of the process's cgroup (v1 or v2) and its ancestors.
 * `availableParallelism` is not enough: with cgroup v1 it reads only the group that
 * `/proc/self/cgroup` names, so it misses an ancestor's quota and that of a Docker container.
 */
function cpuQuota({ read }: Machine): number {
  const quotas = read('/proc/self/cgroup')
    .split('\n')
    .flatMap((line) => {
      const [, controllers, path = '/'] = /^\d+:([^:]*):(\/.*)$/.exec(line) ?? [];
      if (controllers === '') {
        return ancestors(path).map((group) => read(`${CGROUPS}${group}/cpu.max`).split(' '));
      }
      if (!controllers?.split(',').includes('cpu')) return [];
      const files = ['cpu.cfs_quota_us', 'cpu.cfs_period_us'];
      return ancestors(path).map((group) =>
        files.map((file) => read(`${CGROUPS}/cpu${group}/${file}`)),
      );
    })
    .map(([quota, period]) => Number(quota) / Number(period));
  return Math.min(...quotas.filter((cores) => cores > 0));
}

/** Lists the groups from `path` up to the root, which is written as ''. */
function ancestors(path: string): string[] {
  return path === '/' ? [''] : [path, ...ancestors(posix.dirname(path))];
}

function thisMachine(): Machine {
  const read = (path: string): string => {
    try {
      return readFileSync(path, 'utf8');
    } catch {
      return '';
    }
  };
  return { cores: availableParallelism(), memoryBytes: usableMemoryBytes(), read };
}
