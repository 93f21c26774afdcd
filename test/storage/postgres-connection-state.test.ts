/** The state machine for keeping database connections: all transitions and rules. */
import t from 'tap';
import {
  type ConnectionEvent,
  type ConnectionState,
  LOGIN_STATES,
  nextState,
  rulesOf,
  WRITE_STATES,
} from '#storage/postgres/connection/connection-state.js';
import { CurrentServer, serverRun } from '#storage/postgres/connection/current-server.js';

type Writes = ConnectionState['writes'];
type Logins = ConnectionState['logins'];

/** The next `writes`, from unknown, working, failing and shutting-down. */
const WRITE_TRANSITIONS: readonly (readonly [ConnectionEvent, readonly Writes[]])[] = [
  ['ping-committed', ['working', 'working', 'working', 'working']],
  ['ping-failed', ['failing', 'failing', 'failing', 'failing']],
  ['ping-refused', ['shutting-down', 'shutting-down', 'shutting-down', 'shutting-down']],
  ['connected', ['unknown', 'working', 'failing', 'failing']],
];

/** The next `logins`, from any state. */
const LOGIN_TRANSITIONS: readonly (readonly [ConnectionEvent, Logins])[] = [
  ['login-accepted', 'accepted'],
  ['password-rejected', 'wrong-password'],
  ['slots-exhausted', 'no-slot'],
];

/** The rules that are true in each state. */
const RULES: Record<Writes, Record<Logins, readonly string[]>> = {
  unknown: { accepted: [], 'wrong-password': [], 'no-slot': [] },
  working: {
    accepted: ['isWritable'],
    'wrong-password': ['isWritable', 'isIrreplaceable'],
    'no-slot': ['isWritable', 'isIrreplaceable'],
  },
  failing: { accepted: [], 'wrong-password': [], 'no-slot': [] },
  'shutting-down': {
    accepted: ['disconnects'],
    'wrong-password': ['disconnects'],
    'no-slot': ['disconnects'],
  },
};

const IDLE_MAX_MS: Record<Logins, number> = {
  accepted: 60_000,
  'wrong-password': Number.POSITIVE_INFINITY,
  'no-slot': 5_000,
};

for (const [index, writes] of WRITE_STATES.entries()) {
  for (const logins of LOGIN_STATES) {
    t.test(`the state with writes ${writes} and logins ${logins}`, async (t) => {
      const standby = 'present';
      const state = { writes, logins, standby } as const;
      for (const [event, next] of WRITE_TRANSITIONS) {
        t.strictSame(nextState(state, event), { writes: next[index], logins, standby }, event);
      }
      for (const [event, next] of LOGIN_TRANSITIONS) {
        t.strictSame(nextState(state, event), { writes, logins: next, standby }, event);
      }
      t.equal(rulesOf(state).idleMaxMs, IDLE_MAX_MS[logins]);
      const active = Object.entries(rulesOf(state)).filter(([, value]) => value === true);
      t.strictSame(
        active.map(([name]) => name),
        RULES[writes][logins],
      );
    });
  }
}

t.test('only a ping that commits shows that the standby is back', async (t) => {
  const current = new CurrentServer();
  current.dispatch('standby-awaited');
  for (const [event] of [...WRITE_TRANSITIONS.slice(1), ...LOGIN_TRANSITIONS]) {
    current.dispatch(event);
    t.equal(current.rules.awaitsStandby, true, event);
  }
  current.dispatch('ping-committed');
  t.equal(current.rules.awaitsStandby, false);
});

t.test('threads that share the memory share the state', async (t) => {
  const probe = new CurrentServer();
  const thread = new CurrentServer(probe.memory);
  t.strictSame(
    thread.rules,
    rulesOf({ writes: 'unknown', logins: 'accepted', standby: 'present' }),
  );
  probe.dispatch('slots-exhausted');
  probe.dispatch('ping-committed');
  t.strictSame(thread.rules, rulesOf({ writes: 'working', logins: 'no-slot', standby: 'present' }));
  probe.dispatch('ping-refused');
  t.equal(thread.rules.disconnects, true);
  thread.accept(serverRun(1n, 1, 1));
  t.equal(probe.rules.disconnects, false, 'a new connection ends the shutdown for all');
});
