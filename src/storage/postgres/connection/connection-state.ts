/**
 * The state machine that decides which database connections a process opens, keeps and closes.
 * Pure. The probe sends the events, `CurrentServer` shares the state between threads, and every
 * owner of a connection follows `rulesOf`.
 *
 * The state has three parts, because a server can commit on open connections while it rejects new
 * ones, and because a failed ping reveals nothing about logins or the standby.
 *
 * `writes` is the result of the last ping:
 * - unknown: there was no ping yet, or the process has no probe.
 * - working: it committed. Each thread keeps a reader and a writer open, even without traffic.
 * - failing: it failed. Connections open only on demand.
 * - shutting-down: the server refused it, and may be waiting for its clients to leave. Direct
 *   connections close. Any new connection proves that the server is back, and leads to `failing`.
 *
 * `logins` is the result of the probe's last login:
 * - accepted: a lost connection can be replaced.
 * - wrong-password: a closed connection could not be replaced, so all of them are kept.
 * - no-slot: the server is full. Unused connections close early, so that other clients can log in.
 *   Each thread keeps its reader and one writer.
 *
 * `standby` concerns synchronous replication (`standby.ts`):
 * - present: commits complete, or the database has no synchronous standby.
 * - missing: commits wait for it. Only a ping that commits ends this, since that proves that the
 *   standby has every earlier commit too.
 *
 * In every state, a connection to a replaced server is closed (`current-server.ts`). A brief DNS
 * failure causes no event, because new connections still open (`host-resolver.ts`).
 */

export const WRITE_STATES = ['unknown', 'working', 'failing', 'shutting-down'] as const;
export const LOGIN_STATES = ['accepted', 'wrong-password', 'no-slot'] as const;
export const STANDBY_STATES = ['present', 'missing'] as const;

export interface ConnectionState {
  readonly writes: (typeof WRITE_STATES)[number];
  readonly logins: (typeof LOGIN_STATES)[number];
  readonly standby: (typeof STANDBY_STATES)[number];
}

export type ConnectionEvent =
  | 'ping-committed'
  | 'ping-failed'
  /** The ping failed with an error that suggests a shutdown. */
  | 'ping-refused'
  | 'standby-awaited'
  | 'login-accepted'
  | 'password-rejected'
  | 'slots-exhausted'
  /** A direct connection opened outside the probe, on any thread. */
  | 'connected';

export function nextState(state: ConnectionState, event: ConnectionEvent): ConnectionState {
  switch (event) {
    case 'ping-committed':
      return { ...state, writes: 'working', standby: 'present' };
    case 'ping-failed':
      return { ...state, writes: 'failing' };
    case 'ping-refused':
      return { ...state, writes: 'shutting-down' };
    case 'connected':
      return state.writes === 'shutting-down' ? { ...state, writes: 'failing' } : state;
    case 'standby-awaited':
      return { ...state, standby: 'missing' };
    case 'login-accepted':
      return { ...state, logins: 'accepted' };
    case 'password-rejected':
      return { ...state, logins: 'wrong-password' };
    case 'slots-exhausted':
      return { ...state, logins: 'no-slot' };
  }
}

/** What the owners of connections do in one state. */
export interface ConnectionRules {
  /**
   * The server commits, so a fault concerns only one connection: a missing reader or writer is
   * opened, a write whose login is rejected waits for an open connection, and one that meets a
   * read-only connection runs again.
   */
  readonly isWritable: boolean;
  /**
   * A connection works but could not be replaced. The reader stays open after a failed statement,
   * and a thread without a reader or writer makes the replica unready.
   */
  readonly isIrreplaceable: boolean;
  /** A pool closes the connections that have been unused for this long, except its last. */
  readonly idleMaxMs: number;
  /** Direct connections close, so that they do not delay a shutdown. */
  readonly disconnects: boolean;
  /**
   * No write is sent. A pool keeps a connection whose statement has timed out, because its session
   * would outlast it, and must still count toward the pool's limit.
   */
  readonly awaitsStandby: boolean;
}

const IDLE_MAX_MS: Readonly<Record<ConnectionState['logins'], number>> = {
  /** Reconnecting takes milliseconds. */
  accepted: 60_000,
  'wrong-password': Number.POSITIVE_INFINITY,
  /** Long enough that steady traffic keeps the connections that it uses. */
  'no-slot': 5_000,
};

export function rulesOf({ writes, logins, standby }: ConnectionState): ConnectionRules {
  const isWritable = writes === 'working';
  return {
    isWritable,
    isIrreplaceable: isWritable && logins !== 'accepted',
    idleMaxMs: IDLE_MAX_MS[logins],
    disconnects: writes === 'shutting-down',
    awaitsStandby: standby === 'missing',
  };
}
