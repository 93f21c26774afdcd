/** Leases and fences on PostgreSQL, where they could race: row locks, clocks, lost rows, waits. */
import pg from 'pg';
import t, { type Test } from 'tap';
import { Elector } from '#runtime/leases/elector.js';
import { type Fence, leaseTiming } from '#runtime/leases/lease.js';
import { TermBoard, termBoardData } from '#runtime/leases/term-board.js';
import { silentLog } from '#runtime/log/log.js';
import { systemRandom } from '#runtime/random.js';
import { systemClock } from '#runtime/time/clock.js';
import { LOCK_TERM, PostgresLeases } from '#storage/postgres/tables/leases.js';
import { lockNumber } from '#storage/postgres/unit-of-work.js';
import { TcpProxy } from '../fixtures/http/tcp-proxy.js';
import { openDatabases } from '../fixtures/postgres/database.js';
import { codeOf, openStore, timed, until } from '../fixtures/postgres/stores.js';
import { quickEnough } from '../fixtures/quick-enough.js';
import { body, unkeyed, View } from './contract/view.js';

const cluster = await openDatabases();
t.teardown(() => cluster.stop());

// These tests mostly wait, and each has its own database.
t.jobs = 4;

/** A claim times out after a third of the TTL, so a term survives a one-second stall. */
const TTL_MS = 4_500;
/** Covers one claim: with notifications on, a candidate claims 15 s leases every 5 s. */
const IDLE_MS = 6_000;
/** With this TTL, a claim times out after two seconds. */
const LONG_TTL_MS = 6_000;

