/**
 * Detects whether the process that started this one still waits for its output. A hook uses this to
 * stop waiting for an approver once its coding agent has gone.
 */
import { writeSync } from 'node:fs';
import { callerPid } from './caller-process.js';

const PARENT = process.ppid;
const CALLER = callerPid();

export function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

export function isCallerGone(): boolean {
  if (CALLER !== PARENT && !isAlive(CALLER)) return true;
  // Windows keeps reporting a parent that has exited.
  if (process.platform === 'win32') return !isAlive(PARENT);
  if (process.ppid !== PARENT) return true;
  try {
    // A shell can outlive the client. Even an empty write to a closed socket fails.
    writeSync(1, '');
    return false;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPIPE';
  }
}
