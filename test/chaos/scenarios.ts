/**
 * The failure scenarios. Each confirms that its fault occurred: it resolves with a description of
 * what it observed, or throws `FaultNotInjected`.
 */
import pg from 'pg';
import type { Replica } from '../faults/site.js';
import { eventually, pause } from '../fixtures/programs/halo-server.js';
import {
  checkAuditAppends,
  checkOldFences,
  checkTakeovers,
  checkWithin,
  leasesOf,
  type ScenarioRun,
  type TakenOver,
} from './checks.js';
import { GUARANTEES, type Guarantee, stallNote } from './guarantees.js';
import { rollbackInterrupted } from './rollback.js';
import {
  CONTROLLER_LEASE,
  FaultNotInjected,
  LEASE_TTL_MS,
  SINK_LEASE,
  type Stage,
} from './stage.js';

type Scenario = (scenario: ScenarioRun) => Promise<string>;

const CHAIN_WITHIN_MS = 3_000;
/**
 * The same limit for a paused leader. Longer, because PostgreSQL takes two seconds to end its
 * transaction.
 */
const CHAIN_STOPPED_MS = 5_000;
/** A delivery takes a few milliseconds, and the next starts a second later. */
const BETWEEN_MS = 150;
/** Deliveries occur about once a second. */
const DELIVERY_WITHIN_MS = 5_000;
/** A replica reports not ready within three seconds. The rest allows for a busy machine. */
const NOTICED_WITHIN_MS = 10_000;
/** Two database probe intervals, so that at least one probe falls within the outage. */
const OUTAGE_MS = 1_000;
/** A holder renews after a third of the TTL, and trusts its lease for two thirds. */
const RENEWED_WITHIN_MS = LEASE_TTL_MS / 3;
const HOUR_MS = 3_600_000;
/** A kill's lifetime, and the tolerances for its expiration. */
const KILL_ENDS_MS = 2_000;
const KILL_EARLY_MS = 500;
const KILL_LATE_MS = 5_000;

const killed: Scenario = async (scenario) => {
  const { stage, dice } = scenario;
  const lease = dice.pick([CONTROLLER_LEASE, SINK_LEASE]);
  await pause(dice.between(0, 500));
  const { replica } = await stage.leader(lease);
  const held = leasesOf(stage, replica);
  let taken: TakenOver | undefined;
  await replica.whileExcused(async () => {
    const killedMs = performance.now();
    const how = await replica.server.stop('SIGKILL');
    try {
      if (how !== 'SIGKILL') throw new FaultNotInjected(`the leader exited with ${how}`);
      const chainCheck = checkAuditAppends(scenario, replica, CHAIN_WITHIN_MS);
      taken = await checkTakeovers(scenario, held, killedMs);
      await chainCheck;
      await checkOldFences(scenario, taken);
    } finally {
      await startAgain(scenario, replica, 'SIGKILL');
    }
  });
  const until = `taken over in ${taken?.tookMs} ms`;
  return `${replica.name} died of SIGKILL with ${held.length} leases; ${until}`;
};

/** Holds the replica's next delivery so that it can be paused mid-request. False on timeout. */
async function deliveryUnderWay({ receiver }: Stage, replica: Replica): Promise<boolean> {
  const underWay = receiver.hold(replica.name).then(() => true);
  return Promise.race([underWay, pause(DELIVERY_WITHIN_MS).then(() => false)]);
}

/** Waits for a delivery to complete, which leaves a second with none in flight. */
async function betweenDeliveries({ receiver }: Stage, { name }: Replica): Promise<boolean> {
  const before = receiver.deliveries.length;
  const isNew = (): boolean =>
    receiver.deliveries.slice(before).some(({ replica }) => replica === name);
  const came = await eventually(isNew, DELIVERY_WITHIN_MS).catch(() => undefined);
  await pause(BETWEEN_MS);
  return came !== undefined;
}

