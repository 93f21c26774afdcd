/** CPU time as the runner reports it. Unlike wall time, it hardly depends on other load. */
import { readFileSync } from 'node:fs';

/** Linux reports CPU time in clock ticks of this fixed rate. */
const TICKS_PER_SECOND = 100;

/** User and system time of this process, and on Linux also of the descendants that have exited. */
export function cpuSeconds(): number {
  if (process.platform !== 'linux') {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1_000_000;
  }
  // The fields follow the program's name, which may contain spaces and parentheses.
  const stat = readFileSync('/proc/self/stat', 'latin1');
  const fields = stat.slice(stat.lastIndexOf(') ') + 2).split(' ');
  return fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) / TICKS_PER_SECOND;
}
