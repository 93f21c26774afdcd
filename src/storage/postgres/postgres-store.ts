/**
 * The storage interface on PostgreSQL (14 or newer), with one instance per thread. It owns one
 * connection for catch-up reads and a pool for everything else. It needs only a migrated database
 * and a role with SELECT, INSERT, UPDATE and DELETE.
 */

import type { LeaseRow } from '#runtime/leases/lease.js';
import type { Random } from '#runtime/random.js';
import type { Clock } from '#runtime/time/clock.js';
import type { ChainLinker, EvidenceStore } from '../evidence-store.js';
import { LostWritesError } from '../lost-writes.js';
import { OptimisticCommitter } from '../optimistic/committer.js';
import type { Sql } from '../sql.js';
import type {
  CatchUp,
  Changes,
  Committed,
  Count,
  Counted,
  DocumentKey,
  KeyValue,
  Locked,
  Position,
  Store,
  StoredDocument,
  StoredRecord,
  UnitOfWork,
  VacuumBlocker,
} from '../store.js';
import { evidenceStore } from './audit/chain.js';
import { type OutboxSeal, OutboxWriters } from './audit/outbox.js';
import { ConditionalCommit } from './conditional-commit.js';
import { clientConfig, type DatabaseAccess } from './connection/client-config.js';
import { CurrentServer } from './connection/current-server.js';
import { HostResolver, type LookupAll } from './connection/host-resolver.js';
import { Connections } from './connection/pool.js';
import { QueryTimeout } from './connection/query-timeout.js';
import { ConnectionUpkeep } from './connection/upkeep.js';
import { CatchUpReader } from './journal/catch-up-reader.js';
import { initialPosition } from './journal/journal.js';
import { replay } from './journal/replay.js';
import { count, getCounters, getLastSeen, recordLastSeen } from './tables/counters.js';
import { getDocuments, listDocuments } from './tables/documents.js';
import { keyValue } from './tables/key-value.js';
import { listLeases } from './tables/leases.js';
import { Epochs, sweep } from './tables/store-row.js';
import { UnitOfWorkRunner } from './unit-of-work.js';
import { findVacuumBlocker } from './vacuum-blocker.js';

export interface PostgresStoreOptions extends DatabaseAccess {
  /** The URL points to a transaction pooler: no named prepared statements or session settings. */
  readonly pooled: boolean;
  /** Bypasses the pooler for catch-up reads. Default: `url`. */
  readonly directUrl?: string;
  /** This thread's share of the process's connections, at least `CONNECTIONS_MIN`. */
  readonly connectionsMax: number;
  /** The process's shared `CurrentServer` memory. Without it, the store has its own. */
  readonly currentServer?: SharedArrayBuffer | undefined;
  readonly lookup?: LookupAll;
  /** Authenticates and links audit events. Without it, they are rejected. */
  readonly evidence?: {
    readonly seal: OutboxSeal;
    readonly linker: ChainLinker;
    readonly onEnqueued?: () => void;
  };
  readonly clock: Clock;
  readonly random: Random;
}

/** One for catch-up reads, and one for everything else. */
export const CONNECTIONS_MIN = 2;

/** Connects on first use. The constructor throws a `DatabaseError` for an invalid URL. */
export class PostgresStore implements Store {
  readonly backend = 'postgres';
  readonly isShared = true;
  readonly kv: KeyValue;
  readonly evidence: EvidenceStore;
  private readonly epochs: Epochs;
  private readonly watch: QueryTimeout;
  private readonly reader: CatchUpReader;
  private readonly connections: Connections;
  private readonly committer: OptimisticCommitter;
  /** Only in a process with a probe. */
  private readonly upkeep: ConnectionUpkeep | undefined;
  private closing: Promise<void> | undefined;