/** Waits for the sink's new leader to advance the cursor. */
async function cursorMoves({ watcher }: Stage, before: number): Promise<void> {
  const moved = (): boolean => (watcher.last?.cursor ?? -1) > before;
  await eventually(moved, DELIVERY_WITHIN_MS).catch(() => undefined);
}

const stopped: Scenario = async (scenario) => {
  const { stage, dice } = scenario;
  const lease = dice.pick([CONTROLLER_LEASE, SINK_LEASE, SINK_LEASE]);
  await pause(dice.between(0, 500));
  const { replica } = await stage.leader(lease);
  const delivers = leasesOf(stage, replica).some(([name]) => name === SINK_LEASE);
  // Pauses during a held delivery or between two, so that no request is in transit to the sink.
  const inMiddle = lease === SINK_LEASE && (await deliveryUnderWay(stage, replica));
  const isQuiet = inMiddle || !delivers || (await betweenDeliveries(stage, replica));
  const held = leasesOf(stage, replica);
  const cursor = stage.watcher.last?.cursor ?? -1;
  let taken: TakenOver | undefined;
  await replica.whileExcused(async () => {
    const stoppedMs = performance.now();
    replica.server.signal('SIGSTOP');
    try {
      const chainCheck = checkAuditAppends(scenario, replica, CHAIN_STOPPED_MS);
      taken = await checkTakeovers(scenario, held, stoppedMs);
      await chainCheck;
      if (delivers) await cursorMoves(stage, cursor);
    } finally {
      // The replica reads this response when it resumes. Its cursor write must then be fenced.
      stage.receiver.answer(taken?.leases.length === held.length ? 204 : 503);
      const atMs = performance.now();
      if (!isQuiet) stage.continued.push({ replica: replica.name, atMs });
      replica.server.signal('SIGCONT');
    }
  });
  if (taken === undefined)
    throw new FaultNotInjected('no lease expired while its holder was paused');
  await checkOldFences(scenario, taken);
  const when = inMiddle ? ' in the middle of a delivery' : '';
  const whose = `${taken.leases.length} leases had moved`;
  return `${replica.name} was paused${when} until ${whose}, ${taken.tookMs} ms`;
};

const cutOff: Scenario = async (scenario) => {
  const { stage, dice } = scenario;
  const lease = dice.pick([CONTROLLER_LEASE, SINK_LEASE]);
  const how = dice.pick(['refused', 'silent'] as const);
  const { replica } = await stage.leader(lease);
  const held = leasesOf(stage, replica);
  const cutMs = performance.now();
  if (how === 'refused') replica.proxy.refuse();
  else replica.proxy.goSilent();
  try {
    const reaching = reaches(stage, replica);
    const taken = await checkTakeovers(scenario, held, cutMs);
    await checkOldFences(scenario, taken);
    if (await reaching)
      throw new FaultNotInjected('the database was reachable despite the partition');
    await pause(dice.between(0, 500));
    return `${replica.name}'s database connection was ${how}; taken over in ${taken.tookMs} ms`;
  } finally {
    replica.proxy.heal();
  }
};

/** Whether the database is reachable through the replica's proxy. */
async function reaches({ site }: Stage, { proxy }: Replica): Promise<boolean> {
  const { cluster, database } = site.halo;
  const connectionString = proxy.urlOf(cluster.server.superuserUrl(database.name));
  const client = new pg.Client({ connectionString, connectionTimeoutMillis: 500 });
  client.on('error', () => undefined);
  try {
    await client.connect();
    await client.end();
    return true;
  } catch {
    return false;
  }
}

const ENDS = ['stopped (fast)', 'stopped (immediate)', 'killed'] as const;

/** Stops PostgreSQL, awaits `meanwhile`, and starts it again. */
async function restart(
  { site }: Stage,
  how: (typeof ENDS)[number],
  meanwhile: () => Promise<unknown>,
): Promise<void> {
  const { server } = site.halo.cluster;
  const startedAt = async (): Promise<string> =>
    String((await server.sql('SELECT pg_postmaster_start_time()::text AS at'))[0]?.['at']);
  const before = await startedAt();
  if (how === 'killed') await server.kill();
  else await server.halt(how === 'stopped (fast)' ? 'fast' : 'immediate');
  try {
    await meanwhile();
  } finally {
    await server.start();
  }
  const after = await startedAt();
  if (before === after) throw new FaultNotInjected('PostgreSQL reports that it was not restarted');
}

