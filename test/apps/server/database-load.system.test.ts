/** PostgreSQL dies under load and restarts, and throughput recovers automatically. */
import { Agent, request } from 'node:http';
import t from 'tap';
import { startHaloCluster } from '../../fixtures/programs/halo-cluster.js';
import {
  ADMIN_TOKEN,
  eventually,
  type HaloServer,
  pause,
} from '../../fixtures/programs/halo-server.js';

/** The documented recovery time. */
const BACK_WITHIN_MS = 15_000;
/** The fraction of the pre-outage rate that must be reached again. This file runs alone. */
const FORMER = 0.5;
const WINDOW_MS = 500;
const OUTAGE_MS = 2_000;
const AUTHENTICATIONS = '/api/v1/auth/device';
const CLIENTS_OF_EACH = 16;
/** Lists query the database, so together they fill the connection pool. */
const LISTS = '/api/v1/devices';
const LISTERS_OF_EACH = 12;
const CONNECTIONS_MAX = 8;

/** Clients that send requests continuously, and the responses that they got. */
class Load {
  readonly statuses = new Map<string, number>();
  /** Responses with status 200 since the window began. */
  allowed = 0;
  /** The URLs that returned 200 since then. */
  readonly served = new Set<string>();
  /** All responses since then. */
  answered = 0;
  /** The highest latency seen. */
  slowestMs = 0;
  private readonly agent = new Agent({ keepAlive: true });
  private readonly running: Promise<void>[] = [];
  private isRunning = true;

  ask(server: HaloServer, path: string, token: string, clients: number): void {
    for (let client = 0; client < clients; client += 1) {
      this.running.push(this.run(server.url + path, token));
    }
  }

  /** Allowed requests per second in the next window. */
  async rate(): Promise<number> {
    this.allowed = 0;
    this.answered = 0;
    this.served.clear();
    const startMs = performance.now();
    await pause(WINDOW_MS);
    return (this.allowed * 1000) / (performance.now() - startMs);
  }

  async stop(): Promise<void> {
    this.isRunning = false;
    await Promise.all(this.running);
    this.agent.destroy();
  }

  private async run(url: string, token: string): Promise<void> {
    while (this.isRunning) {
      const startMs = performance.now();
      const status = await this.once(url, token);
      this.slowestMs = Math.max(this.slowestMs, performance.now() - startMs);
      this.statuses.set(status, (this.statuses.get(status) ?? 0) + 1);
      this.answered += 1;
      if (status === '200') {
        this.allowed += 1;
        this.served.add(url);
      }
      // Back off briefly after a 503, as a proxy would.
      else await pause(20);
    }
  }

  private once(url: string, token: string): Promise<string> {
    return new Promise((resolve) => {
      const headers = { authorization: `Bearer ${token}` };
      request(url, { agent: this.agent, headers }, (answer) => {
        answer.resume().on('end', () => resolve(String(answer.statusCode)));
      })
        .on('error', (error: NodeJS.ErrnoException) => resolve(error.code ?? 'lost'))
        .end();
    });
  }
}

t.test('killing PostgreSQL under load causes only 503s, and throughput recovers', async (t) => {
  const extra = ['--front-threads', '1', '--database-max-conns', String(CONNECTIONS_MAX)];
  const halo = await startHaloCluster(2, { fsync: true }, extra);
  t.teardown(() => halo.stop());
  const { cluster, database, servers } = halo;
  const load = new Load();
  for (const server of servers) {
    const { credential } = await server.enroll();
    load.ask(server, AUTHENTICATIONS, credential, CLIENTS_OF_EACH);
    load.ask(server, LISTS, ADMIN_TOKEN, LISTERS_OF_EACH);
  }
  t.teardown(() => load.stop());
  await eventually(() => load.allowed > 2_000, 60_000, 'load');
  const before = Math.min(await load.rate(), await load.rate(), await load.rate());
  await cluster.server.kill();
  await pause(OUTAGE_MS);
  const sinceMs = performance.now();
  await cluster.server.start();
  let most = 0;
  const sampleConnections = async (): Promise<void> => {
    const rows = await database.sql(
      "SELECT count(*)::int AS n FROM pg_stat_activity WHERE usename = 'halo_serving'",
    );
    most = Math.max(most, Number(rows[0]?.['n']));
  };
  const isBack = async (): Promise<boolean> => {
    const rate = await load.rate();
    const isAllServed = load.allowed === load.answered && load.served.size === 2 * servers.length;
    await sampleConnections();
    return isAllServed && rate >= before * FORMER;
  };
  await eventually(isBack, BACK_WITHIN_MS, `${Math.round(before * FORMER)} requests/s`);
  t.comment(`${Math.round(before)}/s before; back ${Math.round(performance.now() - sinceMs)} ms`);
  await load.stop();
  t.strictSame([...load.statuses.keys()].sort(), ['200', '503'], 'no other status');
  t.ok(load.slowestMs < 6_000, `slowest response: ${Math.round(load.slowestMs)} ms`);
  t.ok(most <= 2 * CONNECTIONS_MAX, `${most} connections at the reconnect peak`);

  const tryInvalidToken = async (): Promise<number> => {
    const token = `${ADMIN_TOKEN}-guess`;
    return (await servers[0]!.call('GET', '/api/v1/auth/device', { token })).status;
  };
  const statuses: number[] = [];
  for (let count = 0; count < 11; count += 1) statuses.push(await tryInvalidToken());
  t.strictSame(
    statuses,
    [...Array<number>(10).fill(401), 429],
    'the outage counted no failed attempts',
  );
});
