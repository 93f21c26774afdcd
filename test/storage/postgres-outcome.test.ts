/** After a lost connection, a commit has definitely failed, or is unknown until the next read. */
import { randomBytes } from 'node:crypto';
import t, { type Test } from 'tap';
import { outcomeUnknown, provesRollback } from '#storage/postgres/database-error.js';
import { TcpProxy } from '../fixtures/http/tcp-proxy.js';
import { matches } from '../fixtures/match.js';
import { openDatabases } from '../fixtures/postgres/database.js';
import { codeOf, openPatientStore, until } from '../fixtures/postgres/stores.js';
import { body, unkeyed, View } from './contract/view.js';

const cluster = await openDatabases();
t.teardown(() => cluster.stop());

async function throughProxy(t: Test): Promise<{ proxy: TcpProxy; view: View; other: View }> {
  const { url } = await cluster.database();
  const proxy = await TcpProxy.start(cluster.server);
  const view = await View.replay(openPatientStore(t, proxy.urlOf(url)), ['a']);
  const other = await View.replay(openPatientStore(t, url), ['a']);
  await view.append(unkeyed('a', 'before'));
  t.teardown(() => proxy.stop());
  return { proxy, view, other };
}

t.test('a commit that never reached the server is unknown, and has no effect', async (t) => {
  const { proxy, view, other } = await throughProxy(t);
  proxy.watch((chunk) => (chunk.includes('COMMIT\0') ? 'cut' : 'pass'));
  t.equal(await codeOf(() => view.append(unkeyed('a', 'lost'))), 'outcome_unknown');
  proxy.heal();
  await other.catchUp();
  t.strictSame(other.bodies('a'), [body('before')]);
  await until('the view catches up', () => view.catchUp());
  await view.append(unkeyed('a', 'after'));
  t.strictSame(view.bodies('a'), [body('before'), body('after')]);
});

t.test('a commit whose response was lost is unknown, and takes effect', async (t) => {
  const { proxy, view } = await throughProxy(t);
  proxy.watchResponses((chunk) => (chunk.includes('COMMIT\0') ? 'cut' : 'pass'));
  const before = view.position;
  t.equal(await codeOf(() => view.append(unkeyed('a', 'done'))), 'outcome_unknown');
  t.equal(view.position, before, 'the cursor stays where it was');
  proxy.heal();
  await until('the view catches up', () => view.catchUp());
  t.strictSame(view.bodies('a'), [body('before'), body('done')], 'the next catch-up shows it');
});

t.test('a connection lost before the commit is sent writes nothing', async (t) => {
  const { proxy, view, other } = await throughProxy(t);
  proxy.watch((chunk) => (chunk.includes('BEGIN') ? 'cut' : 'pass'));
  t.equal(await codeOf(() => view.append(unkeyed('a', 'lost'))), 'store_unavailable');
  proxy.heal();
  proxy.watchResponses((chunk) => (chunk.includes('BEGIN') ? 'cut' : 'pass'));
  let decided = false;
  const code = await codeOf(() =>
    view.commit({}, () => {
      decided = true;
      return { appends: [unkeyed('a', 'lost')] };
    }),
  );
  t.equal(code, 'store_unavailable');
  t.equal(decided, false);
  await other.catchUp();
  t.strictSame(other.bodies('a'), [body('before')]);
});

t.test('only an error of the statement itself proves that nothing was done', async (t) => {
  const proves = (serverError: string): boolean => {
    const [severity, code] = serverError.split(' ');
    return provesRollback({ severity, code });
  };
  for (const serverError of ['ERROR 53100', 'FEHLER 23505', 'FATAL 25P03'])
    t.ok(proves(serverError), serverError);
  for (const serverError of ['PANIC 53100', 'ERROR 08P01', 'FATAL 57P01'])
    t.notOk(proves(serverError), serverError);
  const unknown = outcomeUnknown({ severity: 'PANIC', code: '53100' });
  matches(
    t,
    unknown,
    { code: 'outcome_unknown', message: /its disk is full/, condition: 'database_disk_full' },
    'includes the cause',
  );
});

t.test('a unit of work that writes nothing never has an unknown outcome', async (t) => {
  const { proxy, view } = await throughProxy(t);
  proxy.watch((chunk) => (chunk.includes('COMMIT\0') ? 'cut' : 'pass'));
  t.equal(await codeOf(() => view.commit({}, () => ({}))), 'store_unavailable');
});

t.test(
  'an interrupted write has an unknown outcome, but an interrupted read does not',
  async (t) => {
    const { url } = await cluster.database();
    const proxy = await TcpProxy.start(cluster.server);
    t.teardown(() => proxy.stop());
    const store = openPatientStore(t, proxy.urlOf(url));
    const count = (key: string) => store.count([{ key, delta: 1, ttlMs: null }]);
    proxy.watch((chunk) => (/halo_counters|halo_device_seen/.test(String(chunk)) ? 'cut' : 'pass'));
    t.equal(await codeOf(() => count('k')), 'outcome_unknown');
    t.equal(await codeOf(() => store.recordLastSeen(new Map([['dev_1', 1]]))), 'outcome_unknown');
    t.equal(await codeOf(() => store.counters(['k'])), 'store_unavailable');
    proxy.heal();
    await count('later');
    t.equal((await store.counters(['later'])).get('later'), 1);
  },
);

t.test('a rejected write fails its whole unit of work and leaves nothing', async (t) => {
  const { view, other } = await throughProxy(t);
  const long = randomBytes(8_000).toString('base64');
  for (const key of ['zero \0 byte', long]) {
    const kv = [{ op: 'put' as const, key, value: 'v', expiresAtMs: null }];
    const code = await codeOf(() => view.commit({}, () => ({ appends: [unkeyed('a', 'x')], kv })));
    t.equal(code, 'write_refused', key.slice(0, 20));
  }
  await other.catchUp();
  t.strictSame(other.bodies('a'), [body('before')]);
  await view.append(unkeyed('a', 'after'));
});

t.test('the same commit takes as many messages for one record as for five hundred', async (t) => {
  const { proxy, view } = await throughProxy(t);
  const messages = async (count: number): Promise<number> => {
    let binds = 0;
    proxy.watch((chunk) => {
      binds += countBinds(chunk);
      return 'pass';
    });
    const appends = Array.from({ length: count }, (_, n) => unkeyed('a', n));
    const kv = appends.map((_, n) => ({
      op: 'put' as const,
      key: `k${n}`,
      value: '',
      expiresAtMs: null,
    }));
    await view.commit({}, () => ({ appends, kv }));
    return binds;
  };
  await messages(1);
  t.equal(await messages(1), 3, 'read, append, values');
  t.equal(await messages(500), 3);
});

/** Counts Bind messages by looking for the names of the prepared statements. */
function countBinds(chunk: Buffer): number {
  return chunk.toString('latin1').split(/halo_catch_up|halo_append|halo_kv_put_all/).length - 1;
}
