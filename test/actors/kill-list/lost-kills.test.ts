/** Running replicas repeat the kills that the database has lost, and record the loss. */
import t, { type Test } from 'tap';
import { acceptLosses } from '#actors/audit-chain/writing/accept-loss.js';
import { directoryActor } from '#actors/directory/actor.js';
import { directory } from '#actors/directory/contract.js';
import { killListActor } from '#actors/kill-list/actor.js';
import { killList } from '#actors/kill-list/contract.js';
import { ActorHost } from '#runtime/actors/actor-host.js';
import { clientOf } from '#runtime/actors/contract.js';
import { silentLog as log } from '#runtime/log/log.js';
import { systemRandom as random } from '#runtime/random.js';
import { systemClock as clock } from '#runtime/time/clock.js';
import { openLosses } from '#storage/lost-writes.js';
import { adminParty } from '#storage/writes/audit-event-kinds.js';
import { TcpProxy } from '../../fixtures/http/tcp-proxy.js';
import { OKTA } from '../../fixtures/identity/identities.js';
import { keepAlive } from '../../fixtures/keep-alive.js';
import { copyTables } from '../../fixtures/postgres/backup.js';
import { openDatabases, type TestDatabase } from '../../fixtures/postgres/database.js';
import { openStore, until } from '../../fixtures/postgres/stores.js';
import { evidenceParts, newSigningKeyPem } from '../../fixtures/replicas/chaining-replica.js';

keepAlive(t);
const cluster = await openDatabases();
t.teardown(() => cluster.stop());
const { recorder, store: evidence } = evidenceParts(newSigningKeyPem(), clock, random);
const ROOT = adminParty('root');
const agent = (id: string) => ({ kind: 'agent', id, reason: 'r', by: ROOT });

async function openReplica(t: Test, database: TestDatabase) {
  const proxy = await TcpProxy.start(cluster.server);
  t.teardown(() => proxy.stop());
  const store = openStore(t, proxy.urlOf(database.url), { evidence });
  const environment = { store, log, evidence: recorder };
  const actors = [killListActor(environment), directoryActor(environment)];
  const host = new ActorHost(actors, { clock, random, log, onExhausted: () => undefined });
  t.teardown(() => host.close());
  await host.open();
  const kills = clientOf(killList, host.localRef(killList.name));
  const killed = async () => (await kills.list()).entries.map(({ id }) => id).sort();
  const sees = (id: string) =>
    until(`the kill of ${id}`, async () => (await killed()).includes(id));
  const users = clientOf(directory, host.localRef(directory.name));
  return { proxy, store, users, kills, killed, sees };
}

async function repeatedIn(database: TestDatabase): Promise<string[]> {
  const rows = await database.sql('SELECT record FROM halo_evidence_outbox');
  const events = rows.map(({ record }) => JSON.parse(String(record)));
  return events.flatMap(({ by, data }) => (by.type === 'server' ? data.target.id : [])).sort();
}

t.test('lost kills are repeated once across replicas, as they were', async (t) => {
  const database = await cluster.database();
  const a = await openReplica(t, database);
  const b = await openReplica(t, database);
  await a.kills.kill(agent('kept'));
  await a.kills.kill({ ...agent('extended'), expiresAtMs: Date.now() + 600_000 });
  await a.kills.kill(agent('again'));
  await a.kills.lift(agent('again'));
  const restore = await copyTables(database);
  for (const id of ['extended', 'again', 'new', 'over']) await a.kills.kill(agent(id));
  await a.kills.lift(agent('over'));
  const before = await b.kills.list();
  await restore();
  await Promise.all([a.sees('new'), b.sees('new')]);
  t.strictSame((await b.kills.list()).entries, before.entries);
  t.strictSame(await repeatedIn(database), ['again', 'extended', 'new']);
  t.strictSame(
    (await openLosses(a.store)).map(({ epoch }) => epoch),
    [before.epoch],
  );
});

t.test('a late replica undoes neither a lift nor the acceptance of the loss', async (t) => {
  const database = await cluster.database();
  const early = await openReplica(t, database);
  const late = await openReplica(t, database);
  await early.kills.kill(agent('kept'));
  const restore = await copyTables(database);
  for (const id of ['lifted', 'lifted by 1.2']) await early.kills.kill(agent(id));
  early.proxy.refuse();
  for (const id of ['lifted while lost', 'lost']) await late.kills.kill(agent(id));
  late.proxy.refuse();
  await restore();
  early.proxy.heal();
  await early.sees('lifted');
  await early.kills.lift(agent('lifted by 1.2'));
  await database.sql("DELETE FROM halo_documents WHERE kind = 'kill-lift'");
  await early.kills.lift(agent('lifted'));
  t.equal((await early.kills.lift(agent('lifted while lost'))).lifted, false);
  t.equal((await acceptLosses(early.store, recorder, ROOT)).accepted, 1);

  late.proxy.heal();
  await late.sees('lost');
  t.strictSame(await late.killed(), ['kept', 'lost']);
  t.strictSame(await openLosses(late.store), []);
});

t.test('each lost cause is repeated, unless that cause was lifted', async (t) => {
  const database = await cluster.database();
  const early = await openReplica(t, database);
  const late = await openReplica(t, database);
  const user = (id: string) => ({ kind: 'user', id: `${id}@example.com`, reason: 'r', by: ROOT });
  const deactivate = async (id: string): Promise<void> => {
    const attributes = JSON.stringify({ emails: [{ value: user(id).id }] });
    await late.users.createPerson({ id, person: { userName: id, attributes }, by: OKTA });
    await late.users.changePerson({ id, change: { active: false }, by: OKTA });
    await late.kills.followLeavers();
  };
  await late.kills.kill(user('lifted'));
  await deactivate('returned');
  const restore = await copyTables(database);
  early.proxy.refuse();
  for (const id of ['returned', 'both']) await late.kills.kill(user(id));
  for (const id of ['lifted', 'both']) await deactivate(id);
  late.proxy.refuse();
  await restore();
  early.proxy.heal();
  await early.sees(user('lifted').id);
  await early.kills.lift(user('lifted'));
  await early.users.changePerson({ id: 'returned', change: { active: true }, by: OKTA });
  await early.kills.followLeavers();
  t.strictSame(await early.killed(), []);

  late.proxy.heal();
  await late.sees(user('both').id);
  const { entries } = await late.kills.list();
  const listed = entries.map(({ id, causes }) => [id, causes?.map(({ type }) => type)]);
  t.strictSame(Object.fromEntries(listed), {
    'both@example.com': ['administrator', 'deactivation'],
    'lifted@example.com': ['deactivation'],
    'returned@example.com': undefined,
  });
});

t.test('a new epoch alone is not reported as a loss', async (t) => {
  const database = await cluster.database();
  const { kills, store, sees } = await openReplica(t, database);
  await kills.kill(agent('kept'));
  await database.sql("UPDATE halo_store SET epoch = '0123456789abcdef'");
  await sees('kept');
  t.strictSame(await openLosses(store), []);
});
