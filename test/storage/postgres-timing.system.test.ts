/** Durations of PostgreSQL operations that only real time can show. */
import pg from 'pg';
import t from 'tap';
import { systemClock } from '#runtime/time/clock.js';
import { DRAIN_BATCH_MAX } from '#storage/evidence-store.js';
import type { PostgresStore } from '#storage/postgres/postgres-store.js';
import { type EvidenceDatabase, openEvidence } from '../fixtures/audit/database.js';
import { TcpProxy } from '../fixtures/http/tcp-proxy.js';
import { startCluster } from '../fixtures/postgres/database.js';
import { openStore, timed } from '../fixtures/postgres/stores.js';
import { unkeyed, View } from './contract/view.js';

const BURST = 20_000;
const BURST_UNIT = 500;
/** The allowed ratio of drain times at the end of a burst to those at its start. */
const SLOWER_MAX = 4;
/** Differences below this are noise on a busy machine. */
const NOISE_MS = 25;

const cluster = await startCluster();
t.teardown(() => cluster.stop());

t.test('a write over a slow network succeeds in two round trips', async (t) => {
  const database = await cluster.database();
  const proxy = await TcpProxy.start(cluster.server);
  t.teardown(() => proxy.stop());
  const view = await View.replay(openStore(t, proxy.urlOf(database.url)), ['a']);
  proxy.delay(400);
  const { ms, code } = await timed(() => view.append(unkeyed('a', 'slow')));
  t.equal(code, undefined);
  t.ok(ms >= 1_600 && ms < 2_400, `each is delayed both ways: ${Math.round(ms)} ms`);
  t.strictSame(await view.catchUp(), [], 'the reader connects through the delay');
});

/** How long each drain took, in ms. */
async function drainTimes({ evidence }: PostgresStore): Promise<number[]> {
  const times: number[] = [];
  for (;;) {
    const beginMs = systemClock.monotonicMs();
    const result = await evidence.drain(DRAIN_BATCH_MAX);
    if (result.kind === 'busy') continue;
    if (result.events === 0) return times;
    times.push(systemClock.monotonicMs() - beginMs);
  }
}

function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)] ?? Number.NaN;
}

async function burst(one: EvidenceDatabase): Promise<{ first: number; last: number }> {
  for (let done = 0; done < BURST; done += BURST_UNIT) {
    await one.record(...Array.from({ length: BURST_UNIT }, (_, n) => String(done + n)));
  }
  const times = await drainTimes(one.store);
  const part = Math.floor(times.length / 10);
  return { first: median(times.slice(0, part)), last: median(times.slice(-part)) };
}

// The snapshot keeps every deleted row in the table and its index, which is the worst case.
t.test('deleted outbox rows do not slow drains, even with an open snapshot', async (t) => {
  const one = openEvidence(t, await cluster.database(), openStore);
  const reader = new pg.Client({ connectionString: one.database.url });
  await reader.connect();
  t.teardown(() => reader.end());
  await reader.query('BEGIN ISOLATION LEVEL REPEATABLE READ');
  await reader.query('SELECT count(*) FROM halo_audit');
  for (let round = 0; round < 2; round += 1) {
    const { first, last } = await burst(one);
    const summary = `${first.toFixed(1)} ms at first, ${last.toFixed(1)} ms at last`;
    t.comment(summary);
    t.ok(last < SLOWER_MAX * first + NOISE_MS, summary);
  }
  const [left] = await one.database.sql(
    `SELECT (SELECT count(*) FROM halo_audit) AS chained,
         (SELECT count(*) FROM halo_evidence_outbox) AS waiting`,
  );
  t.strictSame(left, { chained: String(2 * BURST + 1), waiting: '0' });
});
