/** Counts what requests and idle replicas send to PostgreSQL. */
import { randomInt } from 'node:crypto';
import { setTimeout as wait } from 'node:timers/promises';
import { READ_LEASE_MS } from '#runtime/streams/freshness.js';
import type { DistantDatabase, SentStatement } from '#test/fixtures/postgres/distant-database.js';

/** How long a request's background work, such as chaining, takes to start. */
const QUIET_MS = 3 * READ_LEASE_MS;
/** Three ticks of the chainer, which checks the log in full after its last record. */
const IDLE_AFTER_MS = 6_000;
/** Stops waiting for silence, which a long delay can make rare. */
const QUIET_WAITS_MAX = 10;
/** A hook's record in the activity log races with its response, which does not wait for it. */
const UNAWAITED = /^halo_calls?_/;

export interface RequestWork {
  readonly roundTrips: number;
  readonly statements: readonly string[];
}

/**
 * The work of a request without contention. Background work and stalls can only add to the counts,
 * so each is the least of `samples` requests.
 */
export async function workOfRequest(
  network: DistantDatabase,
  samples: number,
  send: () => Promise<unknown>,
): Promise<RequestWork> {
  const all: SentStatement[][] = [];
  while (all.length < samples) {
    // Keeps the samples from falling into step with a poll.
    await wait(randomInt(QUIET_MS));
    await untilQuiet(network);
    all.push((await network.during(send)).filter(({ name }) => !UNAWAITED.test(name)));
  }
  const [fewest = []] = all.toSorted((one, other) => one.length - other.length);
  return {
    roundTrips: Math.min(...all.map((sent) => roundTripsOf(sent, network.roundTripMs))),
    statements: fewest.map(({ name }) => name),
  };
}

/** The most statements of which each was sent at least a round trip after the one before. */
function roundTripsOf(statements: readonly SentStatement[], roundTripMs: number): number {
  let roundTrips = 0;
  let answeredAtMs = 0;
  for (const { atMs } of statements) {
    if (atMs < answeredAtMs) continue;
    roundTrips += 1;
    answeredAtMs = atMs + roundTripMs;
  }
  return roundTrips;
}

async function untilQuiet(network: DistantDatabase): Promise<void> {
  for (let waits = 0; waits < QUIET_WAITS_MAX; waits += 1) {
    const statements = await network.during(() => wait(QUIET_MS));
    if (statements.length === 0) return;
  }
}

/** The statements a second of all replicas together, and of each name. */
export async function idleRates(
  network: DistantDatabase,
  durationMs: number,
): Promise<{ total: number; byName: Record<string, number> }> {
  await wait(Math.min(durationMs, IDLE_AFTER_MS));
  const startMs = performance.now();
  const statements = await network.during(() => wait(durationMs));
  const share = 1000 / (performance.now() - startMs);
  const byName: Record<string, number> = {};
  for (const { name } of statements) byName[name] = (byName[name] ?? 0) + share;
  return { total: statements.length * share, byName };
}
