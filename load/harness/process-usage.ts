/**
 * Reads the CPU time and memory of other processes: from /proc on Linux, and with `ps` elsewhere.
 * `UsageSource` describes each reading.
 */
import { existsSync } from 'node:fs';
import { procReadings } from './proc-readings.js';
import { PsReadings } from './ps-readings.js';
import type { ProcessUsage, UsageSource } from './usage-source.js';

const SYSTEM: UsageSource = existsSync('/proc/self/stat') ? procReadings : new PsReadings();

export function usageOf(pid: number, source = SYSTEM): ProcessUsage {
  return source.usageOf(pid);
}

export function endedChildrenCpuMs(source = SYSTEM): number {
  return source.endedChildrenCpuMs();
}

export function machineCpuMs(source = SYSTEM): number {
  return source.machineCpuMs();
}

export function treeCpuMs(root: number, source = SYSTEM): number {
  return source.treeCpuMs(root);
}
