/** After the database address moves, no request is served from the old primary, even if it runs. */
import pg from 'pg';
import t from 'tap';
import { CurrentServer, serverRun } from '#storage/postgres/connection/current-server.js';
import { PostgresProbe, SESSION_ENDED_EVERY_MS } from '#storage/postgres/connection/probe.js';
import { FIND_WAITING_COMMIT } from '#storage/postgres/connection/standby.js';
import { TcpProxy } from '../../fixtures/http/tcp-proxy.js';
import { requireInstalled } from '../../fixtures/installed.js';
import { rejectsWith, throwsWith } from '../../fixtures/match.js';
import { EVERY_TIMER, patientClock } from '../../fixtures/patience.js';
import { startCluster } from '../../fixtures/postgres/database.js';
import { hasPgbouncer, startPgbouncer } from '../../fixtures/postgres/pgbouncer.js';
import { startStandby } from '../../fixtures/postgres/standby.js';
import { startHaloCluster } from '../../fixtures/programs/halo-cluster.js';
import { afterOutage, eventually, type HaloServer } from '../../fixtures/programs/halo-server.js';

/** A probe reconnects at least every two seconds. The rest allows for a busy machine. */
const NOTICED_WITHIN_MS = 8_000;
const BACK_WITHIN_MS = 15_000;
/** Behind a pooler alone, each reconnection replaces only one session on the old primary. */
const POOL_SIZE = 2;

/** Makes the pooler open all of its sessions, as a busy replica does. */
async function fillPool(url: string): Promise<void> {
  const pool = new pg.Pool({ connectionString: url, max: POOL_SIZE });
  const clients = await Promise.all(Array.from({ length: POOL_SIZE }, () => pool.connect()));
  for (const statement of ['BEGIN', 'COMMIT']) {
    await Promise.all(clients.map((client) => client.query(statement)));
  }
  for (const client of clients) client.release();
  await pool.end();
}

t.test('after a failover every replica moves to the new primary and stays there', async (t) => {
  const halo = await startHaloCluster(0);
  t.teardown(() => halo.stop());
  const old = halo.cluster.server;
  const name = await TcpProxy.start(old);
  t.teardown(() => name.stop());
  const url = name.urlOf(halo.database.url);
  const replicas = [await halo.add([], url), await halo.add([], url)];
  const pooledUrls: string[] = [];
  // One replica with a direct connection that bypasses its pooler, and one without.
  for (const directFiles of hasPgbouncer() ? [[halo.storage(url)[1]!], []] : []) {
    const pooler = await startPgbouncer(name, ['halo_serving'], POOL_SIZE);
    t.teardown(() => pooler.stop());
    const direct = directFiles.flatMap((file) => ['--database-direct-url-file', file]);
    replicas.push(await halo.add(['--database-pooled', ...direct], pooler.urlOf(url)));
    pooledUrls.push(pooler.urlOf(url));
  }
  const other = halo.storage((await halo.cluster.database()).url)[1]!;
  const elsewhere = ['--database-pooled', '--database-direct-url-file', other];
  await rejectsWith(t, halo.add(elsewhere, url), { message: /point to different databases/ });
  const [a] = replicas as [HaloServer];
  const all = async (ask: (server: HaloServer) => Promise<unknown>): Promise<string> =>
    [...new Set(await Promise.all(replicas.map(ask)))].join();
  const lost = await a.enroll();
  const kept = await a.enroll();
  const standby = await startStandby(old);
  t.teardown(() => standby.stop());
  t.equal(await all((server) => server.authenticate(lost.credential)), 'in');

  await standby.sql('SELECT pg_promote()');
  await Promise.all(pooledUrls.map(fillPool));
  name.retarget(standby);
  const revoke = `/api/v1/devices/${lost.id}/revoke`;
  const revoked = async (): Promise<boolean> =>
    (await a.admin('POST', revoke, { reason: 'lost' })).status === 200;
  await eventually(revoked, BACK_WITHIN_MS, 'a revocation');
  const isBlocked = async (): Promise<boolean> =>
    (await all((server) => server.authenticate(lost.credential))) === 'device_revoked';
  t.comment(`all know it after ${await eventually(isBlocked, NOTICED_WITHIN_MS)} ms`);
  const readiness = (): Promise<string> =>
    all(async (server) => (await server.call('GET', '/readyz')).status);
  await eventually(async () => (await readiness()) === '200', BACK_WITHIN_MS, 'readiness');
  for (const server of replicas.slice(0, 2)) await server.enroll();
  // A pooler may keep an idle session on the old primary, which would fail one transaction.
  await old.sql(
    `SELECT pg_terminate_backend(pid, ${BACK_WITHIN_MS}) FROM pg_stat_activity
     WHERE usename = 'halo_serving'`,
  );
  for (const pooled of replicas.slice(2)) await pooled.enroll();
  const rows = await standby.sql(
    'SELECT count(*)::int AS n FROM halo_replicas',
    halo.database.name,
  );
  t.strictSame(rows, [{ n: replicas.length }], 'writes go to the new primary');

  name.retarget(old);
  await eventually(async () => (await readiness()) === '503', NOTICED_WITHIN_MS);
  // A connection that broke during the move may be reported first.
  const isExplained = async () => /old primary/.test((await a.call('GET', '/readyz')).text);
  await eventually(isExplained, BACK_WITHIN_MS, 'the reason');
  name.cut();
  const authenticateKept = (): Promise<string> =>
    all((server) => server.authenticate(kept.credential));
  await eventually(
    async () => (await authenticateKept()) === 'store_unavailable',
    NOTICED_WITHIN_MS,
  );
  t.equal(await authenticateKept(), 'store_unavailable', 'no stale reads from the old primary');
  name.retarget(standby);
  await eventually(async () => (await readiness()) === '200', BACK_WITHIN_MS);
  // Readiness has its own connection, so reads may recover later.
  const codeOf = async (server: HaloServer): Promise<string> => {
    const token = lost.credential;
    return (await afterOutage(() => server.call('GET', '/api/v1/auth/device', { token }))).json
      .code;
  };
  t.equal(await all(codeOf), 'device_revoked');
});

