/** The kinds of fault, and how each is injected and ended. */
import type { TcpProxy } from '../fixtures/http/tcp-proxy.js';
import type { PostgresServer } from '../fixtures/postgres/server.js';
import { pause } from '../fixtures/programs/halo-server.js';
import type { Dice } from '../simulation/dice.js';
import { type Fault, held, requireEffect } from './injection.js';
import { passwordChanged, slotsExhausted, smartShutdown, writesFrozen } from './maintenance.js';
import { servingSessions } from './site.js';
import { commitsSlow, networkDelayed, networkStalls } from './slowness.js';

/** A process that is running responds sooner. */
const SILENT_FOR_MS = 200;

/** Whether the call stays without a response. */
function hangs(call: Promise<unknown>): Promise<boolean> {
  const ended = Promise.allSettled([call]).then(() => false);
  return Promise.race([ended, pause(SILENT_FOR_MS).then(() => true)]);
}

function replacedAfter(signal: 'SIGKILL' | 'SIGTERM', weight: number): Fault {
  return {
    weight,
    hits: 'replica',
    inject: async ({ replica }) => {
      const { server } = replica;
      await replica.whileExcused(() => replica.replace(signal));
      await requireEffect(() => server.exited);
    },
  };
}

const stopped: Fault = {
  weight: 4,
  hits: 'replica',
  inject: ({ replica, holdMs }) =>
    replica.whileExcused(() =>
      held(holdMs, {
        start: () => replica.server.signal('SIGSTOP'),
        effect: () => hangs(replica.server.call('GET', '/healthz')),
        end: () => replica.server.signal('SIGCONT'),
      }),
    ),
};

/** Repeats `disrupt`, because it does nothing while the replica has no connections. */
function untilDisrupted(proxy: TcpProxy, disrupt: () => void): Promise<void> {
  const before = proxy.disruptions;
  return requireEffect(() => {
    if (proxy.disruptions === before) disrupt();
    return proxy.disruptions > before;
  });
}

/** Resets the replica's database connections repeatedly. */
const cut: Fault = {
  weight: 3,
  hits: 'replica',
  inject: async ({ replica: { proxy }, dice }) => {
    await untilDisrupted(proxy, () => proxy.cut());
    for (let more = dice.whole(0, 7); more > 0; more -= 1) {
      await pause(dice.between(0, 100));
      proxy.cut();
    }
  },
};

/** Half-open connections: existing ones drop all traffic, and new ones work. */
const halfOpen: Fault = {
  weight: 3,
  hits: 'replica',
  inject: async ({ replica: { proxy }, holdMs }) => {
    await untilDisrupted(proxy, () => proxy.loseConnections());
    await pause(holdMs);
  },
};

/** A fault between a replica and the database, which lasts until the proxy is healed. */
function networkFault(weight: number, start: (proxy: TcpProxy, dice: Dice) => void): Fault {
  return {
    weight,
    hits: 'replica',
    inject: ({ replica: { proxy }, holdMs, dice }) => {
      const before = proxy.disruptions;
      return held(holdMs, {
        start: () => start(proxy, dice),
        effect: () => proxy.disruptions > before,
        end: () => proxy.heal(),
      });
    },
  };
}

/** Offsets range from the first byte to beyond the largest page of a catch-up read. */
const BROKEN_WITHIN_BITS = 20;

/** Breaks connections at a random byte offset, in either direction, even mid-message. */
const truncated = networkFault(3, (proxy, dice) =>
  proxy.breakWithin({
    afterBytes: () => Math.floor(2 ** dice.between(0, BROKEN_WITHIN_BITS)) - 1,
    towards: dice.pick(['server', 'client']),
    how: dice.pick(['cut', 'lose']),
  }),
);

/**
 * The two kinds of commit on the wire: one statement, by its name or, behind a pooler, its text;
 * and a transaction's COMMIT, whose terminator distinguishes it from READ COMMITTED.
 */
const COMMITS = [['halo_commit_if_', 'WITH checked AS MATERIALIZED'], ['COMMIT\0']];
/** ReadyForQuery outside a transaction, which the server sends once the commit is complete. */
const COMMIT_COMPLETE = 'Z\0\0\0\x05I';

