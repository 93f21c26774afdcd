import type { ProcessInfo } from '../contract.js';
import { awaitedUntilMs, isConnected, type Roster } from './roster.js';

/** `live`: the replicas that have connections of this gateway now. */
export function processInfos(
  roster: Roster,
  epoch: string,
  live: readonly string[],
): ProcessInfo[] {
  return [...roster.processes.values()]
    .filter((one) => !one.isOnOlderReplica)
    .sort((one, other) => (one.id < other.id ? -1 : 1))
    .map((one) => {
      const { id, host, ack, health } = one;
      const connected = isConnected(one, live);
      return {
        id,
        host,
        connected,
        // Versions from different epochs are not comparable.
        ...(ack?.epoch === epoch && { ackVersion: ack.version }),
        ...(!connected && { lastSeenAtMs: one.seenAtMs, awaitedUntilMs: awaitedUntilMs(one) }),
        ...(health && { revision: health.revision }),
      };
    });
}