/** Resolves when every replica reports not ready. */
async function allUnready({ site }: Stage): Promise<void> {
  const isUnready = async ({ server }: Replica): Promise<boolean> =>
    (await server.call('GET', '/readyz')).status !== 200;
  const noticing = site.replicas.map((replica) =>
    eventually(() => isUnready(replica), NOTICED_WITHIN_MS).catch(() => {
      throw new FaultNotInjected(
        `${replica.name} did not notice that its database was unavailable`,
      );
    }),
  );
  await Promise.all(noticing);
}

/** A brief outage, soon followed by one that lasts until every replica has noticed. */
const databaseRestarted: Scenario = async ({ stage, dice }) => {
  const hows = [dice.pick(ENDS), dice.pick(ENDS)] as const;
  await restart(stage, hows[0], () => pause(dice.between(0, 200)));
  await pause(dice.between(0, 1_000));
  await restart(stage, hows[1], () => Promise.all([allUnready(stage), pause(OUTAGE_MS)]));
  return `PostgreSQL was ${hows[0]}, then ${hows[1]} until every replica had noticed`;
};

/** Replaces the process with one whose clock is skewed, which later scenarios must tolerate. */
async function startAgain(
  { stage, dice }: ScenarioRun,
  replica: Replica,
  signal: 'SIGKILL' | 'SIGTERM',
): Promise<void> {
  const offsetMs = dice.pick([HOUR_MS, -HOUR_MS, 24 * HOUR_MS]);
  replica.environment = { HALO_CLOCK_OFFSET_MS: String(offsetMs), HALO_TEST_CLOCK: 'true' };
  await replica.whileExcused(() => replica.replace(signal));
  await stage.learnNames();
}

const clockSkewed: Scenario = async (scenario) => {
  const { stage, dice } = scenario;
  const { replicas } = stage.site;
  const isSkewed = ({ environment }: Replica): boolean => 'HALO_CLOCK_OFFSET_MS' in environment;
  if (!replicas.some(isSkewed)) await startAgain(scenario, dice.pick(replicas), 'SIGTERM');
  const replica = dice.pick(replicas.filter(isSkewed));
  const seenMs = await skewOf(replica);
  if (Math.abs(seenMs) < HOUR_MS / 2) {
    throw new FaultNotInjected(`its status shows a clock that is ${seenMs} ms off`);
  }
  await Promise.all([checkLeases(scenario), checkExpiry(scenario, replica)]);
  return `${replica.name}'s status shows a clock that is ${Math.round(seenMs / 1000)} s off`;
};

/** The replica's clock offset in ms, according to its status. */
async function skewOf({ server }: Replica): Promise<number> {
  const { json } = await server.admin('GET', '/v1/status');
  return Date.parse(json.time) - Date.now();
}

/** Checks that a lease stays with its holder despite clock skew. */
async function checkLeases({ stage, where, findings }: ScenarioRun): Promise<void> {
  const { held } = await stage.leader(CONTROLLER_LEASE);
  const fromMs = performance.now();
  await pause(1.5 * LEASE_TTL_MS);
  const later = stage.watcher.last?.leases.get(CONTROLLER_LEASE);
  const guarantee = 'clock skew has no effect';
  const stalledMs = stage.stalls.since(fromMs);
  if (later?.token === held.token && later.remainingMs > 0) findings.kept(guarantee, where);
  else {
    const fault = `the fencing token changed from ${held.token} to ${later?.token}`;
    // A stall that prevents renewal loses the lease regardless of clock skew.
    if (stalledMs < RENEWED_WITHIN_MS) findings.broken(guarantee, where, fault);
    else findings.inconclusive(guarantee, where, `${fault}, ${stallNote(stalledMs)}`);
  }
}

