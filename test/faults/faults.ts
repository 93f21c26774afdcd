/** The kinds of fault, and how each is injected and ended. */
import { pause } from '../fixtures/programs/halo-server.js';
import type { Dice } from '../simulation/dice.js';
import type { Replica, Site } from './site.js';

/** The parameters of one injected fault. */
export interface Injection {
  readonly site: Site;
  /** The target, for faults that hit a replica. */
  readonly replica: Replica;
  readonly holdMs: number;
  /** For the fault's other random choices. */
  readonly dice: Dice;
}

interface Fault {
  /** Relative probability of being chosen. */
  readonly weight: number;
  /** The kind of target. Two faults in one round never share a target. */
  readonly hits: 'replica' | 'database';
  /** Injects the fault, and resolves when it has ended. */
  inject(injection: Injection): Promise<void>;
}

async function held(start: () => void, holdMs: number, end: () => void): Promise<void> {
  start();
  await pause(holdMs);
  end();
}

const killed: Fault = {
  weight: 3,
  hits: 'replica',
  inject: ({ replica }) => replica.whileExcused(() => replica.replace('SIGKILL')),
};

const restarted: Fault = {
  weight: 2,
  hits: 'replica',
  inject: ({ replica }) => replica.whileExcused(() => replica.replace('SIGTERM')),
};

const stopped: Fault = {
  weight: 4,
  hits: 'replica',
  inject: ({ replica, holdMs }) =>
    replica.whileExcused(() =>
      held(
        () => replica.server.signal('SIGSTOP'),
        holdMs,
        () => replica.server.signal('SIGCONT'),
      ),
    ),
};

/** Resets the replica's database connections repeatedly. */
const cut: Fault = {
  weight: 3,
  hits: 'replica',
  inject: async ({ replica, dice }) => {
    const times = dice.whole(1, 8);
    for (let time = 0; time < times; time += 1) {
      replica.proxy.cut();
      await pause(dice.between(0, 100));
    }
  },
};

const refused: Fault = {
  weight: 2,
  hits: 'replica',
  inject: ({ replica: { proxy }, holdMs }) =>
    held(
      () => proxy.refuse(),
      holdMs,
      () => proxy.heal(),
    ),
};

const silent: Fault = {
  weight: 2,
  hits: 'replica',
  inject: ({ replica: { proxy }, holdMs }) =>
    held(
      () => proxy.goSilent(),
      holdMs,
      () => proxy.heal(),
    ),
};

/** Half-open connections: existing ones drop all traffic, and new ones work. */
const halfOpen: Fault = {
  weight: 3,
  hits: 'replica',
  inject: async ({ replica: { proxy }, holdMs }) => {
    proxy.loseConnections();
    await pause(holdMs);
  },
};

const slow: Fault = {
  weight: 2,
  hits: 'replica',
  inject: ({ replica: { proxy }, holdMs, dice }) =>
    held(
      () => proxy.delay(dice.between(5, 250)),
      holdMs,
      () => proxy.heal(),
    ),
};

/** A commit succeeds, but its response is lost. */
const commitResponsesLost: Fault = {
  weight: 3,
  hits: 'replica',
  inject: ({ replica: { proxy }, holdMs, dice }) => {
    const committing = new WeakSet<object>();
    return held(
      () => {
        proxy.watch((chunk, link) => {
          if (chunk.includes('COMMIT')) committing.add(link);
          return 'pass';
        });
        proxy.watchResponses((_chunk, link) =>
          committing.delete(link) && dice.chance(0.3) ? 'cut' : 'pass',
        );
      },
      holdMs,
      () => proxy.heal(),
    );
  },
};

const databaseKilled: Fault = {
  weight: 2,
  hits: 'database',
  inject: async ({ site, holdMs }) => {
    await site.primary.kill();
    await pause(holdMs / 2);
    await site.primary.start();
  },
};

const databaseRestarted: Fault = {
  weight: 2,
  hits: 'database',
  inject: ({ site, dice }) => site.primary.restart(dice.chance(0.5) ? 'fast' : 'immediate'),
};

const databaseStopped: Fault = {
  weight: 2,
  hits: 'database',
  inject: ({ site, holdMs }) =>
    held(
      () => site.primary.pause(),
      holdMs,
      () => site.primary.resume(),
    ),
};

const sessionsEnded: Fault = {
  weight: 3,
  hits: 'database',
  inject: async ({ site, dice }) => {
    const share = dice.pick([0.3, 1]);
    await site.primary.sql(
      `SELECT pg_terminate_backend(pid) FROM pg_stat_activity
       WHERE usename = 'halo_serving' AND random() < ${share}`,
    );
  },
};

/** The old primary keeps running and serving its existing connections. */
const failover: Fault = {
  weight: 3,
  hits: 'database',
  inject: ({ site }) => site.failOver(),
};

/** Offsets range from the first byte to beyond the largest page of a catch-up read. */
const BROKEN_WITHIN_BITS = 20;

/** Breaks connections at a random byte offset, in either direction, even mid-message. */
const truncated: Fault = {
  weight: 3,
  hits: 'replica',
  inject: ({ replica: { proxy }, holdMs, dice }) =>
    held(
      () =>
        proxy.breakWithin({
          afterBytes: () => Math.floor(2 ** dice.between(0, BROKEN_WITHIN_BITS)) - 1,
          towards: dice.pick(['server', 'client']),
          how: dice.pick(['cut', 'lose']),
        }),
      holdMs,
      () => proxy.heal(),
    ),
};

/** Points the pooler at another server with the same schema. Connections opened then stay there. */
const poolerMisrouted: Fault = {
  weight: 3,
  hits: 'database',
  inject: async ({ site, holdMs }) => {
    for (const { pooler } of site.replicas) await pooler?.misroute(holdMs);
  },
};

/** Keyed by the names that a schedule prints. */
export const FAULTS = {
  'replica killed': killed,
  'replica restarted': restarted,
  'replica stopped': stopped,
  'replica connections reset': cut,
  'replica refused': refused,
  'replica blackholed': silent,
  'replica half-open': halfOpen,
  'replica latency': slow,
  'commit responses lost': commitResponsesLost,
  'database killed': databaseKilled,
  'database restarted': databaseRestarted,
  'database stopped': databaseStopped,
  'sessions terminated': sessionsEnded,
  'failover with the old primary running': failover,
  'replica connections truncated': truncated,
  'pooler misrouted': poolerMisrouted,
} satisfies Readonly<Record<string, Fault>>;

export type FaultName = keyof typeof FAULTS;