/** A timer that keeps the process alive. */
function systemDelay(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

function openLeases(t: Test, url: string): PostgresLeases {
  const leases = new PostgresLeases({
    url,
    pooled: false,
    clock: systemClock,
    random: systemRandom,
  });
  t.teardown(() => leases.close());
  return leases;
}

/** A separate session, in which the test can pause inside a transaction. */
async function openSession(t: Test, url: string): Promise<pg.Client> {
  const client = new pg.Client({ connectionString: url });
  client.on('error', () => undefined);
  await client.connect();
  t.teardown(() => client.end());
  return client;
}

async function claimed(leases: PostgresLeases, holder: string, ttlMs: number): Promise<Fence> {
  const [answer] = await leases.claim([{ lease: 'l', holder }], ttlMs);
  if (!answer?.granted) throw new Error(`${holder} was refused`);
  const { lease, token } = answer;
  return { lease, holder, token };
}

/** Polls outside a transaction, because statistics are frozen inside one. */
async function untilOneWaits(t: Test, url: string): Promise<void> {
  const session = await openSession(t, url);
  await until('one session waits for the row', async () => {
    const { rows } = await session.query(
      `SELECT count(*)::int AS n FROM pg_stat_activity
       WHERE datname = current_database() AND wait_event_type = 'Lock'`,
    );
    return rows[0].n === 1;
  });
}

t.test('a takeover waits for a fenced write that is in flight', async (t) => {
  const { url } = await cluster.database();
  const leases = openLeases(t, url);
  const fence = await claimed(leases, 'a', 60_000);
  const writing = await openSession(t, url);
  await writing.query("UPDATE halo_leases SET expires_at = clock_timestamp() + interval '2 s'");
  await writing.query('BEGIN');
  const held = await writing.query(LOCK_TERM.text, [fence.lease, fence.holder, fence.token]);
  t.equal(held.rowCount, 1);
  await until('the lease ran out', async () => {
    const { rows } = await writing.query(
      'SELECT expires_at < clock_timestamp() AS o FROM halo_leases',
    );
    return rows[0].o === true;
  });
  let taken: Fence | undefined;
  const takeover = claimed(openLeases(t, url), 'b', LONG_TTL_MS).then((next) => {
    taken = next;
  });
  takeover.catch(() => undefined);
  await untilOneWaits(t, url);
  t.equal(taken, undefined);
  await writing.query('COMMIT');
  await takeover;
  t.ok((taken?.token ?? 0) > fence.token);
});

t.test('a fenced write that waited for a takeover fails, and writes nothing', async (t) => {
  const { url } = await cluster.database();
  const fence = await claimed(openLeases(t, url), 'a', 60_000);
  const view = await View.replay(openStore(t, url), ['s']);
  const taking = await openSession(t, url);
  await taking.query('BEGIN');
  // Change only the token: a matching holder name must not be enough.
  await taking.query('UPDATE halo_leases SET token = token + 1');
  const writing = codeOf(() => view.commit({ fence }, () => ({ appends: [unkeyed('s', 1)] })));
  await untilOneWaits(t, url);
  await taking.query('COMMIT');
  t.equal(await writing, 'fenced');
  await view.catchUp();
  t.strictSame(view.bodies('s'), []);
});

t.test('a fence is checked against the current time, not the transaction start', async (t) => {
  const { url } = await cluster.database();
  const leases = openLeases(t, url);
  const view = await View.replay(openStore(t, url), ['s']);
  const holding = await openSession(t, url);
  await holding.query('BEGIN');
  await holding.query(`SELECT pg_advisory_xact_lock(${lockNumber('s')})`);
  const fence = await claimed(leases, 'a', 60_000);
  // The commit starts during the term, and waits for the stream's lock until the term expires.
  const writing = codeOf(() => view.commit({ fence }, () => ({ appends: [unkeyed('s', 1)] })));
  await untilOneWaits(t, url);
  await holding.query('UPDATE halo_leases SET expires_at = clock_timestamp(); COMMIT');
  t.equal(await writing, 'fenced');
  await view.catchUp();
  t.strictSame(view.bodies('s'), []);
});

interface Candidate {
  readonly elector: Elector;
  readonly board: TermBoard;
  readonly begun: Fence[];
  readonly ended: Fence[];
}

function elect(
  t: Test,
  name: string,
  url: string,
  ttlMs = TTL_MS,
  leases: readonly string[] = ['l'],
): Candidate {
  const data = termBoardData(leases);
  const board = new TermBoard(data, systemClock);
  const begun: Fence[] = [];
  const ended: Fence[] = [];
  const elector = new Elector({
    leases,
    replica: name,
    store: openLeases(t, url),
    timing: leaseTiming(ttlMs),
    board,
    clock: systemClock,
    random: systemRandom,
    log: silentLog,
    onBegin: (fence) => void begun.push(fence),
    onEnd: async (fence) => void ended.push(fence),
  });
  t.teardown(() => elector.stop());
  elector.start();
  return { elector, board, begun, ended };
}

t.test('a failover that loses the lease row ends the term, and no token is reused', async (t) => {
  const database = await cluster.database();
  const { board, begun, ended } = elect(t, 'a', database.url);
  await until('it leads', () => begun.length === 1);
  await database.sql('DELETE FROM halo_leases');
  await until('the term ended', () => ended.length === 1);
  await until('it leads anew', () => begun.length === 2);
  const [first, second] = begun;
  if (first === undefined || second === undefined) throw new Error('no term');
  t.ok(second.token > first.token);
  t.not(second.holder, first.holder);
  t.notOk(board.isTrusted(first));
  // Simulates a restore of an older row, whose token is below those issued since.
  await database.sql(`UPDATE halo_leases SET holder = 'old', token = 5,
    expires_at = clock_timestamp()`);
  await until('it leads a third time', () => begun.length === 3);
  t.ok((begun[2]?.token ?? 0) > second.token);
});

t.test('one of twenty candidates leads, and a successor follows within a second', async (t) => {
  const database = await cluster.database();
  const candidates = Array.from({ length: 20 }, (_, i) => elect(t, `c${i}`, database.url, 15_000));
  const trusted = (): Candidate[] =>
    candidates.filter(({ board, begun }) => begun.some((fence) => board.isTrusted(fence)));
  await until('somebody leads', () => trusted().length === 1);
  for (let round = 0; round < 5; round += 1) {
    await quickEnough(t, 1_000, `round ${round}`, async () => {
      const [leader] = trusted();
      if (leader === undefined) throw new Error('nobody leads');
      const { ms } = await timed(async () => {
        await leader.elector.stop();
        await until('another leads', () => trusted().length === 1);
      });
      return ms;
    });
  }
  t.equal(trusted().length, 1);
  const tokens = candidates.flatMap(({ begun }) => begun.map(({ token }) => token));
  t.equal(new Set(tokens).size, tokens.length, 'every term has its own token');
});

t.test('an unresponsive database ends the term in time, and the claim is retried', async (t) => {
  const database = await cluster.database();
  const proxy = await TcpProxy.start(cluster.server);
  t.teardown(() => proxy.stop());
  // The term should end a third of the TTL before the lease expires.
  const { board, begun, ended } = elect(t, 'a', proxy.urlOf(database.url));
  await until('it leads', () => begun.length === 1);
  const [first] = begun;
  if (first === undefined) throw new Error('no term');
  proxy.goSilent();
  const { ms } = await timed(() => until('the term ended', () => ended.length === 1));
  t.ok(ms < TTL_MS, `it ended after ${Math.round(ms)} ms, before the lease`);
  t.notOk(board.isTrusted(first));
  const other = elect(t, 'b', database.url);
  await until('another leads', () => other.begun.length === 1);
  proxy.heal();
  await other.elector.stop();
  await until('the first leads again', () => begun.length === 2);
  t.ok((begun[1]?.token ?? 0) > (other.begun[0]?.token ?? 0));
});

t.test('an operator’s DELETE, UPDATE or LOCK of the row affects only the leader', async (t) => {
  const database = await cluster.database();
  const { begun, ended } = elect(t, 'a', database.url);
  await until('it leads', () => begun.length === 1);
  const view = await View.replay(openStore(t, database.url), ['s']);
  const blocking = await openSession(t, database.ownerUrl);
  await blocking.query('BEGIN; LOCK TABLE halo_leases IN ACCESS EXCLUSIVE MODE');
  await until('the term ended', () => ended.length === 1);
  t.equal(await codeOf(() => view.append(unkeyed('s', 1))), undefined, 'others can write');
  await blocking.query('ROLLBACK');
  await until('it leads again', () => begun.length === 2);
  const fence = begun[1];
  if (fence === undefined) throw new Error('no term');
  const done = await codeOf(() => view.commit({ fence }, () => ({ appends: [unkeyed('s', 2)] })));
  t.equal(done, undefined);
  t.strictSame(view.bodies('s'), [body(1), body(2)]);
});

t.test('fifty leases share one connection, and an idle elector rarely polls', async (t) => {
  const database = await cluster.database();
  const names = Array.from({ length: 50 }, (_, index) => `l${index}`);
  const proxy = await TcpProxy.start(cluster.server);
  t.teardown(() => proxy.stop());
  let statements = 0;
  proxy.watch((chunk) => {
    if (chunk.includes('INSERT INTO halo_leases')) statements += 1;
    return 'pass';
  });
  const leader = elect(t, 'a', database.url, 15_000, names);
  await until('it leads everywhere', () => leader.begun.length === names.length);
  const idle = elect(t, 'b', proxy.urlOf(database.url), 15_000, names);
  await until('the other has asked', () => statements > 0);
  await systemDelay(500);
  const before = statements;
  await systemDelay(IDLE_MS);
  const perLease = (statements - before) / (IDLE_MS / 1_000) / names.length;
  t.ok(perLease < 1, `${perLease} statements/s per lease`);
  t.ok(statements - before <= 3, `${statements - before} statements in ${IDLE_MS} ms for all`);
  t.equal(proxy.connections, 1, 'over one connection');
  t.strictSame(idle.begun, []);
});

t.test('riverqueue/river#695: an elector keeps its lease while the pool is blocked', async (t) => {
  const database = await cluster.database();
  const { begun, ended } = elect(t, 'a', database.url);
  await until('it leads', () => begun.length === 1);
  const holding = await openSession(t, database.url);
  await holding.query('BEGIN');
  await holding.query(`SELECT pg_advisory_xact_lock(${lockNumber('s')})`);
  const store = openStore(t, database.url);
  const view = await View.replay(store, ['s']);
  let isHeld = true;
  let committed = 0;
  // A write gives up on the lock after a few seconds, so each is repeated to keep the pool full.
  const writes = Array.from({ length: 40 }, async (_, index) => {
    while (isHeld) {
      const unit = { streams: ['s'], position: view.position };
      const code = await codeOf(() =>
        store.commit(unit, () => ({ appends: [unkeyed('s', index)] })),
      );
      if (code === undefined) committed += 1;
    }
  });
  await systemDelay(3 * TTL_MS);
  isHeld = false;
  t.equal(committed, 0, 'every write was blocked');
  t.strictSame(ended, [], 'three TTLs later');
  t.equal(begun.length, 1);
  await holding.query('COMMIT');
  await Promise.all(writes);
});
