/**
 * The system under fault injection: PostgreSQL, replicas that each have their own process and
 * database proxy, and optionally nginx in front of them.
 */

import { TRUST_LOOPBACK } from '../fixtures/http/another-address.js';
import { type Nginx, startNginx } from '../fixtures/http/nginx.js';
import { MockUpstream } from '../fixtures/http/proxy-upstreams.js';
import { TcpProxy } from '../fixtures/http/tcp-proxy.js';
import { startCluster, type TestCluster } from '../fixtures/postgres/database.js';
import { hasPgbouncer, type Pgbouncer, startPgbouncer } from '../fixtures/postgres/pgbouncer.js';
import { freePort, type PostgresServer } from '../fixtures/postgres/server.js';
import { startStandby } from '../fixtures/postgres/standby.js';
import { type HaloCluster, startHaloCluster } from '../fixtures/programs/halo-cluster.js';
import { eventually, HaloServer, pause } from '../fixtures/programs/halo-server.js';
import { Service } from './service.js';

/** A replica that restarts during a database outage exits, so its start is retried this long. */
const START_WITHIN_MS = 60_000;
const START_AGAIN_AFTER_MS = 200;
/** A replica leaves an old primary within 3 s. The rest allows for a busy machine. */
const LEFT_WITHIN_MS = 8_000;
/** Time for in-flight responses to arrive. */
const LAST_ANSWERS_MS = 300;
/** Database connections per replica: the default of `--database-max-conns`. */
export const CONNECTIONS_MAX = 16;

export interface SiteOptions {
  readonly replicas: number;
  /** Whether to run nginx in front of the replicas, with the shipped configuration. */
  readonly nginx?: boolean;
  /** Whether the last replica reaches the database through pgbouncer, where that is installed. */
  readonly pooler?: boolean;
  /** Additional server options, by replica name. */
  readonly extra?: (name: string) => readonly string[];
}

export async function servingSessions(server: PostgresServer): Promise<number> {
  return (await server.sql("SELECT 1 FROM pg_stat_activity WHERE usename = 'halo_serving'")).length;
}

/** A replica that can be killed, paused, resumed and restarted, always on the same port. */
export class Replica {
  /** Above zero while lost connections and slow responses are expected. */
  private excuses = 0;
  private isStopped = false;
  /** Counts excused periods, so that a call can detect one that began and ended while it ran. */
  excused = 0;
  /** Additional environment variables for replacement processes. */
  environment: Readonly<Record<string, string>> = {};

  private constructor(
    readonly name: string,
    private readonly halo: HaloCluster,
    readonly proxy: TcpProxy,
    readonly pooler: Pooler | undefined,
    private readonly storage: readonly string[],
    private readonly extra: readonly string[],
    public server: HaloServer,
  ) {}

  static async start(
    name: string,
    halo: HaloCluster,
    isPooled: boolean,
    extra: readonly string[],
  ): Promise<Replica> {
    const { cluster, database, installation } = halo;
    const proxy = await TcpProxy.start(cluster.server);
    const url = proxy.urlOf(database.url);
    const pooler = isPooled ? await Pooler.start(proxy) : undefined;
    const storage =
      pooler === undefined
        ? halo.storage(url)
        : [
            ...halo.storage(pooler.bouncer.urlOf(url)),
            '--database-pooled',
            '--database-direct-url-file',
            halo.storage(url)[1]!,
          ];
    const server = await HaloServer.start(installation, storage, extra).catch(async (error) => {
      // Their open ports would keep the test's process alive.
      await Promise.all([pooler?.stop(), proxy.stop()]);
      throw error;
    });
    return new Replica(name, halo, proxy, pooler, storage, extra, server);
  }

  get isExcused(): boolean {
    return this.excuses > 0;
  }

  /** While the work runs, this replica's lost connections and slow responses are not failures. */
  async whileExcused(work: () => Promise<void>): Promise<void> {
    this.excuses += 1;
    this.excused += 1;
    try {
      await work();
    } finally {
      this.excuses -= 1;
    }
  }

  /** Ends the process and starts another on the same port; resolves when that one is ready. */
  async replace(signal: 'SIGKILL' | 'SIGTERM'): Promise<void> {
    await this.server.stop(signal);
    const { installation } = this.halo;
    const { storage, extra } = this;
    const endMs = Date.now() + START_WITHIN_MS;
    while (!this.isStopped) {
      this.server = HaloServer.spawn(installation, storage, extra, undefined, this.environment);
      try {
        await this.server.ready();
        return;
      } catch (error) {
        // A server exits if its database is unavailable, and relies on a supervisor to restart it.
        if (Date.now() > endMs) throw error;
        await this.server.stop('SIGKILL');
        await pause(START_AGAIN_AFTER_MS);
      }
    }
  }

  async stop(): Promise<void> {
    this.isStopped = true;
    await this.server.stop('SIGKILL');
    await this.pooler?.stop();
    await this.proxy.stop();
  }
}

/** PgBouncer, and the proxy for its upstream connections. */
class Pooler {
  private otherCluster: TestCluster | undefined;

