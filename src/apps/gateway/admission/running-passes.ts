/**
 * Keeps the `Pass` of each running call: the handle through which the call can be ended. A periodic
 * sweep ends the calls that have run or been silent for too long. It also has the server
 * authenticate the others again (a recheck), with one request per credential.
 */
import { type Clock, delay, repeat, type Timer } from '#runtime/time/clock.js';
import { Rejection } from '../errors.js';
import type { Limits } from '../limits.js';
import type { OutageWatch } from './outage-watch.js';
import type { Pass } from './pass.js';

const RECHECK_RETRY_MS = 500;

/** The passes of one credential. */
export type PassGroup = [Pass, ...Pass[]];

interface RunningOptions {
  readonly clock: Clock;
  readonly limits: Limits;
  readonly outage: OutageWatch;
  /** Asks a server about the passes' credential. Returns false if none responded. */
  readonly recheck: (passes: PassGroup) => Promise<boolean>;
}

export class RunningPasses {
  readonly passes = new Set<Pass>();
  /** One timer for all passes costs less than several for each. */
  private readonly sweeping: Timer;

  constructor(private readonly options: RunningOptions) {
    this.sweeping = repeat(options.clock, options.limits.sweepMs, () => this.sweep());
  }

  close(): void {
    this.sweeping.cancel();
  }

  private sweep(): void {
    const { clock, limits, outage } = this.options;
    const nowMs = clock.monotonicMs();
    const canRecheck = outage.isUp || outage.isDiskFull;
    const due: Pass[] = [];
    for (const pass of this.passes) {
      if (pass.hasMoved) pass.movedAtMs = nowMs;
      pass.hasMoved = false;
      pass.onSweep?.();
      if (nowMs - pass.admittedAtMs >= limits.callMs) {
        pass.end(new Rejection('call_timeout', 'The call reached the maximum duration.'));
      } else if (nowMs - pass.movedAtMs >= (pass.silenceMs ?? limits.silenceMs)) {
        pass.end(new Rejection('call_timeout', 'The call was silent for too long.'));
      } else if (nowMs - pass.checkedAtMs >= limits.recheckMs && canRecheck) {
        pass.checkedAtMs = nowMs;
        due.push(pass);
      }
    }
    for (const passes of byCredential(due)) void this.options.recheck(passes);
  }

  /**
   * Resolves when each pass that is running now has been rechecked or has ended, and when
   * `earlier`, the previous such round, has finished too.
   */
  async recheckAll(earlier: Promise<void> | undefined): Promise<void> {
    const isRunning = (pass: Pass): boolean => this.passes.has(pass) && !pass.hasEnded;
    const checks = byCredential(this.passes).map(async (passes) => {
      while (passes.some(isRunning) && !(await this.options.recheck(passes))) {
        await delay(this.options.clock, RECHECK_RETRY_MS);
      }
    });
    await Promise.all([earlier, ...checks]);
  }
}

function byCredential(passes: Iterable<Pass>): PassGroup[] {
  // A group is never empty.
  return [...Map.groupBy(passes, ({ key }) => key).values()] as PassGroup[];
}
