import type { MetricFamily, Sample } from '#http/metrics/families.js';
import type { ActorSnapshot } from '#runtime/actors/actor-metrics.js';
import { type LimiterFacts, limiter } from './contract.js';

/** Returns the limiter's metrics, or none while its thread does not respond. */
export function limiterFamilies(actors: readonly ActorSnapshot[]): MetricFamily[] {
  const found = actors.find(({ name }) => name === limiter.name);
  if (found === undefined) return [];
  const facts = found.facts as unknown as LimiterFacts;
  const one = (value: number): Sample[] => [{ labels: {}, value }];
  return [
    {
      name: 'halo_limiter_failures_total',
      help: 'Failed authentication attempts, whether or not they were rejected with 429.',
      type: 'counter',
      samples: Object.entries(facts.failures).map(([failureClass, value]) => ({
        labels: { class: failureClass },
        value,
      })),
    },
    {
      name: 'halo_limiter_blocked_addresses',
      help: 'Addresses whose failed attempts currently get 429, counted once per class.',
      type: 'gauge',
      samples: one(facts.blocked),
    },
    {
      name: 'halo_limiter_tracked_addresses',
      help: 'Addresses with recent failed attempts, including blocked ones.',
      type: 'gauge',
      samples: one(facts.tracked),
    },
    {
      name: 'halo_limiter_evicted_total',
      help: 'Addresses evicted early because the table was full.',
      type: 'counter',
      samples: one(facts.evicted),
    },
    {
      name: 'halo_limiter_store_errors_total',
      help: 'Counter updates that storage rejected or that timed out.',
      type: 'counter',
      samples: one(facts.storeErrors),
    },
    {
      name: 'halo_limiter_writes_dropped_total',
      help: 'Addresses not shared with other replicas because of the cap or unavailable storage.',
      type: 'counter',
      samples: one(facts.writesDropped),
    },
  ];
}
