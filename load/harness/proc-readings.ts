/** Reads the CPU time and memory of other processes from Linux's /proc. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { isInTree, type ProcessUsage, type UsageSource } from './usage-source.js';

/** USER_HZ, in which /proc counts CPU time: 100 on every Linux that Node runs on. */
const TICKS_PER_SECOND = 100;
const MS_PER_TICK = 1000 / TICKS_PER_SECOND;

export const procReadings: UsageSource = { usageOf, endedChildrenCpuMs, machineCpuMs, treeCpuMs };

interface ProcessStat {
  readonly parent: number;
  readonly cpuMs: number;
  readonly childrenCpuMs: number;
}

/** Parses `/proc/<pid>/stat` (proc(5)). The command name may contain any character. */
export function parseStat(text: string): ProcessStat {
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
  const field = (number: number): number => Number(fields[number - 3]);
  return {
    parent: field(4),
    cpuMs: (field(14) + field(15)) * MS_PER_TICK,
    childrenCpuMs: (field(16) + field(17)) * MS_PER_TICK,
  };
}

/** Reads a line such as `VmRSS:   1024 kB` of `/proc/<pid>/status`, in bytes; NaN if absent. */
export function parseStatusBytes(text: string, name: string): number {
  const match = new RegExp(`^${name}:\\s+(\\d+) kB$`, 'm').exec(text);
  return match === null ? Number.NaN : Number(match[1]) * 1024;
}

function usageOf(pid: number): ProcessUsage {
  const { cpuMs, childrenCpuMs } = parseStat(readFileSync(`/proc/${pid}/stat`, 'latin1'));
  const status = readFileSync(`/proc/${pid}/status`, 'latin1');
  return {
    cpuMs: cpuMs + childrenCpuMs,
    rssBytes: parseStatusBytes(status, 'VmRSS'),
    rssPeakBytes: parseStatusBytes(status, 'VmHWM'),
  };
}

function endedChildrenCpuMs(): number {
  return parseStat(readFileSync('/proc/self/stat', 'latin1')).childrenCpuMs;
}

function machineCpuMs(): number {
  return parseMachineCpuMs(readFileSync('/proc/stat', 'latin1'));
}

/** Parses the first line of `/proc/stat` (proc(5)): all but idle, iowait, steal and guests. */
export function parseMachineCpuMs(text: string): number {
  const [user = 0, nice = 0, system = 0, , , irq = 0, softirq = 0] = text
    .slice(0, text.indexOf('\n'))
    .split(/\s+/)
    .slice(1)
    .map(Number);
  return (user + nice + system + irq + softirq) * MS_PER_TICK;
}

function treeCpuMs(root: number): number {
  const stats = new Map<number, ProcessStat>();
  for (const name of readdirSync('/proc')) {
    if (!/^\d+$/.test(name)) continue;
    try {
      stats.set(Number(name), parseStat(readFileSync(`/proc/${name}/stat`, 'latin1')));
    } catch {
      // The process exited after the listing. Its time is now counted under its parent.
    }
  }
  let total = 0;
  for (const [pid, stat] of stats) {
    if (isInTree(pid, root, stats)) total += stat.cpuMs + stat.childrenCpuMs;
  }
  return total;
}

export interface ThreadTimes {
  /** Its ID, and the name that it gave itself. */
  readonly name: string;
  readonly ranMs: number;
  readonly waitedForCoreMs: number;
}

/** Returns the scheduler's totals for each thread of a process, or none without /proc. */
export function threadTimes(pid: number): ThreadTimes[] {
  const tasks = `/proc/${pid}/task`;
  return (existsSync(tasks) ? readdirSync(tasks) : []).flatMap((id) => {
    try {
      const [ranNs, waitedNs] = readFileSync(`${tasks}/${id}/schedstat`, 'latin1').split(' ');
      const name = `${id} (${readFileSync(`${tasks}/${id}/comm`, 'utf8').trim()})`;
      return { name, ranMs: Number(ranNs) / 1e6, waitedForCoreMs: Number(waitedNs) / 1e6 };
    } catch {
      // The thread ended after the listing, or the kernel keeps no such totals.
      return [];
    }
  });
}