t.test('behind a pooler alone, a failed ping replaces a session too', async (t) => {
  if (!requireInstalled(t, 'pgbouncer', hasPgbouncer())) return;
  const cluster = await startCluster();
  t.teardown(() => cluster.stop());
  const { url } = await cluster.database();
  const name = await TcpProxy.start(cluster.server);
  t.teardown(() => name.stop());
  const pooler = await startPgbouncer(name, ['halo_serving'], POOL_SIZE);
  t.teardown(() => pooler.stop());
  const standby = await startStandby(cluster.server);
  t.teardown(() => standby.stop());
  await fillPool(pooler.urlOf(url));

  // The old primary has lost its standby, so this commit waits, and every ping there fails.
  await standby.sql('SELECT pg_promote()');
  const direct = new pg.Pool({ connectionString: url }).on('error', () => undefined);
  direct.query(`INSERT INTO halo_replicas VALUES ('other', 1, now())`).catch(() => undefined);
  const isWaiting = async () => (await direct.query(FIND_WAITING_COMMIT)).rows.length > 0;
  await eventually(isWaiting, BACK_WITHIN_MS, 'a waiting commit');
  name.retarget(standby);

  let nowMs = 0;
  const clock = { ...patientClock(EVERY_TIMER), monotonicMs: () => nowMs };
  const probe = new PostgresProbe({ url: pooler.urlOf(url), replica: 'one', clock, pooled: true });
  const waiting = { message: /waiting for its synchronous standby/ };
  // These pings close only one session, because no time passes between them.
  for (let ping = 0; ping <= POOL_SIZE; ping += 1) await rejectsWith(t, probe.ping(), waiting);
  for (let closed = 1; closed < POOL_SIZE; closed += 1) {
    nowMs += SESSION_ENDED_EVERY_MS;
    await rejectsWith(t, probe.ping(), waiting);
  }
  await t.resolves(probe.ping(), 'the next session is on the new primary');
  await probe.remove().catch(() => undefined);
});

t.test('the newer server is current; among unrelated ones, the probe decides', async (t) => {
  const current = new CurrentServer();
  const first = serverRun(7n, 1, 1_000);
  const promoted = serverRun(7n, 2, 900);
  const another = new CurrentServer(current.memory);
  another.accept(first);
  t.ok(current.is(first), 'threads share it');
  current.accept(promoted);
  t.notOk(another.is(first));
  const obsolete = { code: 'store_unavailable', message: /old primary/ };
  throwsWith(t, () => another.accept(first), obsolete);
  throwsWith(t, () => another.follow(first), obsolete, 'regardless of the hostname');
  const restarted = serverRun(7n, 2, 1_100);
  const clockSetBack = serverRun(7n, 2, 500);
  current.accept(restarted);
  throwsWith(t, () => current.accept(clockSetBack), { message: /a different server/ });
  const stranger = serverRun(8n, 1, 2_000);
  throwsWith(t, () => current.accept(stranger), { message: /a different server/ });
  for (const run of [clockSetBack, stranger]) {
    current.follow(run);
    t.ok(another.is(run));
    another.accept(run);
  }
});
