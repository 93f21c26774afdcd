import type { MetricFamily } from '#http/metrics/families.js';
import type { ActorSnapshot } from '#runtime/actors/actor-metrics.js';
import { type FleetSummary, fleet } from './contract.js';

export interface FleetFacts {
  readonly reports: number;
  readonly hasPosturePolicy: boolean;
  /** Null until the first count. */
  readonly posture: FleetSummary['posture'] | null;
  /** 0 without a pointer; absent unless the policy requires a release. */
  readonly pointerExpiresAtMs?: number | undefined;
}

/** Returns the fleet's gauges. A gauge is absent while its value is unknown. */
export function fleetFamilies(actors: readonly ActorSnapshot[]): MetricFamily[] {
  const facts = actors.find(({ name }) => name === fleet.name)?.facts ?? {};
  return [...deviceFamilies(facts), ...pointerFamilies(facts)];
}

function pointerFamilies({ pointerExpiresAtMs }: Partial<FleetFacts>): MetricFamily[] {
  if (pointerExpiresAtMs === undefined) return [];
  const name = 'halo_release_pointer_expiry_timestamp_seconds';
  const help = 'When the release pointer expires, as Unix time; 0 if there is none.';
  return [
    { name, help, type: 'gauge', samples: [{ labels: {}, value: pointerExpiresAtMs / 1000 }] },
  ];
}

function deviceFamilies(facts: Partial<FleetFacts>): MetricFamily[] {
  if (!facts.posture) return [];
  const samples = Object.entries(facts.posture).map(([posture, value]) => ({
    labels: { posture },
    value,
  }));
  const help = 'Devices that are not revoked, by posture.';
  return [{ name: 'halo_fleet_devices', help, type: 'gauge', samples }];
}
