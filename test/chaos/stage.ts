/** The environment of the `halo chaos` scenarios: replicas, current leaders and timing. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Replica, Site } from '../faults/site.js';
import { eventually, newInstallation } from '../fixtures/programs/halo-server.js';
import type { Continued } from './deposed-leader.js';
import { Receiver } from './receiver.js';
import { ReleaseStage } from './release-stage.js';
import { StallMeter } from './stall-meter.js';
import { installTermTrigger } from './term-trigger.js';
import { type LeaseRow, Watcher } from './watcher.js';

export const SINK = 'chaos';
export const CONTROLLER_LEASE = 'controller';
export const SINK_LEASE = `audit-export-${SINK}`;
/** Short, so that a scenario lasts seconds. */
export const LEASE_TTL_MS = 2_000;
/** Not a real secret: the receiver runs in this process. */
const SINK_SECRET = 'a-secret-of-the-chaos-command-0000000000';
const LEADER_WITHIN_MS = 10_000;

/** The fault did not take effect, so the scenario is inconclusive. */
export class FaultNotInjected extends Error {}

export class Stage {
  /** Replica names by replica ID (`replica` in the status), including exited processes. */
  private readonly names = new Map<string, string>();
  readonly continued: Continued[] = [];
  readonly stalls = new StallMeter();

  private constructor(
    readonly site: Site,
    readonly receiver: Receiver,
    readonly watcher: Watcher,
    readonly releases: ReleaseStage | undefined,
  ) {}

  static async start(replicas: number, hasReleases: boolean): Promise<Stage> {
    const receiver = await Receiver.start();
    const { directory } = newInstallation();
    const releases = hasReleases ? await ReleaseStage.start(directory) : undefined;
    const secretFile = join(directory, 'sink-secret');
    writeFileSync(secretFile, SINK_SECRET, { mode: 0o600 });
    const sinksOf = (name: string): string[] => {
      const path = join(directory, `sinks-${name}.json`);
      const sink = { name: SINK, type: 'webhook', url: receiver.urlOf(name) };
      const sinks = { sinks: [{ ...sink, secretFile, allowPrivate: true }] };
      writeFileSync(path, JSON.stringify(sinks), { mode: 0o600 });
      return ['--audit-sinks-file', path];
    };
    const extra = (name: string): string[] => [
      '--lease-ttl',
      `${LEASE_TTL_MS}ms`,
      ...sinksOf(name),
      ...(releases?.serverOptions ?? []),
    ];
    const site = await Site.start({ replicas, extra });
    const { cluster, database } = site.halo;
    await installTermTrigger(database);
    const watcher = new Watcher(cluster.server.superuserUrl(database.name), SINK);
    const stage = new Stage(site, receiver, watcher, releases);
    await stage.learnNames();
    return stage;
  }

  /** Call after starting a process, so that its lease holder IDs map to its replica. */
  async learnNames(): Promise<void> {
    for (const { name, server } of this.site.replicas) {
      const status = await server.admin('GET', '/v1/status').catch(() => undefined);
      if (typeof status?.json?.replica === 'string') this.names.set(status.json.replica, name);
    }
  }

  /** A holder ID is the replica ID, a period, and a candidacy number. */
  replicaOf = (holder: string): string | undefined =>
    this.names.get(holder.slice(0, holder.lastIndexOf('.')));

  /** Returns the replica that holds the lease, and the lease row. */
  async leader(lease: string): Promise<{ replica: Replica; held: LeaseRow }> {
    let found: { replica: Replica; held: LeaseRow } | undefined;
    const isLed = eventually(() => {
      const held = this.watcher.last?.leases.get(lease);
      const name = held === undefined ? undefined : this.replicaOf(held.holder);
      const replica = this.site.replicas.find((one) => one.name === name);
      // If the lease has expired, a later sample shows its next holder.
      if (held !== undefined && held.remainingMs > 0 && replica !== undefined) {
        found = { replica, held };
      }
      return found !== undefined;
    }, LEADER_WITHIN_MS);
    await isLed.catch(() => undefined);
    if (found === undefined) throw new FaultNotInjected(`no leader: ${lease} has no holder`);
    return found;
  }

  async stop(): Promise<void> {
    await this.watcher.stop();
    await this.site.stop();
    this.receiver.stop();
    await this.releases?.stop();
    this.stalls.stop();
  }
}
