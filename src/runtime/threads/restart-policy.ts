/** Restart backoff, and the limit after which repeated crashes are fatal to the process. */

export interface RestartBounds {
  /** The first delay. It doubles with each restart within the window. */
  readonly backoffMinMs: number;
  /** The longest delay, short enough that actors recover within seconds after storage does. */
  readonly backoffMaxMs: number;
  /** More crashes than this within `windowMs` are fatal. */
  readonly restartsMax: number;
  readonly windowMs: number;
}

/**
 * Restarting will not fix a sixth crash in a minute. The process exits, to alert its orchestrator.
 */
export const RESTART_BOUNDS: RestartBounds = {
  backoffMinMs: 50,
  backoffMaxMs: 5_000,
  restartsMax: 5,
  windowMs: 60_000,
};

/** Counts the recent crashes of one actor or thread. */
export class RestartIntensity {
  private crashesMs: number[] = [];

  constructor(private readonly bounds: RestartBounds) {}

  /** Records a crash. Returns the number in the window, or 'exhausted' if it exceeds the limit. */
  crashed(nowMs: number): number | 'exhausted' {
    this.crashesMs = this.crashesMs.filter((atMs) => nowMs - atMs < this.bounds.windowMs);
    this.crashesMs.push(nowMs);
    return this.crashesMs.length > this.bounds.restartsMax ? 'exhausted' : this.crashesMs.length;
  }
}
