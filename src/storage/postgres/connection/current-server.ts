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

/** One start of one server. */
export interface ServerRun {
  /** The same for all copies that replication makes; 0 where the server does not tell. */
  readonly system: bigint;
  /** The timeline, and the time of the start in ms below it. */
  readonly age: bigint;
}

/** Enough for the ms until the year 2109; two million timelines are above them. */
const START_BITS = 42n;
const [SYSTEM, AGE] = [0, 1];

/** With it a later timeline is always the greater age. */
export function serverRun(system: bigint, timeline: number, startMs: number): ServerRun {
  return { system, age: (BigInt(timeline) << START_BITS) | BigInt(startMs) };
}

/** When it was started, on its own clock. */
export function startMsOf({ age }: ServerRun): number {
  return Number(BigInt.asUintN(Number(START_BITS), age));
}

/** A thread's view of it. */
export class CurrentServer {
  private readonly words: BigInt64Array;

  constructor(readonly memory = new SharedArrayBuffer(2 * BigInt64Array.BYTES_PER_ELEMENT)) {
    this.words = new BigInt64Array(memory);
  }

  /** The one that is current now; of age 0 while none is known. */
  get run(): ServerRun {
    return { system: Atomics.load(this.words, SYSTEM), age: Atomics.load(this.words, AGE) };
  }

  /** Whether what was asked of that run still counts; true while none was known. */
  is(run: ServerRun): boolean {
    return run.age === 0n || isSame(run, this.run);
  }

  /** For a new connection: it may lead to a newer server, and all others are then obsolete. */
  accept(run: ServerRun): void {
    Atomics.compareExchange(this.words, SYSTEM, 0n, run.system);
    for (;;) {
      const { system, age } = this.run;
      if (system !== run.system || age > run.age) throw refused(isNewer(this.run, run));
      if (Atomics.compareExchange(this.words, AGE, age, run.age) === age) return;
    }
  }

  /** For the probe: the name leads there now. */
  follow(run: ServerRun): void {
    if (isNewer(this.run, run)) throw refused(true);
    // Meanwhile nothing is current, rather than a mixture of the two.
    if (this.run.system !== run.system) Atomics.store(this.words, AGE, 0n);
    Atomics.store(this.words, SYSTEM, run.system);
    Atomics.store(this.words, AGE, run.age);
  }
}

/** Two servers that start in the same ms are none that take each other's place. */
export function isSame(one: ServerRun, other: ServerRun): boolean {
  return one.system === other.system && one.age === other.age;
}

/** Whether one was promoted after the other, of two copies. */
export function isNewer(one: ServerRun, other: ServerRun): boolean {
  return one.system === other.system && one.age >> START_BITS > other.age >> START_BITS;
}

/** For whoever asked something on a connection to a server that is not current any more. */
export function serverMovedError(): StoreError {
  return new StoreError('store_unavailable', 'The database has moved to another server.');
}

function refused(isOld: boolean): StoreError {
  const message = isOld
    ? 'The database URL points to an old primary: a newer one was seen earlier.'
    : 'The database URL now points to a different server.';
  return new StoreError('store_unavailable', message);
}
