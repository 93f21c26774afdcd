/** The interface to an operating system's CPU and memory readings. */

export interface ProcessUsage {
  /** User and system time of all threads, including exited ones. /proc adds reaped children. */
  readonly cpuMs: number;
  readonly rssBytes: number;
  readonly rssPeakBytes: number;
}

/** A reading that the source cannot provide is NaN, so that no figure derived from it is 0. */
export interface UsageSource {
  /** Throws when the process is gone. */
  usageOf(pid: number): ProcessUsage;
  /** The CPU time of this process's reaped children. */
  endedChildrenCpuMs(): number;
  /** The CPU time that all processes of the machine used since it started. */
  machineCpuMs(): number;
  /** The CPU time of a process and its descendants, such as PostgreSQL and its backends. */
  treeCpuMs(root: number): number;
}

/** A chain of parents is short; the bound only guards against pids reused while reading. */
const ANCESTORS_MAX = 64;

/** Whether `pid` is `root` or one of its descendants. */
export function isInTree(
  pid: number,
  root: number,
  processes: ReadonlyMap<number, { readonly parent: number }>,
): boolean {
  for (let current = pid, steps = 0; current > 1 && steps < ANCESTORS_MAX; steps += 1) {
    if (current === root) return true;
    current = processes.get(current)?.parent ?? 0;
  }
  return false;
}
