/**
 * Keeps the counts behind `halo_fleet_devices` current, at a bounded share of the thread's time.
 */
import type { Clock } from '#runtime/time/clock.js';
import type { FleetSummary } from './contract.js';
import { summarize } from './inventory.js';
import { addIfBehind, noOutdatedDevices } from './outdated.js';
import type { Snapshot } from './posture.js';

/** The pause between counts grows with the fleet: 30 seconds for 100,000 devices. */
const PAUSE_MS_PER_DEVICE = 0.3;
/** Once a count is overdue by this much, as in a storage outage, all devices count as `unknown`. */
const OVERDUE_MAX_MS = 30_000;

export class Census {
  outdated = noOutdatedDevices();
  private last: FleetSummary | undefined;
  private dueMs = Number.NEGATIVE_INFINITY;

  constructor(private readonly clock: Clock) {}

  /** Called in the background, after a successful catch-up read. */
  async countIfDue(at: Snapshot): Promise<void> {
    if (this.clock.monotonicMs() < this.dueMs) return;
    const outdated = noOutdatedDevices();
    this.last = await summarize(at, this.clock, (device, version) =>
      addIfBehind(outdated, device, version),
    );
    this.outdated = outdated;
    this.dueMs = this.clock.monotonicMs() + this.last.devices * PAUSE_MS_PER_DEVICE;
  }

  get posture(): FleetSummary['posture'] | undefined {
    const { last } = this;
    if (last === undefined || this.clock.monotonicMs() < this.dueMs + OVERDUE_MAX_MS)
      return last?.posture;
    return { compliant: 0, noncompliant: 0, unknown: last.devices };
  }
}
