/**
 * Withdraws the approval request of a call that its client has canceled. Codex ends a hook with
 * SIGKILL, so a waiting hook leaves a marker file and starts a detached `halod hook-cleanup`, which
 * withdraws the request if the hook exits without removing its marker.
 */
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { delay } from '#runtime/time/clock.js';
import { isAlive } from '../caller.js';
import type { Device } from '../device.js';
import type { Host } from '../host.js';
import { CallError } from '../server-client.js';
import type { StateDirectory } from '../state.js';

/** Claude Code kills a hook about 1.5 seconds after it has signaled it. */
const CALL_MS_MAX = 1_000;
const POLL_MS = 200;
/** The clients' hook timeout. */
const WATCH_MS_MAX = 600_000;
/** Rides out a restart, or replicas of release 1.0, which lack the route. */
const RETRY_DELAYS_MS = [0, 200, 500, 1_000, 2_000, 5_000, 10_000, 20_000];

interface Waiter {
  readonly ref: string;
  readonly pid: number;
}

function markerOf(state: StateDirectory, { ref, pid }: Waiter): string {
  return join(state.scratchPath, `waiting-${pid}-${encodeURIComponent(ref)}`);
}

/** Returns the function that keeps the request when this process exits. Never throws. */
export function withdrawOnExit(
  ref: string,
  device: Device,
  state: StateDirectory,
  host: Host,
): () => void {
  const marker = markerOf(state, { ref, pid: process.pid });
  try {
    mkdirSync(state.scratchPath, { recursive: true, mode: 0o700 });
    writeFileSync(marker, '', { mode: 0o600 });
    const ca = device.caFile === undefined ? [] : ['--ca-file', device.caFile];
    host.startDetached(['hook-cleanup', ref, `${process.pid}`, '--state-dir', state.path, ...ca]);
    return () => rmSync(marker, { force: true });
  } catch {
    // A full disk must not keep a call from being approved.
    return () => undefined;
  }
}

/** False if it is worth trying again. */
export async function withdraw(ref: string, device: Device, ms = CALL_MS_MAX): Promise<boolean> {
  try {
    await device.call({ path: `/hooks/calls/${encodeURIComponent(ref)}/cancel`, body: {} }, ms);
    return true;
  } catch (error) {
    return error instanceof CallError && !error.isTransient && error.code !== '';
  }
}

export async function cleanUpAfter(
  waiter: Waiter,
  device: () => Promise<Device>,
  state: StateDirectory,
  { clock }: Host,
): Promise<void> {
  const marker = markerOf(state, waiter);
  const deadlineMs = clock.monotonicMs() + WATCH_MS_MAX;
  while (isAlive(waiter.pid) && existsSync(marker) && clock.monotonicMs() < deadlineMs) {
    await delay(clock, POLL_MS);
  }
  if (!existsSync(marker)) return;
  for (const waitMs of RETRY_DELAYS_MS) {
    await delay(clock, waitMs);
    if (await withdraw(waiter.ref, await device(), 5 * CALL_MS_MAX)) break;
  }
  rmSync(marker, { force: true });
}
