/** Detects a deposed leader acting, by comparing a sink's deliveries with the lease row. Pure. */
import type { Delivery } from './receiver.js';
import type { Sample } from './watcher.js';

/** A replica got SIGCONT at this time. One delivery that was in flight may still arrive. */
export interface Continued {
  readonly replica: string;
  readonly atMs: number;
}

/** Maps a lease holder ID to its replica, or undefined if unknown. */
export type ReplicaOf = (holder: string) => string | undefined;

/** Maximum delay between the leader's lease check and arrival at the sink, on a busy machine. */
const IN_FLIGHT_MAX_MS = 500;

/** Describes each delivery that a replica started after another had taken over the lease. */
export function deposedDeliveries(
  deliveries: readonly Delivery[],
  samples: readonly Sample[],
  lease: string,
  replicaOf: ReplicaOf,
  continued: readonly Continued[],
): string[] {
  const spent = new Set<Continued>();
  return deliveries.flatMap(({ replica, atMs, firstSeq, lastSeq }) => {
    const other = holderBefore(samples, lease, atMs, replica, replicaOf);
    if (other === undefined) return [];
    const resumed = continued.find(
      (one) => one.replica === replica && atMs >= one.atMs && atMs < one.atMs + IN_FLIGHT_MAX_MS,
    );
    if (resumed !== undefined && !spent.has(resumed)) {
      spent.add(resumed);
      return [];
    }
    return [`${replica} delivered ${firstSeq} to ${lastSeq} while ${other} led`];
  });
}

/**
 * Returns the other replica, if any, that held the lease in every sample shortly before `atMs` and
 * in the next one. The next sample is needed because a new holder may act before it is observed.
 */
function holderBefore(
  samples: readonly Sample[],
  lease: string,
  atMs: number,
  replica: string,
  replicaOf: ReplicaOf,
): string | undefined {
  const after = samples.find(({ startMs }) => startMs >= atMs);
  if (after === undefined) return undefined;
  let other: string | undefined;
  for (const sample of samples) {
    const isBefore = sample.startMs >= atMs - IN_FLIGHT_MAX_MS && sample.seenMs <= atMs;
    if (!isBefore && sample !== after) continue;
    const held = sample.leases.get(lease);
    if (held === undefined || held.remainingMs <= 0) return undefined;
    other = replicaOf(held.holder);
    if (other === undefined || other === replica) return undefined;
  }
  return other;
}
