/** The limiters of three replicas on a real PostgreSQL, in one thread. */

import t, { type Test } from 'tap';
import { limiterActor } from '#actors/limiter/actor.js';
import type { LimiterFacts } from '#actors/limiter/contract.js';
import { limiter } from '#actors/limiter/contract.js';
import { STORE_WAIT_MAX_MS } from '#actors/limiter/shared-budget.js';
import type { FailureClass } from '#http/callers/failure-classes.js';
import { ActorHost } from '#runtime/actors/actor-host.js';
import { clientOf } from '#runtime/actors/contract.js';
import { isFailure } from '#runtime/failure.js';
import { silentLog } from '#runtime/log/log.js';
import { systemRandom } from '#runtime/random.js';
import { type Clock, systemClock } from '#runtime/time/clock.js';
import { matches } from '../../fixtures/match.js';
import { PATIENT_HOST_CLOCK, patientClock } from '../../fixtures/patience.js';
import { openDatabases } from '../../fixtures/postgres/database.js';
import { holdLocks } from '../../fixtures/postgres/held-locks.js';
import { openPatientStore, openStore, until } from '../../fixtures/postgres/stores.js';

const cluster = await openDatabases();
t.teardown(() => cluster.stop());

const ADDRESS = '2001:db8::/64';
/** The limiter's timeouts are fractions of a second. */
const PATIENT = patientClock({ fromMs: 0, times: 50 });
/** How long a statement waits for a lock before it fails. */
const LOCK_WAIT_MS = 3_000;

interface Limiter {
  fail(address?: string, failureClass?: FailureClass): Promise<string>;
  facts(): LimiterFacts;
}

async function openLimiter(
  t: Test,
  url: string,
  clock: Clock,
  open = openPatientStore,
): Promise<Limiter> {
  const environment = { store: open(t, url), clock, random: systemRandom, log: silentLog };
  const host = new ActorHost([limiterActor(environment)], {
    ...environment,
    clock: PATIENT_HOST_CLOCK,
    onExhausted: () => undefined,
  });
  await host.open();
  t.teardown(() => host.close());
  const client = clientOf(limiter, host.localRef(limiter.name));
  return {
    fail: (address = ADDRESS, failureClass = 'device') =>
      new Promise((resolve) => {
        client.failed(
          { class: failureClass, address },
          { answered: (answer) => resolve(isFailure(answer) ? answer.failure : String(answer)) },
        );
      }),
    facts: () => host.snapshots()[0]!.facts as unknown as LimiterFacts,
  };
}

function countWithinBudget(outcomes: readonly string[]): number {
  return outcomes.filter((outcome) => outcome === 'within_budget').length;
}

t.test('one address that fails on three replicas concurrently has one budget', async (t) => {
  const { url, sql } = await cluster.database();
  const limiters = await Promise.all([1, 2, 3].map(() => openLimiter(t, url, PATIENT)));
  const one = async (limiter: Limiter): Promise<string[]> => {
    const outcomes: string[] = [];
    for (let i = 0; i < 20; i += 1) outcomes.push(await limiter.fail());
    return outcomes;
  };
  const outcomes = (await Promise.all(limiters.map(one))).flat();
  t.equal(countWithinBudget(outcomes), 10);
  t.equal(outcomes.filter((outcome) => outcome === 'too_many_failures').length, 50);
  const rows = await sql(
    'SELECT key, count::int, expires_at - now() AS left, ' +
      "expires_at BETWEEN now() AND now() + interval '1 minute' AS inside FROM halo_counters",
  );
  matches(t, rows, [{ key: `auth-failures/device/${ADDRESS}`, inside: true }]);
  t.ok(Number(rows[0]!['count']) <= 13, `${rows[0]!['count']} writes`);
  t.ok(limiters.every((limiter) => limiter.facts().storeErrors === 0));
});

t.test('concurrent failures of many addresses neither deadlock nor mix counts', async (t) => {
  const { url } = await cluster.database();
  const limiters = await Promise.all([1, 2, 3].map(() => openLimiter(t, url, PATIENT)));
  const addresses = Array.from({ length: 40 }, (_, i) => `192.0.2.${i}`);
  const within = new Map(addresses.map((address) => [address, 0]));
  const one = async (limiter: Limiter, order: readonly string[]): Promise<void> => {
    for (let round = 0; round < 6; round += 1) {
      const outcomes = await Promise.all(order.map((address) => limiter.fail(address)));
      for (const [index, address] of order.entries()) {
        if (outcomes[index] === 'within_budget') within.set(address, within.get(address)! + 1);
      }
    }
  };
  await Promise.all(
    limiters.map((limiter, i) => one(limiter, i === 1 ? addresses.toReversed() : addresses)),
  );
  t.strictSame([...new Set(within.values())], [10], 'each address failed 18 times');
  t.ok(limiters.every((limiter) => limiter.facts().storeErrors === 0));
});

t.test('a lock on the counters delays no response, and the late count applies', async (t) => {
  const { url } = await cluster.database();
  const clock = { ...PATIENT };
  const [a, b] = await Promise.all([
    openLimiter(t, url, PATIENT),
    openLimiter(t, url, clock, openStore),
  ]);
  t.equal(await b!.fail('192.0.2.9'), 'within_budget', 'the connection is open');
  for (let i = 0; i < 10; i += 1) t.equal(await a!.fail(), 'within_budget');
  const release = await holdLocks(t, url, 'SELECT 1 FROM halo_counters FOR UPDATE');
  // From here on, the shipped timeouts apply.
  clock.schedule = systemClock.schedule;
  const beganMs = systemClock.monotonicMs();
  t.equal(await b!.fail(), 'within_budget', 'by the local count');
  const tookMs = systemClock.monotonicMs() - beganMs;
  const isBounded = tookMs >= STORE_WAIT_MAX_MS - 50 && tookMs < 0.8 * LOCK_WAIT_MS;
  t.ok(isBounded, `${Math.round(tookMs)} ms`);
  t.equal(b!.facts().storeErrors, 1);
  await release();
  await until('the late count blocks', () => b!.facts().blocked === 1);
  t.equal(await b!.fail(), 'too_many_failures');
});

t.test('waiting for a lock does not shorten a row’s lifetime', async (t) => {
  const { url, sql } = await cluster.database();
  const store = openPatientStore(t, url);
  await sql("INSERT INTO halo_counters VALUES ('k', 7, now())");
  const release = await holdLocks(t, url, 'SELECT 1 FROM halo_counters FOR UPDATE');
  const ttlMs = 400;
  const releaseWhenItWaits = async (): Promise<void> => {
    await until('the count waits for the lock', async () => {
      const waiting = await sql(`SELECT 1 FROM pg_stat_activity
        WHERE datname = current_database() AND wait_event_type = 'Lock'`);
      return waiting.length >= 1;
    });
    await sql("INSERT INTO halo_device_seen VALUES ('until then', clock_timestamp())");
    await release();
  };
  const [counted] = await Promise.all([
    store.count([{ key: 'k', delta: 1, ttlMs }]),
    releaseWhenItWaits(),
  ]);
  t.equal(counted.get('k')!.value, 1);
  const [ends] = await sql(`
    SELECT c.expires_at - interval '400 ms' >= seen_at AS counted
    FROM halo_counters c, halo_device_seen`);
  t.strictSame(ends, { counted: true });
});
