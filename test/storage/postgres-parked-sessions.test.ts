/** A session that outlasts its caller, as without a standby, keeps its place in the pool. */
import t from 'tap';
import { systemClock } from '#runtime/time/clock.js';
import { clientConfig } from '#storage/postgres/connection/client-config.js';
import { CurrentServer } from '#storage/postgres/connection/current-server.js';
import { Connections } from '#storage/postgres/connection/pool.js';
import { QueryTimeout } from '#storage/postgres/connection/query-timeout.js';
import { PATIENT_STORE } from '../fixtures/patience.js';
import { openDatabases } from '../fixtures/postgres/database.js';
import { codeOf } from '../fixtures/postgres/stores.js';

const POOL_MAX = 2;
const LONG_MS = 60_000;

t.test('abandoned statements count toward the limit until the standby returns', async (t) => {
  const databases = await openDatabases();
  const database = await databases.database();
  const current = new CurrentServer();
  const connections = new Connections({
    config: clientConfig({ ...PATIENT_STORE, url: database.url }),
    connectionsMax: POOL_MAX,
    pooled: false,
    watch: new QueryTimeout(systemClock),
    current,
  });
  t.teardown(async () => {
    await connections.close();
    await databases.stop();
  });
  /** Like a waiting commit, this statement ignores both its timeout and a closed socket. */
  const hang = () =>
    connections.use(async (session) => {
      await session.script('SET statement_timeout = 0', LONG_MS);
      await session.script('SELECT pg_sleep(600)', 1);
    });

  current.dispatch('standby-awaited');
  for (let at = 0; at < POOL_MAX; at += 1) t.equal(await codeOf(hang), 'outcome_unknown');
  t.equal(connections.open, POOL_MAX, 'their connections stay open');
  let isServed = false;
  const next = connections.use(async () => {
    isServed = true;
  });
  const sessions = await database.sql(`SELECT pid FROM pg_stat_activity
    WHERE datname = current_database() AND backend_type = 'client backend'
      AND usename <> current_user`);
  t.strictSame([sessions.length, isServed], [POOL_MAX, false], 'no other connection opens');

  current.dispatch('ping-committed');
  connections.closeIfObsolete();
  await next;
  t.ok(isServed);
});