  private constructor(
    readonly bouncer: Pgbouncer,
    private readonly upstream: TcpProxy,
    private readonly target: TcpProxy,
  ) {}

  static async start(target: TcpProxy): Promise<Pooler> {
    const upstream = await TcpProxy.start(target);
    return new Pooler(await startPgbouncer(upstream, ['halo_serving']), upstream, target);
  }

  /**
   * Points the pooler at another server with the same database name. Connections opened
   * meanwhile stay on that server.
   */
  async misroute(): Promise<void> {
    if (this.otherCluster === undefined) {
      this.otherCluster = await startCluster();
      await this.otherCluster.database();
    }
    this.upstream.retarget(this.otherCluster.server);
    this.closeSessions();
  }

  /** Whether the pooler has opened a session on the other server since `misroute`. */
  async isMisrouted(): Promise<boolean> {
    return this.otherCluster !== undefined && (await servingSessions(this.otherCluster.server)) > 0;
  }

  restoreRoute(): void {
    this.upstream.retarget(this.target);
  }

  closeSessions(): void {
    this.upstream.cut();
  }

  async stop(): Promise<void> {
    await this.bouncer.stop();
    await this.upstream.stop();
    await this.otherCluster?.stop();
  }
}

/** All processes of a run. The caller must stop it. */
export class Site {
  /** The server that the replicas' proxies point to. */
  primary: PostgresServer;
  /** The primary before a failover. It still runs. */
  old: PostgresServer | undefined;
  /** True during a failover, when replicas may still use the old primary for a few seconds. */
  isFailingOver = false;
  private startedService: Service | undefined;

  private constructor(
    readonly halo: HaloCluster,
    readonly replicas: readonly Replica[],
    readonly nginx: Nginx | undefined,
    private readonly application: MockUpstream | undefined,
  ) {
    this.primary = halo.cluster.server;
  }

  static async start({
    replicas,
    nginx = false,
    pooler = false,
    extra,
  }: SiteOptions): Promise<Site> {
    const halo = await startHaloCluster(0, { maxConnections: 50 + replicas * CONNECTIONS_MAX });
    const started: Replica[] = [];
    try {
      for (let index = 0; index < replicas; index += 1) {
        const name = `r${index + 1}`;
        const listen = ['--listen', `127.0.0.1:${await freePort()}`];
        const options = [...TRUST_LOOPBACK, ...listen, ...(extra?.(name) ?? [])];
        const isPooled = pooler && hasPgbouncer() && index === replicas - 1;
        started.push(await Replica.start(name, halo, isPooled, options));
      }
      if (!nginx) return new Site(halo, started, undefined, undefined);
      const application = await MockUpstream.start();
      const ports = started.map(({ server }) => Number(new URL(server.url).port));
      const forwardAuth = await startNginx({ replicas: ports, application: application.port });
      return new Site(halo, started, forwardAuth, application);
    } catch (error) {
      await Promise.all(started.map((replica) => replica.stop()));
      await halo.stop();
      throw error;
    }
  }

  /** One address for all replicas. It starts with its first use. */
  get service(): Service {
    this.startedService ??= new Service(this.replicas.map(({ server }) => server.url));
    return this.startedService;
  }

  /** Resolves when every replica reports ready. Rejects after `withinMs`. */
  async ready(withinMs: number): Promise<void> {
    await Promise.all(
      this.replicas.map(({ name, server }) =>
        eventually(
          async () => {
            const answer = await server.call('GET', '/readyz').catch(() => undefined);
            return answer?.status === 200;
          },
          withinMs,
          `readiness of ${name}`,
        ),
      ),
    );
  }

  /** Terminates about this share of the replicas' sessions, and returns their number. */
  async endSessions(share: number): Promise<number> {
    const ended = await this.primary.sql(`SELECT pg_terminate_backend(pid) FROM pg_stat_activity
      WHERE usename = 'halo_serving' AND random() < ${share}`);
    return ended.length;
  }

  /** Promotes an up-to-date standby. Resolves when all replicas have left the old primary. */
  async failOver(): Promise<void> {
    const old = this.primary;
    const standby = await startStandby(old);
    await this.old?.stop();
    this.isFailingOver = true;
    await standby.sql('SELECT pg_promote()');
    for (const { proxy } of this.replicas) proxy.retarget(standby);
    this.old = old;
    this.primary = standby;
    const isLeft = async (): Promise<boolean> => {
      // Other sessions are blocked on a lock or on the former standby, and return nothing.
      const rows = await old.sql(`SELECT pid FROM pg_stat_activity
        WHERE usename = 'halo_serving' AND wait_event_type = 'Client'`);
      return rows.length === 0;
    };
    // If a replica has not left by then, the oracles catch its stale responses.
    await eventually(isLeft, LEFT_WITHIN_MS).catch(() => undefined);
    await pause(LAST_ANSWERS_MS);
    this.isFailingOver = false;
  }

  async stop(): Promise<void> {
    await this.startedService?.stop();
    await this.nginx?.stop();
    await this.application?.stop();
    await Promise.all(this.replicas.map((replica) => replica.stop()));
    await this.old?.stop();
    await this.primary.stop();
    await this.halo.stop();
  }
}
