/** Reads the CPU time and memory of other processes with `ps`, on systems without /proc. */
import { spawnSync } from 'node:child_process';
import { cpus } from 'node:os';
import { isInTree, type ProcessUsage, type UsageSource } from './usage-source.js';

/** Returns the output of `ps` with these arguments, or undefined if it cannot run. */
export type RunPs = (args: readonly string[]) => string | undefined;

/** One option per column: BSD takes everything after `=`, including commas, as the heading. */
const COLUMNS = ['-o', 'pid=', '-o', 'ppid=', '-o', 'rss=', '-o', 'time='];
/** `ps` takes milliseconds; the bound keeps a hung one from blocking the run. */
const PS_TIMEOUT_MS = 10_000;

interface PsRow {
  readonly parent: number;
  readonly rssBytes: number;
  readonly cpuMs: number;
}

/** Uses only options that both BSD's and procps's `ps` accept. */
export class PsReadings implements UsageSource {
  /** The last CPU time of each process seen in a tree, by root and then by pid. */
  private readonly trees = new Map<number, Map<number, number>>();

  constructor(private readonly runPs: RunPs = runSystemPs) {}

  usageOf(pid: number): ProcessUsage {
    const row = this.rows(['-p', String(pid)]).get(pid);
    // Signal 0 only checks that the process exists, and throws if it does not.
    if (row === undefined) process.kill(pid, 0);
    return {
      cpuMs: row?.cpuMs ?? Number.NaN,
      rssBytes: row?.rssBytes ?? Number.NaN,
      rssPeakBytes: Number.NaN,
    };
  }

  endedChildrenCpuMs(): number {
    return Number.NaN;
  }

  machineCpuMs(): number {
    const all = cpus();
    if (all.length === 0) return Number.NaN;
    return all.reduce((sum, { times }) => sum + times.user + times.nice + times.sys + times.irq, 0);
  }

  /** `ps` omits reaped children, so an exited descendant keeps counting with its last reading. */
  treeCpuMs(root: number): number {
    const rows = this.rows(['-A']);
    if (!rows.has(root)) return Number.NaN;
    const seen = this.trees.get(root) ?? new Map<number, number>();
    this.trees.set(root, seen);
    for (const [pid, { cpuMs }] of rows) {
      if (isInTree(pid, root, rows)) seen.set(pid, cpuMs);
    }
    return [...seen.values()].reduce((sum, cpuMs) => sum + cpuMs, 0);
  }

  private rows(selection: readonly string[]): Map<number, PsRow> {
    const rows = new Map<number, PsRow>();
    for (const line of (this.runPs([...selection, ...COLUMNS]) ?? '').split('\n')) {
      const [pid, parent, rssKib, time] = line.trim().split(/\s+/);
      if (time === undefined) continue;
      rows.set(Number(pid), {
        parent: Number(parent),
        rssBytes: Number(rssKib) * 1024,
        cpuMs: parseCpuTimeMs(time),
      });
    }
    return rows;
  }
}

/**
 * Parses BSD's `minutes:seconds.hundredths`. Anything else is NaN, including procps's whole
 * seconds: they are too coarse for a round, which would often appear to use no CPU time.
 */
export function parseCpuTimeMs(text: string): number {
  const match = /^(\d+):(\d\d)\.(\d\d)$/.exec(text);
  if (match === null) return Number.NaN;
  return Number(match[1]) * 60_000 + Number(match[2]) * 1_000 + Number(match[3]) * 10;
}

function runSystemPs(args: readonly string[]): string | undefined {
  // Some locales print a decimal comma.
  const env = { ...process.env, LC_ALL: 'C' };
  const { status, stdout } = spawnSync('ps', args, {
    encoding: 'utf8',
    env,
    timeout: PS_TIMEOUT_MS,
  });
  return status === 0 ? stdout : undefined;
}
