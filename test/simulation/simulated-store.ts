/**
 * Wraps the model store as a networked server that can be slow, down, restored, unreachable, or
 * disconnected before or after a commit. The model still holds the data.
 */

import { DEVICES_STREAM } from '#actors/devices/views/state.js';
import { GATEWAYS_STREAM } from '#actors/gateways/views/state.js';
import type { Random } from '#runtime/random.js';
import { type Clock, delay } from '#runtime/time/clock.js';
import type {
  CatchUp,
  Changes,
  Committed,
  Locked,
  Position,
  SharedRevision,
  StoredRecord,
  UnitOfWork,
} from '#storage/store.js';
import { StoreError } from '#storage/store-error.js';
import type { Dice } from './dice.js';
import { EvidenceLog } from './evidence-check.js';
import { type ModelBackup, ModelDatabase } from './model/model-database.js';
import { type ModelHooks, type ModelOperation, ModelStore } from './model/model-store.js';
import type { StoreFaults } from './settings.js';
import { DevicesLog } from './view-check.js';

/** Storage rejects names that contain this, like text that a database cannot store. */
export const UNSTORABLE = 'unstorable';

/** The model database with the run's page size, and a log of all writes for the checks. */
export class SimulatedDatabase extends ModelDatabase {
  /**
   * The revision counter. All replicas share it, which no real shared backend could do, so that the
   * cache's fast path is tested across replicas.
   */
  private readonly word = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  readonly log = new DevicesLog();
  readonly evidenceLog = new EvidenceLog();

  constructor(
    clock: Clock,
    random: Random,
    private readonly pageMax: number,
  ) {
    super(clock, random);
  }

  override catchUp(position: Position, limit = this.pageMax): CatchUp {
    return super.catchUp(position, limit);
  }

  /** Throws for a position from another history. */
  revisionOf(position: Position): SharedRevision | undefined {
    const isNewest = super.catchUp(position, 1).records.length === 0;
    return isNewest ? { word: this.word, value: Atomics.load(this.word, 0) } : undefined;
  }

  override replaceEpoch(seenEpoch: string): string {
    Atomics.add(this.word, 0, 1);
    return super.replaceEpoch(seenEpoch);
  }

  override commit(unit: UnitOfWork, decide: (locked: Locked) => Changes): Committed {
    let changes: Changes = {};
    const committed = super.commit(unit, (locked) => {
      changes = decide(locked);
      return changes;
    });
    Atomics.add(this.word, 0, 1);
    this.log.note(committed.records);
    this.evidenceLog.note(changes);
    return committed;
  }

  override restore(backup: ModelBackup): void {
    Atomics.add(this.word, 0, 1);
    super.restore(backup);
    const records: StoredRecord[] = [];
    this.replay([DEVICES_STREAM, GATEWAYS_STREAM], (page) => void records.push(...page));
    this.evidenceLog.restored(records);
  }
}

/** The storage server: its data, its fault settings, and whether it is running. */
export class StoreServer {
  down = false;
  private backup: ModelBackup | undefined;

  constructor(
    readonly database: SimulatedDatabase,
    readonly clock: Clock,
    readonly dice: Dice,
    public storeFaults: StoreFaults,
  ) {}

  stop(): void {
    this.down = true;
  }

  /** Restarts without data loss. */
  start(): void {
    this.down = false;
    this.database.restart();
  }

  takeBackup(): void {
    this.backup = this.database.takeBackup();
  }

  get hasBackup(): boolean {
    return this.backup !== undefined;
  }

  /** Restarts from the backup. */
  startRestored(): void {
    if (this.backup === undefined) throw new Error('there is no backup');
    this.down = false;
    this.database.restore(this.backup);
  }
}

/** The thread that storage responses are delivered to. */
export interface StoreClient {
  /** The thread's own clock, so that nothing is delivered while it is suspended. */
  readonly clock: Clock;
  /** Whether late responses apply to this client. */
  readonly late: boolean;
  /** Pauses the thread's process for a while. */
  pause(): void;
  /** Limits injected bugs, so that the process does not exit. */
  mayHaveBug(): boolean;
}

/** One thread's connection. */
export class SimulatedStore extends ModelStore {
  constructor(
    private readonly server: StoreServer,
    client: StoreClient,
  ) {
    super(server.database, hooksOf(server, client));
  }

  /** As with the file backend, available only when catch-up reads are synchronous. */
  revisionOf(position: Position): SharedRevision | undefined {
    const { database, storeFaults, down } = this.server;
    return storeFaults.synchronousCatchUps && !down ? database.revisionOf(position) : undefined;
  }

  override commit(unit: UnitOfWork, decide: (locked: Locked) => Changes): Promise<Committed> {
    const { dice } = this.server;
    return super.commit(unit, (locked) => {
      const changes = decide(locked);
      if (changes.appends?.some(({ body }) => body.includes(UNSTORABLE))) {
        throw new StoreError('write_refused', 'A text cannot be stored.');
      }
      if (dice.chance(this.server.storeFaults.breakChance)) throw unavailable();
      return changes;
    });
  }
}

function hooksOf(server: StoreServer, client: StoreClient): ModelHooks {
  const { dice } = server;
  const before = async (operation: ModelOperation): Promise<void> => {
    // A read that was sent executes even if its sender is paused. A commit needs the sender.
    await delay(operation === 'commit' ? client.clock : server.clock, latencyMs(server));
    if (server.down || dice.chance(server.storeFaults.refuseChance)) throw unavailable();
    if (
      operation === 'catchUp' &&
      dice.chance(server.storeFaults.bugChance) &&
      client.mayHaveBug()
    ) {
      throw new TypeError('a bug that the simulation made');
    }
  };
  const after = async (operation: ModelOperation): Promise<void> => {
    if (dice.chance(server.storeFaults.pauseAfterChance)) client.pause();
    await delay(client.clock, latencyMs(server) + (client.late ? lateMs(server) : 0));
    if (!server.down && !dice.chance(server.storeFaults.loseChance)) return;
    if (operation !== 'commit') throw unavailable();
    throw new StoreError('outcome_unknown', 'The connection broke during the commit.');
  };
  const isSynchronous = (operation: ModelOperation): boolean =>
    operation === 'catchUp' && server.storeFaults.synchronousCatchUps;
  return {
    before: (operation) => {
      if (!isSynchronous(operation)) return before(operation);
      if (server.down) throw unavailable();
    },
    after: (operation) => (isSynchronous(operation) ? undefined : after(operation)),
  };
}

/** One-way network latency, including the server's processing time. */
function latencyMs({ dice, storeFaults }: StoreServer): number {
  if (dice.chance(storeFaults.slowChance)) return dice.between(0, storeFaults.slowMaxMs);
  return dice.between(0, storeFaults.delayMaxMs);
}

function lateMs({ dice, storeFaults }: StoreServer): number {
  return dice.chance(storeFaults.lateChance) ? dice.between(0, storeFaults.lateMaxMs) : 0;
}

function unavailable(): StoreError {
  return new StoreError('store_unavailable', 'The store cannot be reached.');
}
