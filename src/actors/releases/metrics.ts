import type { MetricFamily } from '#http/metrics/families.js';
import type { ActorSnapshot } from '#runtime/actors/actor-metrics.js';
import { releases } from './contract.js';

export interface ReleaseFacts {
  /** Stored, or configured and not stored yet. */
  readonly releases: number;
  readonly activeRuns: number;
  readonly ticks: number;
  readonly tickSeconds: number;
}

const FAMILIES = [
  ['releases', 'halo_releases', 'gauge', 'Releases that are configured or stored.'],
  [
    'activeRuns',
    'halo_release_active_runs',
    'gauge',
    'Experiments and rollouts whose candidate gets traffic.',
  ],
  [
    'ticks',
    'halo_controller_ticks_total',
    'counter',
    'Controller ticks that this replica completed as the leader.',
  ],
  [
    'tickSeconds',
    'halo_controller_tick_seconds_total',
    'counter',
    'Total duration of those ticks.',
  ],
] as const;

/** Returns the metrics of releases, or none while the actor's thread does not respond. */
export function releaseFamilies(actors: readonly ActorSnapshot[]): MetricFamily[] {
  const facts = actors.find(({ name }) => name === releases.name)?.facts as
    | Partial<ReleaseFacts>
    | undefined;
  return FAMILIES.flatMap(([fact, name, type, help]) => {
    const value = facts?.[fact];
    return value === undefined ? [] : { name, help, type, samples: [{ labels: {}, value }] };
  });
}
