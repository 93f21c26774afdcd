/** Catch-up reads on their dedicated PostgreSQL connection. */
import t from 'tap';
import type { Position, StoredRecord } from '#storage/store.js';
import { TcpProxy } from '../fixtures/http/tcp-proxy.js';
import { openDatabases } from '../fixtures/postgres/database.js';
import { codeOf, openPatientStore, until } from '../fixtures/postgres/stores.js';
import { body, unkeyed, View } from './contract/view.js';

const cluster = await openDatabases();
t.teardown(() => cluster.stop());

t.test('streams of any name are followed side by side', async (t) => {
  const { url } = await cluster.database();
  const streams = ['plain', 'with "quotes", commas', 'back\\slash', 'ü', '10'];
  const writer = await View.replay(openPatientStore(t, url), streams);
  const reader = await View.replay(openPatientStore(t, url), streams);
  t.strictSame(await reader.catchUp(), []);
  await writer.append(...streams.map((stream) => unkeyed(stream, stream)));
  await reader.catchUp();
  for (const stream of streams) t.strictSame(reader.bodies(stream), [body(stream)]);
  for (let round = 0; round < 3; round += 1) t.strictSame(await reader.catchUp(), []);
});

t.test('an unchanged position is the same object, and the clock still advances', async (t) => {
  const { url, sql } = await cluster.database();
  const view = await View.replay(openPatientStore(t, url), ['a', 'b', 'c']);
  await view.append(unkeyed('a', 1), unkeyed('b', 2));
  await view.catchUp();
  const { store, position } = view;
  let lastMs = 0;
  const times = new Set<number>();
  await until('the clock has moved ten times', async () => {
    const caught = await store.catchUp(position);
    t.ok(caught.position === position && caught.records.length === 0 && !caught.more);
    t.ok(caught.storeTimeMs >= lastMs);
    lastMs = caught.storeTimeMs;
    return times.add(lastMs).size > 10;
  });
  const [{ now } = {}] = await sql('SELECT extract(epoch FROM clock_timestamp()) * 1000 AS now');
  t.ok(Math.abs(Number(now) - lastMs) < 5_000, 'in Unix milliseconds');
  await sql("UPDATE halo_store SET epoch = '0123456789abcdef'");
  t.equal(await codeOf(() => store.catchUp(position)), 'history_changed');
});

t.test('concurrent catch-up reads each get their own response', async (t) => {
  const { url } = await cluster.database();
  const store = openPatientStore(t, url);
  const view = await View.replay(store, ['a']);
  const positions: Position[] = [view.position];
  for (let n = 0; n < 20; n += 1) {
    await view.append(unkeyed('a', n));
    positions.push(view.position);
  }
  for (let round = 0; round < 3; round += 1) {
    const caught = await Promise.all(positions.map((position) => store.catchUp(position)));
    t.strictSame(
      caught.map(({ records }) => records.length),
      positions.map((_, n) => 20 - n),
    );
  }
});

t.test('fragmented responses are reassembled', async (t) => {
  const { url } = await cluster.database();
  const proxy = await TcpProxy.start(cluster.server);
  t.teardown(() => proxy.stop());
  const writer = await View.replay(openPatientStore(t, url), ['a', 'b']);
  const reader = await View.replay(openPatientStore(t, proxy.urlOf(url)), ['a', 'b']);
  await reader.catchUp();
  const applied: StoredRecord[] = [];
  for (const bytes of [1, 2, 7, 40, 1_000]) {
    proxy.fragmentResponses(bytes);
    const bodies = Array.from({ length: 9 }, (_, n) => `${bytes} ${n} äöü`);
    await writer.append(...bodies.map((text) => unkeyed('a', text)));
    applied.push(...(await reader.catchUp()));
    const caught = await Promise.all(Array.from({ length: 5 }, () => reader.catchUp()));
    t.strictSame(caught.flat(), []);
  }
  t.strictSame(
    applied.map(({ id, body }) => [id, body]),
    writer.applied.map(({ id, body }) => [id, body]),
  );
});

t.test('a missing table is a schema error, and later responses stay in order', async (t) => {
  const { url, sql } = await cluster.database();
  const view = await View.replay(openPatientStore(t, url), ['a']);
  await view.catchUp();
  await sql('ALTER TABLE halo_journal RENAME TO elsewhere');
  const codes = await Promise.all([1, 2, 3].map(() => codeOf(() => view.catchUp())));
  t.equal(codes[0], 'incompatible');
  await sql('ALTER TABLE elsewhere RENAME TO halo_journal');
  await until('the reader is back', () => view.catchUp().then(() => true));
  await view.append(unkeyed('a', 1));
});

t.test('a reader whose backend is terminated fails immediately and reconnects', async (t) => {
  const { url, sql, name } = await cluster.database();
  const view = await View.replay(openPatientStore(t, url), ['a']);
  await view.catchUp();
  await sql(`SELECT pg_terminate_backend(pid) FROM pg_stat_activity
    WHERE datname = '${name}' AND usename = 'halo_serving'`);
  await until('the reader is back', () => view.catchUp().then(() => true));
  t.strictSame(await view.catchUp(), []);
});
