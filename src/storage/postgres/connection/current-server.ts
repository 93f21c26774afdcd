/**
 * Tracks, in shared memory, which database server this process's connections point to. After a
 * failover, the old primary may keep responding on existing connections without seeing revocations
 * made elsewhere. A connection is therefore valid only while it points to the current server: the
 * newest that any thread or the probe has seen.
 *
 * A promotion starts a new timeline, so the copy with the higher timeline is newer. Servers with
 * the same timeline, or unrelated servers, cannot be ordered; there the probe follows the host
 * name, because its connections are always new.
 */
import { StoreError } from '../../store-error.js';
import {
  type ConnectionEvent,
  type ConnectionRules,
  type ConnectionState,
  LOGIN_STATES,
  nextState,
  rulesOf,
  STANDBY_STATES,
  WRITE_STATES,
} from './connection-state.js';
import { KNOWN_ADDRESSES_BYTES, KnownAddresses } from './known-addresses.js';

/** Identifies one run of a server, from its start to its stop. */
export interface ServerRun {
  /**
   * The system identifier, which all replication copies share; 0 if the server does not expose it.
   */
  readonly system: bigint;
  /** The timeline in the high bits, and the start time in milliseconds in the low bits. */
  readonly age: bigint;
}

/** Enough for milliseconds until the year 2109, leaving room for two million timelines. */
const START_BITS = 42n;
const SYSTEM = 0;
const AGE = 1;
const STATE = 2;
const WORDS = 3;
const WORDS_BYTES = WORDS * BigInt64Array.BYTES_PER_ELEMENT;

/** Every state, numbered for shared memory. The first is the initial one. */
const STATES: readonly ConnectionState[] = WRITE_STATES.flatMap((writes) =>
  LOGIN_STATES.flatMap((logins) => STANDBY_STATES.map((standby) => ({ writes, logins, standby }))),
);
/** Computed once, because every catch-up read consults them. */
const RULES = STATES.map(rulesOf);

/** A later timeline always has a greater `age`. */
export function serverRun(system: bigint, timeline: number, startMs: number): ServerRun {
  return { system, age: (BigInt(timeline) << START_BITS) | BigInt(startMs) };
}

/** The server's start time, on its own clock. */
export function startMsOf({ age }: ServerRun): number {
  return Number(BigInt.asUintN(Number(START_BITS), age));
}

export class CurrentServer {
  readonly addresses: KnownAddresses;
  private readonly words: BigInt64Array;

  constructor(readonly memory = new SharedArrayBuffer(WORDS_BYTES + KNOWN_ADDRESSES_BYTES)) {
    this.words = new BigInt64Array(memory, 0, WORDS);
    this.addresses = new KnownAddresses(memory, WORDS_BYTES);
  }

  /** `age` is 0 until a server is known. */
  get run(): ServerRun {
    return { system: Atomics.load(this.words, SYSTEM), age: Atomics.load(this.words, AGE) };
  }

  /** The rules of the process's current `ConnectionState`. */
  get rules(): ConnectionRules {
    return RULES[Number(Atomics.load(this.words, STATE))] as ConnectionRules;
  }

  /** The only way to change the state. Atomic across threads. */
  dispatch(event: ConnectionEvent): void {
    for (;;) {
      const word = Atomics.load(this.words, STATE);
      const { writes, logins, standby } = nextState(STATES[Number(word)] as ConnectionState, event);
      const next = STATES.findIndex(
        (one) => one.writes === writes && one.logins === logins && one.standby === standby,
      );
      if (Atomics.compareExchange(this.words, STATE, word, BigInt(next)) === word) return;
    }
  }

  /** Whether results from that run are still valid. True for the unknown run, with `age` 0. */
  is(run: ServerRun): boolean {
    return run.age === 0n || isSame(run, this.run);
  }

  /**
   * Checks a new connection. Throws for an older or unrelated server; a newer one becomes current.
   */
  accept(run: ServerRun): void {
    this.dispatch('connected');
    Atomics.compareExchange(this.words, SYSTEM, 0n, run.system);
    for (;;) {
      const { system, age } = this.run;
      if (system !== run.system || age > run.age) throw wrongServerError(isNewer(this.run, run));
      if (Atomics.compareExchange(this.words, AGE, age, run.age) === age) return;
    }
  }

  /**
   * For the probe: makes the server that the host name now points to current, unless it is older.
   */
  follow(run: ServerRun): void {
    if (isNewer(this.run, run)) throw wrongServerError(true);
    // Clear `age` first, so that no reader sees a mix of the two servers.
    if (this.run.system !== run.system) Atomics.store(this.words, AGE, 0n);
    Atomics.store(this.words, SYSTEM, run.system);
    Atomics.store(this.words, AGE, run.age);
  }
}

/** Assumes that a server and its replacement do not start in the same millisecond. */
export function isSame(one: ServerRun, other: ServerRun): boolean {
  return one.system === other.system && one.age === other.age;
}

/** Whether both are copies of one database, and `one` has the later timeline. */
export function isNewer(one: ServerRun, other: ServerRun): boolean {
  return one.system === other.system && one.age >> START_BITS > other.age >> START_BITS;
}

export function serverMovedError(): StoreError {
  return new StoreError('store_unavailable', 'The database has moved to another server.');
}

function wrongServerError(isOld: boolean): StoreError {
  const message = isOld
    ? 'The database URL points to an old primary: a newer one was seen earlier.'
    : 'The database URL now points to a different server.';
  return new StoreError('store_unavailable', message);
}
