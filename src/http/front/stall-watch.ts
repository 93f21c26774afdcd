/**
 * Notices that an HTTP thread has stood still, as in a paused process or a suspended machine.
 * Requests wait in the kernel meanwhile, and nothing in them shows for how long. So a request may
 * be old if it was read before the thread had worked off that backlog.
 */
import { type Clock, repeat, type Timer } from '#runtime/time/clock.js';

/** Longer than a busy machine delays a thread, and shorter than a client takes to give up twice. */
export const STALL_MS = 3_000;
/** After a stall, healthy grants are rejected for at least one tick, so a tick is short. */
const TICK_MS = 500;
/** A thread that is never idle has read its backlog after this long too. */
export const BACKLOG_MS_MAX = 10_000;

interface Tick {
  readonly monotonicMs: number;
  readonly wallMs: number;
  readonly idleMs: number;
}

export class StallWatch {
  private lastTick: Tick | undefined;
  /** When the last stall ended, until its backlog has been read. */
  private resumedAtMs: number | undefined;
  /** Requests that were read before this time may have waited through a stall. */
  private clearSinceMs = Number.NEGATIVE_INFINITY;
  private timer: Timer | undefined;

  constructor(private readonly clock: Clock) {}

  start(): void {
    this.lastTick = this.now();
    this.timer = repeat(this.clock, TICK_MS, () => this.tick());
  }

  stop(): void {
    this.timer?.cancel();
  }

  /** Whether a request that was read at this monotonic time may have waited through a stall. */
  mayHaveWaited(readAtMs: number): boolean {
    // After a stall, sockets can be read before the overdue timer fires.
    if (this.resumedAtMs !== undefined || this.hasStalledBefore(this.now())) return true;
    return readAtMs < this.clearSinceMs;
  }

  private tick(): void {
    const now = this.now();
    if (this.hasStalledBefore(now)) this.resumedAtMs = now.monotonicMs;
    else if (this.resumedAtMs !== undefined) {
      // An event loop is idle only while no socket has anything to read.
      const wasIdle = now.idleMs > (this.lastTick?.idleMs ?? 0);
      if (wasIdle || now.monotonicMs - this.resumedAtMs >= BACKLOG_MS_MAX) {
        this.resumedAtMs = undefined;
        this.clearSinceMs = now.monotonicMs;
      }
    }
    this.lastTick = now;
  }

  /** The wall clock counts too, because the monotonic one stops while a machine is suspended. */
  private hasStalledBefore(now: Tick): boolean {
    const { monotonicMs, wallMs } = this.lastTick ?? now;
    return Math.max(now.monotonicMs - monotonicMs, now.wallMs - wallMs) >= STALL_MS;
  }

  private now(): Tick {
    const { clock } = this;
    const monotonicMs = clock.monotonicMs();
    return { monotonicMs, wallMs: clock.wallMs(), idleMs: clock.idleMs?.() ?? monotonicMs };
  }
}
