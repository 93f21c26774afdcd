/** Runs an actor's periodic work while the actor is running, and reports that work's errors. */
import { CodedError, describe } from '../failure.js';
import { FaultSeries } from '../log/fault-series.js';
import type { Beat } from '../time/beat.js';
import type { Timer } from '../time/clock.js';
import type { ActorHandlers } from './actor.js';
import type { CellEnvironment } from './cell-environment.js';

/** What background work needs from the `ActorCell` that owns it. */
export interface BackgroundOwner {
  isRunning(): boolean;
  /** The current handlers, which a restart or a replay replaces. */
  handlers(): ActorHandlers;
  /** Receives an error after which the actor's state cannot be trusted. */
  onFatal(error: unknown): void;
}

export class BackgroundWork {
  private timer: Timer | undefined;
  private readonly faults: FaultSeries;

  constructor(
    actor: string,
    { log, clock }: CellEnvironment,
    private readonly owner: BackgroundOwner,
  ) {
    this.faults = new FaultSeries(log, clock, { actor });
  }

  start(beat: Beat, periodMs: number): void {
    this.timer = beat.repeat(periodMs, () => this.run());
  }

  stop(): void {
    this.timer?.cancel();
  }

  private async run(): Promise<void> {
    if (!this.owner.isRunning()) return;
    const handlers = this.owner.handlers();
    try {
      await handlers.background?.();
      this.faults.succeeded();
    } catch (error) {
      // A replay does not wait for background work, so this error can be about discarded state.
      if (handlers !== this.owner.handlers()) return;
      if (!(error instanceof CodedError)) this.owner.onFatal(error);
      // A storage outage is logged once for all actors, as a readiness change.
      else if (error.code !== 'store_unavailable') {
        this.faults.failed({ error: describe(error) }, 'Background work failed.');
      }
    }
  }
}
