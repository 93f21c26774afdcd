import type { MetricFamily } from '#http/metrics/families.js';
import type { ActorSnapshot } from '#runtime/actors/actor-metrics.js';
import { directory } from './contract.js';

interface DirectoryFacts {
  readonly provisioned: number;
  readonly massRemovalAtMs: number;
}

/** Returns the user directory's gauges, or none while the actor's thread does not respond. */
export function directoryFamilies(actors: readonly ActorSnapshot[]): MetricFamily[] {
  const found = actors.find(({ name }) => name === directory.name);
  if (found === undefined) return [];
  const { provisioned, massRemovalAtMs } = found.facts as unknown as DirectoryFacts;
  const gauge = (name: string, help: string, value: number): MetricFamily => ({
    name,
    help,
    type: 'gauge',
    samples: [{ labels: {}, value }],
  });
  return [
    gauge('halo_directory_users', 'Users provisioned through SCIM.', provisioned),
    gauge(
      'halo_directory_mass_removal_timestamp_seconds',
      'When SCIM clients last removed a large share of users at once; 0 if never.',
      massRemovalAtMs / 1000,
    ),
  ];
}
