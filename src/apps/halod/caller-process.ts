/** Finds the process that has started `halod`. This file must run on Node 12. */

/**
 * A `halod` that runs itself again on another Node sets this to its own process ID and its
 * parent's. Only its child uses the value, although other descendants inherit it too.
 */
export const CALLER_VARIABLE = 'HALOD_CALLER';

export function callerPid(): number {
  const [firstRun, caller] = (process.env[CALLER_VARIABLE] ?? '').split(' ').map(Number);
  return firstRun === process.ppid && caller ? caller : process.ppid;
}