/** Commits of both kinds succeed, but their responses are lost. */
const commitResponsesLost: Fault = {
  weight: 3,
  hits: 'replica',
  inject: ({ replica: { proxy }, holdMs, dice }) => {
    const committing = new WeakMap<object, readonly string[]>();
    const lost = new Set<readonly string[]>();
    const effect = (): boolean => lost.size === COMMITS.length;
    const start = (): void => {
      proxy.watch((chunk, link) => {
        const kind = COMMITS.find((marks) => marks.some((mark) => chunk.includes(mark)));
        if (kind !== undefined && !committing.has(link)) committing.set(link, kind);
        return 'pass';
      });
      proxy.watchResponses((chunk, link) => {
        const kind = committing.get(link);
        if (kind === undefined || !chunk.includes(COMMIT_COMPLETE)) return 'pass';
        committing.delete(link);
        // One of each kind comes first, because constant resets would keep the rarer kind away.
        if (effect() ? !dice.chance(0.3) : lost.has(kind)) return 'pass';
        lost.add(kind);
        return 'cut';
      });
    };
    return held(holdMs, { start, effect, end: () => proxy.heal() });
  },
};

async function restarting(server: PostgresServer, restart: () => Promise<void>): Promise<void> {
  const { pid } = server;
  await restart();
  await requireEffect(() => server.pid !== pid);
}

const databaseKilled: Fault = {
  weight: 2,
  hits: 'database',
  inject: ({ site: { primary }, holdMs }) =>
    restarting(primary, async () => {
      await primary.kill();
      await pause(holdMs / 2);
      await primary.start();
    }),
};

const databaseRestarted: Fault = {
  weight: 2,
  hits: 'database',
  inject: ({ site: { primary }, dice }) =>
    restarting(primary, () => primary.restart(dice.chance(0.5) ? 'fast' : 'immediate')),
};

const databaseStopped: Fault = {
  weight: 2,
  hits: 'database',
  inject: ({ site: { primary }, holdMs }) =>
    held(holdMs, {
      start: () => primary.pause(),
      effect: () => hangs(primary.sql('SELECT 1')),
      end: () => primary.resume(),
    }),
};

const sessionsEnded: Fault = {
  weight: 3,
  hits: 'database',
  inject: ({ site, dice }) => {
    const share = dice.pick([0.3, 1]);
    return requireEffect(async () => (await site.endSessions(share)) > 0);
  },
};

/** The old primary keeps running and serving its existing connections. */
const failover: Fault = {
  weight: 3,
  hits: 'database',
  inject: async ({ site }) => {
    await site.failOver();
    await requireEffect(async () => (await servingSessions(site.primary)) > 0);
  },
};

/** Points the pooler at another server with the same schema. Connections opened then stay there. */
const poolerMisrouted: Fault = {
  weight: 3,
  hits: 'database',
  inject: async ({ site, holdMs }) => {
    const pooler = site.replicas.at(-1)?.pooler;
    if (pooler === undefined) throw new Error('This fault needs pgbouncer to be installed.');
    await held(holdMs, {
      start: () => pooler.misroute(),
      effect: () => pooler.isMisrouted(),
      end: () => pooler.restoreRoute(),
    });
  },
};

/** Keyed by the names that a schedule prints. */
export const FAULTS = {
  'replica killed': replacedAfter('SIGKILL', 3),
  'replica restarted': replacedAfter('SIGTERM', 2),
  'replica stopped': stopped,
  'replica connections reset': cut,
  'replica refused': networkFault(2, (proxy) => proxy.refuse()),
  'replica blackholed': networkFault(2, (proxy) => proxy.goSilent()),
  'replica half-open': halfOpen,
  'replica latency': networkFault(2, (proxy, dice) => proxy.delay(dice.between(5, 250))),
  'commit responses lost': commitResponsesLost,
  'database killed': databaseKilled,
  'database restarted': databaseRestarted,
  'database stopped': databaseStopped,
  'sessions terminated': sessionsEnded,
  'failover with the old primary running': failover,
  'replica connections truncated': truncated,
  'pooler misrouted': poolerMisrouted,
  'password changed': passwordChanged,
  'connection slots exhausted': slotsExhausted,
  'writes frozen': writesFrozen,
  'smart shutdown': smartShutdown,
  'network delayed': networkDelayed,
  'network stalls': networkStalls,
  'commits slow': commitsSlow,
} satisfies Readonly<Record<string, Fault>>;

export type FaultName = keyof typeof FAULTS;