  constructor(options: PostgresStoreOptions) {
    const { connectionsMax, pooled, directUrl, evidence, clock, random, ...access } = options;
    const current = new CurrentServer(options.currentServer);
    if (connectionsMax < CONNECTIONS_MIN) {
      throw new RangeError(
        `Storage requires at least ${CONNECTIONS_MIN} connections, not ${connectionsMax}.`,
      );
    }
    const resolver = new HostResolver({ known: current.addresses, clock, lookup: options.lookup });
    const config = resolver.configure(clientConfig(access));
    const watch = new QueryTimeout(clock);
    this.watch = watch;
    const reading =
      directUrl === undefined
        ? { config, pooled }
        : {
            config: resolver.configure(clientConfig({ ...access, url: directUrl })),
            pooled: false,
          };
    this.reader = new CatchUpReader({ ...reading, clock, random, watch, current });
    const poolMax = connectionsMax - 1;
    this.connections = new Connections({
      config,
      connectionsMax: poolMax,
      pooled,
      watch,
      current,
    });
    if (options.currentServer !== undefined) {
      this.upkeep = new ConnectionUpkeep([this.reader, this.connections], current, clock);
    }
    this.epochs = new Epochs(this.connections, random);
    const outbox = new OutboxWriters(random, evidence?.seal, evidence?.onEnqueued);
    const runner = new UnitOfWorkRunner(this.connections, random, outbox, this.epochs);
    const conditional = new ConditionalCommit(this.connections, outbox, clock);
    this.committer = new OptimisticCommitter({
      estimate: () => conditional.estimate(),
      commitIf: (assumed, changes) => conditional.commitIf(assumed, changes),
      commitLocking: (work, decide) =>
        runner.run(work, (locked) => {
          conditional.observe(locked);
          return decide(locked);
        }),
    });
    this.kv = keyValue(this.connections);
    this.evidence = evidenceStore(this.connections, evidence?.linker);
  }

  get sql(): Sql {
    return this.connections;
  }

  facts(): Readonly<Record<string, number>> {
    return {
      dbOpenConnections: this.reader.open + this.connections.open,
      dbErrors: this.reader.errors + this.connections.errors,
      dbMissingConnections: this.upkeep?.missing ?? 0,
    };
  }

  replay(
    streams: readonly string[],
    onRecords: (records: readonly StoredRecord[]) => void,
  ): Promise<Position> {
    return replay(this.connections, streams, onRecords);
  }

  async position(): Promise<Position> {
    return (await this.reader.catchUp(initialPosition([]))).position;
  }

  catchUp(position: Position, documents?: readonly DocumentKey[]): Promise<CatchUp> {
    return this.reader.catchUp(position, documents);
  }

  commit(work: UnitOfWork, decide: (locked: Locked) => Changes): Promise<Committed> {
    return this.committer.commit(work, decide);
  }

  documents(keys: readonly DocumentKey[]): Promise<StoredDocument[]> {
    return getDocuments(this.connections, keys);
  }

  listDocuments(kind: string, afterId: string, limit: number): Promise<StoredDocument[]> {
    return listDocuments(this.connections, kind, afterId, limit);
  }

  counters(keys: readonly string[]): Promise<Map<string, number>> {
    return getCounters(this.connections, keys);
  }

  count(counts: readonly Count[]): Promise<Map<string, Counted>> {
    return count(this.connections, counts);
  }

  recordLastSeen(seenAtMs: ReadonlyMap<string, number>): Promise<void> {
    return recordLastSeen(this.connections, seenAtMs);
  }

  lastSeenOf(ids: readonly string[]): Promise<Map<string, number>> {
    return getLastSeen(this.connections, ids);
  }

  leases(): Promise<LeaseRow[]> {
    return listLeases(this.connections);
  }

  vacuumBlocker(): Promise<VacuumBlocker | undefined> {
    return findVacuumBlocker(this.connections);
  }

  sweep(limit: number): Promise<number> {
    return sweep(this.connections, limit);
  }

  replaceEpoch(seenEpoch: string, cause?: unknown): Promise<string> {
    return this.epochs.replaceUnlessEmpty(seenEpoch, cause instanceof LostWritesError);
  }

  close(): Promise<void> {
    if (this.closing === undefined) {
      this.upkeep?.stop();
      this.reader.close();
      this.closing = this.connections.close();
      this.watch.abandonAll();
    }
    return this.closing;
  }
}
