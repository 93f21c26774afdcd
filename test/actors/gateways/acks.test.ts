/** Gateway acknowledgments, aggregated across HTTP threads and replicas. */
import t from 'tap';
import { recordAcks } from '#actors/gateways/ack-table.js';
import { gateways } from '#actors/gateways/contract.js';
import { ACK_TTL_MS, OpenConnections } from '#actors/gateways/open-connections.js';
import { killList } from '#actors/kill-list/contract.js';
import { silentLog } from '#runtime/log/log.js';
import { systemClock } from '#runtime/time/clock.js';
import { adminParty } from '#storage/writes/audit-event-kinds.js';
import { keepAlive } from '../../fixtures/keep-alive.js';
import { matches } from '../../fixtures/match.js';
import {
  type BackendReplica,
  onEachBackend,
  onPostgres,
} from '../../fixtures/replicas/each-backend.js';

keepAlive(t);

const WANTED = { actors: ['gateways', 'kill-list'] } as const;
const EDGE = { name: 'edge', by: adminParty('root') };
const KILL = { kind: 'agent', id: 'a', reason: 'r', by: adminParty('root') };

/** Creates one gateway, and a kill list at version 3. */
async function prepare(a: BackendReplica) {
  for (const id of ['a', 'b', 'c']) await a.ask(killList).kill({ ...KILL, id });
  const { id: gateway } = await a.ask(gateways).create(EDGE);
  const { epoch } = await a.ask(killList).version();
  const report = (
    { ask }: BackendReplica,
    front: string,
    connections: number,
    ackVersion: number,
    of = epoch,
  ) => ask(gateways).report({ front, epoch: of, gateways: [{ gateway, connections, ackVersion }] });
  const seenBy = async ({ ask }: BackendReplica) => {
    const { items } = await ask(gateways).list({ behind: false, limit: 9 });
    return items.find(({ id }) => id === gateway);
  };
  /** Waits until the replica reports these values. */
  const sees = async (replica: BackendReplica, connections: number, ackVersion?: number) => {
    let seen = await seenBy(replica);
    const deadlineMs = Date.now() + 20_000;
    while (seen?.connections !== connections || seen.ackVersion !== ackVersion) {
      if (Date.now() > deadlineMs) throw new Error(`it saw ${JSON.stringify(seen)}`);
      await new Promise((resolve) => setTimeout(resolve, 20));
      seen = await seenBy(replica);
    }
    return seen;
  };
  const behind = async () =>
    (await a.ask(gateways).list({ behind: true, limit: 9 })).items.map(({ id }) => id);
  return { gateway, epoch, report, seenBy, sees, behind };
}

onPostgres('replicas sum connections and report the lowest version', WANTED, async (a, b, t) => {
  const { epoch, report, seenBy, sees } = await prepare(a);
  const startMs = Date.now();
  await report(a, 'front-0', 2, 3);
  await report(a, 'front-1', 1, 2);
  matches(
    t,
    await seenBy(a),
    { connections: 3, ackVersion: 2 },
    'immediate on the reporting replica',
  );
  const { ackAtMs = 0 } = await sees(b, 3, 2);
  t.ok(ackAtMs >= startMs - 1 && ackAtMs <= Date.now() + 1, 'the ack time is current');
  await report(b, 'front-0', 1, 0);
  await sees(a, 4, 0);
  await report(b, 'front-0', 1, 3);
  await report(a, 'front-1', 1, 3);
  await sees(b, 4, 3);
  await a.ask(gateways).report({ front: 'front-0', epoch, gateways: [] });
  await sees(b, 2, 3);
});

onEachBackend('only connected gateways can be behind', WANTED, async (a, b, t) => {
  const { gateway, epoch, report, behind } = await prepare(a);
  await a.ask(gateways).create({ ...EDGE, name: 'never connected' });
  t.strictSame(await behind(), []);
  await report(a, 'f', 1, 2);
  t.strictSame(await behind(), [gateway]);
  await report(a, 'f', 1, 3);
  t.strictSame(await behind(), []);
  const { version } = await b.ask(killList).kill({ ...KILL, id: 'd' });
  t.strictSame(await behind(), [gateway], 'behind after a kill on another replica');
  await report(a, 'f', 1, version);
  matches(t, await a.ask(gateways).list({ behind: true, limit: 9 }), { items: [], epoch, version });
});

onEachBackend('acks of a future version or another epoch do not count', WANTED, async (a, _, t) => {
  const { gateway, report, seenBy, behind } = await prepare(a);
  await report(a, 'f', 1, 99);
  matches(t, await seenBy(a), { connections: 1, ackVersion: 3 });
  await a.ask(killList).kill({ ...KILL, id: 'd' });
  t.strictSame(await behind(), [gateway], 'a future ack does not count');
  await report(a, 'f', 1, 4, 'ffffffffffffffff');
  matches(t, await seenBy(a), { connections: 0 });
});

onPostgres(
  'a dead replica’s acks expire, and a stopped one’s go at once',
  WANTED,
  async (a, b, t) => {
    const { epoch, gateway, report, seenBy, sees } = await prepare(a);
    const sql = a.store.sql!;
    const record = (start: string, connections: number, ttlMs: number) =>
      recordAcks(sql, start, [{ gateway, connections, ackVersion: 1 }], ttlMs);
    await record(`${epoch}.dead`, 5, 600_000);
    await record('0000000000000000.old', 7, 600_000);
    matches(t, await seenBy(a), { connections: 5, ackVersion: 1 }, 'of this epoch only');
    await record(`${epoch}.dead`, 5, 0);
    matches(t, await seenBy(a), { connections: 0, ackVersion: undefined });
    await report(b, 'f', 1, 3);
    await sees(a, 1, 3);
    await b.host.close();
    matches(t, await seenBy(a), { connections: 0 });
    const left = await sql.read(
      { name: '', text: 'SELECT replica_start FROM halo_gateway_acks' },
      [],
    );
    t.strictSame(left, [['0000000000000000.old']], 'only the expired row was swept');
  },
);

/** One replica's connections, on a manual clock and a database that counts writes. */
function openConnections() {
  const state = { nowMs: 0, writes: 0, last: [] as readonly unknown[] };
  const write = async (_: unknown, values: readonly unknown[]) => {
    state.writes += 1;
    state.last = values;
    return [];
  };
  const clock = { ...systemClock, monotonicMs: () => state.nowMs };
  const open = new OpenConnections({ read: async () => [], write }, clock, silentLog, 'start');
  const reported = [{ gateway: 'gw_1', connections: 2, ackVersion: 0 }];
  const connect = () => open.report({ front: 'f', epoch: 'e', gateways: reported }, 0);
  return { state, open, connect };
}

t.test('nothing is written while no gateway is connected', async (t) => {
  const { state, open, connect } = openConnections();
  state.nowMs += 1_000;
  await open.flushIfDue('e');
  t.equal(state.writes, 0);
  connect();
  state.nowMs += 1_000;
  await open.flushIfDue('e');
  t.ok(state.writes > 0);
});

t.test('a stop during the first write still deletes the rows', async (t) => {
  const { state, open, connect } = openConnections();
  connect();
  state.nowMs += 1_000;
  await Promise.all([open.flushIfDue('e'), open.close()]);
  t.strictSame(state.last, ['e.start', [], [], [], ACK_TTL_MS]);
});

t.test('a silent HTTP thread’s connections count until their TTL expires', async (t) => {
  const { state, open, connect } = openConnections();
  connect();
  state.nowMs = ACK_TTL_MS;
  t.equal(open.connections, 2);
  state.nowMs += 1;
  t.equal(open.connections, 0);
});