/** Checks that a kill created on the skewed replica expires on time on every replica. */
async function checkExpiry(scenario: ScenarioRun, skewed: Replica): Promise<void> {
  const { stage, where, dice, findings } = scenario;
  const guarantee = 'clock skew has no effect';
  const id = `chaos-${dice.whole(0, 1_000_000_000)}`;
  const endsAtMs = Date.now() + KILL_ENDS_MS;
  const endsMs = performance.now() + KILL_ENDS_MS;
  const body = { reason: 'chaos', expiresAt: new Date(endsAtMs).toISOString() };
  const made = await skewed.server.admin('PUT', `/api/v1/kill-list/agent/${id}`, body);
  if (made.status !== 200) {
    findings.broken(
      guarantee,
      where,
      `a kill with an expiration returned ${made.status} ${made.text}`,
    );
    return;
  }
  const checkReplica = async ({ name, server }: Replica): Promise<void> => {
    const isKilled = async (): Promise<boolean> => {
      const { status, json } = await server.admin('GET', '/api/v1/kill-list');
      return status !== 200 || json.entries.some((entry: { id: string }) => entry.id === id);
    };
    const isLifted = !(await isKilled());
    if (isLifted && performance.now() < endsMs - KILL_EARLY_MS) {
      findings.broken(guarantee, where, `${name} lifted a kill before it expired`);
    }
    const timed = {
      what: `the expiration of a kill on ${name}`,
      withinMs: KILL_LATE_MS,
      fromMs: endsMs,
    };
    await checkWithin(scenario, guarantee, timed, async () => !(await isKilled()));
  };
  await Promise.all(stage.site.replicas.map(checkReplica));
}

interface ScenarioEntry {
  readonly play: Scenario;
  readonly what: string;
  /** The guarantees that it tests in addition to those that every scenario tests. */
  readonly tests: readonly Guarantee[];
}

/** Keyed by the names that `--scenario` accepts. */
export const SCENARIOS = {
  'leader-killed': {
    play: killed,
    what: 'the leader is killed with SIGKILL',
    tests: ['leases fail over', 'audit appends resume'],
  },
  'leader-stopped': {
    play: stopped,
    what: 'the leader is paused until its lease expires, then resumed',
    tests: ['leases fail over', 'audit appends resume'],
  },
  'leader-cut-off': {
    play: cutOff,
    what: 'the leader is partitioned from the database',
    tests: ['leases fail over'],
  },
  'database-restarted': {
    play: databaseRestarted,
    what: 'PostgreSQL is stopped or killed, twice',
    tests: [],
  },
  'clock-skewed': {
    play: clockSkewed,
    what: 'a replica’s clock is skewed by hours',
    tests: ['clock skew has no effect'],
  },
  'rollback-interrupted': {
    play: rollbackInterrupted,
    what: 'the leader is killed or paused around a rollback’s side effects (only with --scenario)',
    tests: ['no rollback is lost', 'no pull request is duplicated'],
  },
} as const satisfies Readonly<Record<string, ScenarioEntry>>;

export type ScenarioName = keyof typeof SCENARIOS;

/** Runs only on request, because it takes twelve rounds to cover every case. */
export const ROLLBACK_SCENARIO: ScenarioName = 'rollback-interrupted';

/** Guarantees that only specific scenarios test. */
const SPECIAL: readonly Guarantee[] = Object.values(SCENARIOS).flatMap(({ tests }) => [...tests]);

/** The guarantees that these scenarios test. */
export function guaranteesOf(names: readonly ScenarioName[]): Guarantee[] {
  const special: readonly Guarantee[] = names.flatMap((name) => [...SCENARIOS[name].tests]);
  return (Object.keys(GUARANTEES) as Guarantee[]).filter(
    (guarantee) => !SPECIAL.includes(guarantee) || special.includes(guarantee),
  );
}
