/** A client that is paused while it holds a lock does not block the others. */
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import t from 'tap';
import { systemClock } from '#runtime/time/clock.js';
import { PostgresProbe } from '#storage/postgres/connection/probe.js';
import { lockNumber } from '#storage/postgres/unit-of-work.js';
import { TcpProxy } from '../fixtures/http/tcp-proxy.js';
import { openDatabases } from '../fixtures/postgres/database.js';
import { holdLocks } from '../fixtures/postgres/held-locks.js';
import { hasPgbouncer, startPgbouncer } from '../fixtures/postgres/pgbouncer.js';
import { codeOf, openStore, streamLocks, timed, until } from '../fixtures/postgres/stores.js';
import { start } from '../fixtures/programs/child.js';
import { quickEnough } from '../fixtures/quick-enough.js';
import { body, unkeyed, View } from './contract/view.js';

const cluster = await openDatabases();
t.teardown(() => cluster.stop());

// They mostly wait, each for its own lock on its own database.
t.jobs = 3;

/**
 * The server releases the lock after two seconds. A waiter times out after three, on the server's
 * clock, so any additional time is due to the machine.
 */
const FREE_WITHIN_MS = 4_500;

t.test('a process paused during a commit loses the lock and writes nothing', async (t) => {
  const { url } = await cluster.database();
  const view = await View.replay(openStore(t, url), ['a']);
  const program = fileURLToPath(new URL('./fixtures/stopped-writer.js', import.meta.url));
  const child = start(t, process.execPath, [program, url], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  t.equal((await lines.next()).value, 'locked');
  const { ms, code } = await timed(() => view.append(unkeyed('a', 'mine')));
  t.equal(code, undefined);
  t.ok(ms < FREE_WITHIN_MS, `waited ${Math.round(ms)} ms`);
  child.signal('SIGCONT');
  t.equal((await lines.next()).value, 'store_unavailable', 'its unit of work rolled back');
  await child.ended();
  await view.catchUp();
  t.strictSame(view.bodies('a'), [body('mine')]);
});

t.test('a commit whose network goes silent loses the lock', async (t) => {
  const { url } = await cluster.database();
  const proxy = await TcpProxy.start(cluster.server);
  t.teardown(() => proxy.stop());
  const cutOff = await View.replay(openStore(t, proxy.urlOf(url)), ['a']);
  const view = await View.replay(openStore(t, url), ['a']);
  let isLocked = false;
  const lost = codeOf(() =>
    cutOff.commit({}, () => {
      isLocked = true;
      proxy.goSilent();
      return { appends: [unkeyed('a', 'lost')] };
    }),
  );
  await until('the partitioned client holds the lock', () => isLocked);
  const { ms, code } = await timed(() => view.append(unkeyed('a', 'mine')));
  t.equal(code, undefined);
  t.ok(ms < FREE_WITHIN_MS, `waited ${Math.round(ms)} ms`);
  t.equal(await lost, 'outcome_unknown', 'its commit got no response');
  t.strictSame(view.bodies('a'), [body('mine')]);
});

for (const pooled of hasPgbouncer() ? [false, true] : [false]) {
  const way = pooled ? 'behind a pooler' : 'directly';
  t.test(`a commit lost in the middle of a message loses the lock, reached ${way}`, async (t) => {
    const database = await cluster.database();
    const { url } = database;
    const pooler = pooled ? await startPgbouncer(cluster.server, ['halo_serving']) : undefined;
    const proxy = await TcpProxy.start(pooler ?? cluster.server);
    t.teardown(() => Promise.all([proxy.stop(), pooler?.stop()]));
    const cutOff = await View.replay(openStore(t, proxy.urlOf(url), { pooled }), ['a']);
    const view = await View.replay(openStore(t, url), ['a']);
    const lost = codeOf(() =>
      cutOff.commit({}, () => {
        // Only one TCP segment arrives, and no server timeout covers the wait for the rest.
        proxy.breakWithin({ afterBytes: () => 1_448, towards: 'server', how: 'lose' });
        return { appends: [unkeyed('a', 'lost'.repeat(1_000))] };
      }),
    );
    await until('it holds the lock', async () => (await streamLocks(database, 'held')) > 0);
    t.equal(await codeOf(() => view.append(unkeyed('a', 'too early'))), 'store_unavailable');
    t.equal(await lost, 'outcome_unknown');
    const probe = new PostgresProbe({ url, replica: 'one', clock: systemClock, keptForMs: 0 });
    await until('the lock is free', async () => {
      await probe.ping();
      return (await streamLocks(database, 'held')) === 0;
    });
    await view.append(unkeyed('a', 'mine'));
    t.strictSame(view.bodies('a'), [body('mine')]);
  });
}

t.test('a lock wait that times out returns a retryable error', async (t) => {
  const database = await cluster.database();
  const view = await View.replay(openStore(t, database.url), ['a', 'b']);
  const lock = `SELECT pg_advisory_xact_lock(${lockNumber('a')})`;
  const release = await holdLocks(t, database.url, lock);
  await quickEnough(t, 4_000, 'it gives up after three seconds', async () => {
    const { ms, code } = await timed(() => view.commit({ streams: ['a'] }, () => ({})));
    t.equal(code, 'store_unavailable');
    t.ok(ms > 2_500, `not earlier: ${Math.round(ms)} ms`);
    return ms;
  });
  await view.commit({ streams: ['b'] }, () => ({ appends: [unkeyed('b', 1)] }));
  await release();
  await view.append(unkeyed('a', 2));
});
