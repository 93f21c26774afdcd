/** Checks shared by several scenarios, based on observations from outside the replicas. */
import type { Replica } from '../faults/site.js';
import { pause } from '../fixtures/programs/halo-server.js';
import type { Dice } from '../simulation/dice.js';
import type { Findings, Guarantee, Timed } from './guarantees.js';
import { writeUnder } from './old-fence.js';
import { FaultNotInjected, LEASE_TTL_MS, type Stage } from './stage.js';
import type { LeaseRow } from './watcher.js';

/** The context of a running scenario. */
export interface ScenarioRun {
  readonly stage: Stage;
  readonly dice: Dice;
  /** Names the scenario and its round. */
  readonly where: string;
  readonly findings: Findings;
}

const LEASE_WITHIN_MS = LEASE_TTL_MS + 1_000;
const SERVICE_WITHIN_MS = 15_000;
const POLL_MS = 10;

/**
 * Waits for the condition, and checks the time since `fromMs` against the limit. Machine stalls
 * extend the wait.
 */
export async function checkWithin(
  { stage, findings, where }: ScenarioRun,
  guarantee: Guarantee,
  { what, withinMs, fromMs }: Pick<Timed, 'what' | 'withinMs'> & { readonly fromMs: number },
  condition: () => boolean | Promise<boolean>,
): Promise<{ readonly isTrue: boolean; readonly tookMs: number }> {
  for (;;) {
    const isTrue = await condition();
    const tookMs = performance.now() - fromMs;
    const stalledMs = stage.stalls.since(fromMs);
    if (isTrue || tookMs - stalledMs > withinMs) {
      const description = isTrue ? what : `still waiting for ${what}`;
      findings.timed(guarantee, where, { what: description, tookMs, withinMs, stalledMs });
      return { isTrue, tookMs };
    }
    await pause(POLL_MS);
  }
}

/** The leases that a replica holds, with their rows. */
export function leasesOf({ watcher, replicaOf }: Stage, replica: Replica): [string, LeaseRow][] {
  return [...(watcher.last?.leases ?? [])].filter(
    ([, { holder, remainingMs }]) => remainingMs > 0 && replicaOf(holder) === replica.name,
  );
}

/** The leases that other replicas took over, and the slowest takeover time. */
export interface TakenOver {
  readonly leases: readonly [string, LeaseRow][];
  readonly tookMs: number;
}

/** Resolves when each lease has a new holder or its time limit has passed. */
export async function checkTakeovers(
  scenario: ScenarioRun,
  leases: readonly [string, LeaseRow][],
  fromMs: number,
): Promise<TakenOver> {
  if (leases.length === 0)
    throw new FaultNotInjected('the leader had lost its leases before the fault');
  const results = await Promise.all(
    leases.map(([lease, { token }]) => {
      const isTaken = (): boolean => {
        const held = scenario.stage.watcher.last?.leases.get(lease);
        return held !== undefined && held.token > token && held.remainingMs > 0;
      };
      const timed = { what: `another holder of ${lease}`, withinMs: LEASE_WITHIN_MS, fromMs };
      return checkWithin(scenario, 'leases fail over', timed, isTaken);
    }),
  );
  return {
    leases: leases.filter((_, index) => results[index]?.isTrue),
    tookMs: Math.round(Math.max(...results.map(({ tookMs }) => tookMs))),
  };
}

/** Checks that storage rejects a write with each old fencing token. */
export async function checkOldFences(
  { stage, findings, where }: ScenarioRun,
  { leases }: TakenOver,
): Promise<void> {
  for (const [lease, { holder, token }] of leases) {
    const code = await writeUnder(stage.site.halo.database.url, { lease, holder, token });
    if (code !== undefined && code !== 'fenced') continue;
    const fault =
      code === undefined ? `${lease} accepted the old fencing token ${token}` : undefined;
    findings.tested('stale leaders are fenced', where, fault);
  }
}

/** Checks that the audit log keeps growing, even if the failed replica held the drain lock. */
export async function checkAuditAppends(
  scenario: ScenarioRun,
  { name }: Replica,
  withinMs: number,
): Promise<void> {
  const { watcher, site } = scenario.stage;
  const other = site.replicas.find((one) => one.name !== name);
  const fromMs = performance.now();
  // Lets appends that were in flight during the fault finish.
  await pause(100);
  const head = watcher.last?.headSeq ?? -1;
  // All clients may be waiting for the failed replica, so create an audit event here.
  void other?.server
    .admin('POST', '/api/v1/enrollment-tokens', { user: 'chaos' })
    .catch(() => undefined);
  const grows = (): boolean => (watcher.last?.headSeq ?? -1) > head;
  const timed = { what: `a record after ${head}`, withinMs, fromMs };
  await checkWithin(scenario, 'audit appends resume', timed, grows);
}

/** Checks each replica directly, so that failover to another cannot hide an outage. */
export async function checkService(scenario: ScenarioRun): Promise<void> {
  const fromMs = performance.now();
  await Promise.all(
    scenario.stage.site.replicas.map((replica) => {
      const timed = { what: `${replica.name} to recover`, withinMs: SERVICE_WITHIN_MS, fromMs };
      return checkWithin(scenario, 'service recovers automatically', timed, () => serves(replica));
    }),
  );
}

/** Whether the replica reports ready and serves a read and a write. */
async function serves({ server }: Replica): Promise<boolean> {
  const calls = [
    server.call('GET', '/readyz'),
    server.admin('GET', '/api/v1/devices?limit=1'),
    server.admin('POST', '/api/v1/enrollment-tokens', { user: 'chaos' }),
  ];
  const answers = await Promise.allSettled(calls);
  return answers.every((one) => one.status === 'fulfilled' && one.value.status < 300);
}
