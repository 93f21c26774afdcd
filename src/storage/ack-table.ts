/**
 * Gateways' kill list acknowledgments, in memory. For single-process backends, where gateway
 * connections end with the process.
 */
import type { GatewayAck, GatewayAckRow } from './store.js';

/** Implements the acknowledgment methods of `Store`. The caller passes the storage time. */
export class AckTable {
  /** By replica and gateway. Rows that expired are dropped at the next change. */
  private rows: readonly GatewayAckRow[] = [];

  /** Replaces all of that replica's rows. */
  record(
    replicaStart: string,
    acks: readonly GatewayAck[],
    expiresAtMs: number,
    nowMs: number,
  ): void {
    const others = this.live(nowMs).filter((row) => row.replicaStart !== replicaStart);
    const own = acks.map((ack) => ({ ...ack, replicaStart, expiresAtMs }));
    this.rows = [...others, ...own].sort(byName);
  }

  /** Ordered by replica and gateway. */
  live(nowMs: number): GatewayAckRow[] {
    return this.rows.filter((row) => row.expiresAtMs > nowMs);
  }
}

function byName(one: GatewayAckRow, other: GatewayAckRow): number {
  if (one.replicaStart !== other.replicaStart)
    return one.replicaStart < other.replicaStart ? -1 : 1;
  return one.gateway < other.gateway ? -1 : 1;
}
