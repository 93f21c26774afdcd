/**
 * Gateways' open WebSocket connections and acknowledgments. HTTP threads report them; they are kept
 * in memory and, with PostgreSQL, shared with the other replicas about once a second.
 *
 * An acknowledgment is the newest version of the kill list that a gateway has confirmed. Versions
 * are comparable only within an epoch, which a restore of storage ends. A replica’s rows are keyed
 * by `<epoch>.<start>`, where `start` is a random ID of this start of the replica.
 */

import { describe } from '#runtime/failure.js';
import type { Log } from '#runtime/log/log.js';
import type { Clock } from '#runtime/time/clock.js';
import type { Sql } from '#storage/sql.js';
import { type GatewayAck, listAcks, recordAcks, sweepAcks } from './ack-table.js';
import type { GatewayReport } from './contract.js';
import { countLines } from './processes/process-lines.js';

/** How often reports are stored, and so roughly how stale other replicas' figures are. */
const FLUSH_MS = 1_000;
/**
 * How long the last report of a silent replica or HTTP thread stays valid. A gateway abandons a
 * silent server after three heartbeats and appears elsewhere a few seconds later. Until then it may
 * still be attached to the stalled server and miss new kills.
 */
export const ACK_TTL_MS = 25_000;

export interface ConnectionSummary {
  readonly connections: number;
  readonly ackVersion: number;
  /** When the lowest acknowledged version was last reported, in ms on the storage clock. */
  readonly ackAtMs: number;
  /** The starts of the replicas that have these connections. */
  readonly replicas: readonly string[];
}

interface Reported {
  readonly atMs: number;
  readonly epoch: string;
  readonly gateways: GatewayReport['gateways'];
}

/** This replica's connections. A crash loses nothing: HTTP threads report every second. */
export class OpenConnections {
  private readonly reportsByThread = new Map<string, Reported>();
  private flushedAtMs: number;
  private flushing: Promise<void> | undefined;
  private hasRows = false;
  private isFailing = false;
  private epoch = '';

  /** `start` is a unique ID for this start of the replica. */
  constructor(
    private readonly sql: Sql | undefined,
    private readonly clock: Clock,
    private readonly log: Log,
    readonly start: string,
  ) {
    this.flushedAtMs = clock.monotonicMs();
  }

  /** Replaces the thread's previous report. Caps acknowledgments at the current `version`. */
  report({ front, epoch, gateways }: GatewayReport, version: number): void {
    this.forgetSilent();
    if (gateways.length === 0) this.reportsByThread.delete(front);
    else {
      const known = gateways.map((one) => ({
        ...one,
        ackVersion: Math.min(one.ackVersion, version),
      }));
      this.reportsByThread.set(front, { atMs: this.clock.monotonicMs(), epoch, gateways: known });
    }
  }

  /** Merges this replica's connections with other replicas' rows of the same epoch, by gateway. */
  async open(
    epoch: string,
    storeTimeMs: number,
    isLocalOnly = false,
  ): Promise<ReadonlyMap<string, ConnectionSummary>> {
    const open = new Map<string, ConnectionSummary>();
    const add = (ack: GatewayAck, ackAtMs: number, replicaStart: string): void => {
      const [, start = ''] = replicaStart.split('.');
      const other = open.get(ack.gateway);
      const isLowest = !other || ack.ackVersion < other.ackVersion;
      open.set(ack.gateway, {
        connections: ack.connections + (other?.connections ?? 0),
        ackVersion: isLowest ? ack.ackVersion : other.ackVersion,
        ackAtMs: isLowest ? ackAtMs : other.ackAtMs,
        replicas: [...(other?.replicas ?? []), start],
      });
    };
    const ownStartId = this.replicaStartId(epoch);
    for (const row of isLocalOnly || !this.sql ? [] : await listAcks(this.sql)) {
      // Versions from different epochs are not comparable.
      if (!row.replicaStart.startsWith(`${epoch}.`) || row.replicaStart === ownStartId) continue;
      add(row, row.expiresAtMs - ACK_TTL_MS, row.replicaStart);
    }
    for (const ack of this.acks()) add(ack, storeTimeMs, ownStartId);
    return open;
  }

  /** This replica's `GatewayConnections.processes`, by gateway. */
  processLines(epoch: string): ReadonlyMap<string, string> {
    this.forgetSilent();
    const lines = new Map<string, string>();
    for (const report of this.reportsByThread.values()) {
      for (const { gateway, processes } of report.epoch === epoch ? report.gateways : []) {
        if (processes) lines.set(gateway, (lines.get(gateway) ?? '') + processes);
      }
    }
    return lines;
  }

  /** The gateways that have a connection to this replica which sent no process identity. */
  withoutIdentity(epoch: string): string[] {
    const lines = this.processLines(epoch);
    return this.acks()
      .filter(({ gateway, connections }) => connections > countLines(lines.get(gateway) ?? ''))
      .map(({ gateway }) => gateway);
  }

  /** Stores the open connections at most once per `FLUSH_MS`. An idle replica writes nothing. */
  async flushIfDue(epoch: string): Promise<void> {
    if (this.clock.monotonicMs() - this.flushedAtMs < FLUSH_MS) return;
    this.epoch = epoch;
    this.flushing = this.flush(this.acks());
    await this.flushing;
  }

  /** Deletes this replica's rows at shutdown, so that others need not wait for them to expire. */
  async close(): Promise<void> {
    this.reportsByThread.clear();
    await this.flushing;
    await this.flush([]);
  }

  get connections(): number {
    return this.acks().reduce((sum, { connections }) => sum + connections, 0);
  }

  private async flush(acks: readonly GatewayAck[]): Promise<void> {
    this.flushedAtMs = this.clock.monotonicMs();
    if (!this.sql || (acks.length === 0 && !this.hasRows)) return;
    try {
      // A replica that crashed leaves its rows behind.
      if (!this.hasRows) await sweepAcks(this.sql);
      await recordAcks(this.sql, this.replicaStartId(this.epoch), acks, ACK_TTL_MS);
      this.hasRows = acks.length > 0;
      this.isFailing = false;
    } catch (error) {
      if (!this.isFailing) {
        this.log.warn(
          { error: describe(error) },
          'Acknowledgments could not be shared with other replicas.',
        );
      }
      this.isFailing = true;
    }
  }

  private acks(): readonly GatewayAck[] {
    this.forgetSilent();
    const merged = new Map<string, GatewayAck>();
    for (const { gateways } of this.reportsByThread.values()) {
      for (const { gateway, connections, ackVersion } of gateways) {
        if (connections === 0) continue;
        const other = merged.get(gateway);
        merged.set(gateway, {
          gateway,
          connections: connections + (other?.connections ?? 0),
          ackVersion: Math.min(ackVersion, other?.ackVersion ?? ackVersion),
        });
      }
    }
    return [...merged.values()];
  }

  private forgetSilent(): void {
    const nowMs = this.clock.monotonicMs();
    for (const [front, { atMs }] of this.reportsByThread) {
      if (nowMs - atMs > ACK_TTL_MS) this.reportsByThread.delete(front);
    }
  }

  private replicaStartId(epoch: string): string {
    return `${epoch}.${this.start}`;
  }
}
