/** The console's only access to the browser's clocks, timers and randomness. */
import type { Timers } from '#client/repeats/attempts.js';

/** The server's clock minus this computer's; the server's clock decides expiry. */
let offsetMs = 0;
/** The smallest offset that counts. The `Date` header has whole seconds and arrives late. */
const OFFSET_MIN_MS = 5_000;

/** The server's time, in ms since the Unix epoch. */
export function nowMs(): number {
  return Date.now() + offsetMs;
}

/** This computer's time, for ages. Unlike the monotonic clock, it runs while a laptop sleeps. */
export function localMs(): number {
  return Date.now();
}

/** Corrects `nowMs` from a response's `Date` header. */
export function followServerClock(date: string | null): void {
  const differenceMs = Date.parse(date ?? '') - Date.now();
  if (Number.isNaN(differenceMs)) return;
  offsetMs = Math.abs(differenceMs) < OFFSET_MIN_MS ? 0 : differenceMs;
}

/** Runs once after a delay; returns the function that cancels it. */
export function after(delayMs: number, run: () => void): () => void {
  const timer = setTimeout(run, delayMs);
  return () => clearTimeout(timer);
}

/** Runs repeatedly; returns the function that cancels it. */
export function every(intervalMs: number, run: () => void): () => void {
  const timer = setInterval(run, intervalMs);
  return () => clearInterval(timer);
}

export function sleep(delayMs: number): Promise<void> {
  return new Promise((resolve) => after(delayMs, resolve));
}

export function deadline(withinMs: number): AbortSignal {
  return AbortSignal.timeout(withinMs);
}

/** The timers of a request's attempts. */
export const timers: Timers = {
  monotonicMs: () => performance.now(),
  schedule: (run, delayMs) => ({ cancel: after(delayMs, run) }),
};

/** Returns 128 random bits in hex. Browsers do not provide `randomUUID` on plain HTTP. */
export function randomKey(): string {
  const bytes = crypto.getRandomValues(new Uint8Array(16));
  return [...bytes].map((byte) => byte.toString(16).padStart(2, '0')).join('');
}
