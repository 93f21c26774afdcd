/**
 * The audit chainer makes the audit log tamper-evident. Other actors commit their audit events to
 * an outbox; this actor moves them into the log (it drains the outbox), where each record is signed
 * and contains the hash of the one before it (it is chained).
 *
 * Owns this replica's writes to the end of the audit log: it chains events from the outbox, one
 * transaction per batch, and writes checkpoints, key rotations and accepted restores. There is no
 * leader: each drain tries the lock on the log's head, and gives up if another replica has it. With
 * the file backend, commits chain their own events, which leaves only the signed statements.
 *
 * Calls: `contract.ts`. Statements are in `statements.ts`. Reads are served from storage, not from
 * memory (`checked-reads.ts`). It also verifies the log (`verification.ts`).
 *
 * A crash loses nothing, because pending events stay in the outbox. An event that cannot be chained
 * stops the drain, is reported with its row and is retried on each tick; it is never skipped.
 *
 * Bounds: `DRAIN_BATCH_MAX` events per transaction, and the constants below.
 */

import { type ActorDefinition, BURST_DEPTH, MustReopen } from '#runtime/actors/actor.js';
import type { WriteOf } from '#runtime/actors/contract.js';
import {
  type PlainParts,
  type PlainReads,
  type PlainWrites,
  plainActor,
  type RunWrite,
} from '#runtime/actors/plain-actor.js';
import { CodedError, toFailure } from '#runtime/failure.js';
import { problemError } from '#runtime/problem.js';
import { repeat, type Timer } from '#runtime/time/clock.js';
import { requireKey } from '#storage/chain-linker.js';
import { DRAIN_BATCH_MAX, type EvidenceStore } from '#storage/evidence-store.js';
import { auditChainer } from './contract.js';
import type { AuditChainerEnvironment } from './environment.js';
import { auditProblems } from './problems.js';
import { CheckedReads } from './reading/checked-reads.js';
import { Indexing } from './reading/indexing.js';
import { SameRequests } from './reading/same-requests.js';
import { AuditState } from './state.js';
import { isAnotherChain, requirePublished } from './verification/published.js';
import { isChanged } from './verification/record-checks.js';
import { LogVerification } from './verification/verification.js';
import { acceptLosses } from './writing/accept-loss.js';
import { DrainPace } from './writing/drain-pace.js';
import { ReplicaAuditor } from './writing/replica-auditor.js';
import { settle } from './writing/settle.js';
import { Statements } from './writing/statements.js';

/** The tick interval. Each tick also chains the events that other processes enqueued. */
const TICK_MS = 2_000;
/** How often to check for events that this process enqueued. Under load, `DrainPace` skips some. */
const WAKE_MS = 50;
/** The limit on the final drain at shutdown. Another replica or the next start chains the rest. */
const LAST_DRAIN_MAX_MS = 2_000;
/** Write batches are small, because statements are rare. */
const BOUNDS = {
  readLane: { depthMax: BURST_DEPTH, operatorReserve: 0 },
  writeLane: { depthMax: BURST_DEPTH, operatorReserve: 0 },
  writeBatchMax: 64,
  backgroundPeriodMs: TICK_MS,
} satisfies ActorDefinition['bounds'];

export function auditChainerActor(environment: AuditChainerEnvironment): ActorDefinition {
  const { recorder, replica } = environment.chaining;
  const auditor = new ReplicaAuditor(environment.store, recorder, replica);
  return plainActor(auditChainer, () => new AuditChainer(environment, auditor), BOUNDS);
}

class AuditChainer implements PlainParts<typeof auditChainer, SameRequests> {
  private readonly chain: EvidenceStore;
  private readonly verified: LogVerification;
  private readonly indexing: Indexing;
  private readonly statements: Statements;
  private readonly checkedReads: CheckedReads;
  private wake: Timer | undefined;
  private seen = 0;
  private readonly pace = new DrainPace();
  private draining: Promise<void> | undefined;
  private readonly known = new AuditState();
  /** The head hash at which this replica was last confirmed to have the current signing key. */
  private keyKnownAt: string | undefined;
  /** The `idleMark` from before the last full tick, unless something has failed since. */
  private idleMark: string | undefined;
  private isRecording = false;
  private closed = false;
  private sameReads = new SameRequests();

  constructor(
    private readonly environment: AuditChainerEnvironment,
    private readonly auditor: ReplicaAuditor,
  ) {
    const { store, log, chaining, clock } = environment;
    this.chain = store.evidence;
    this.indexing = new Indexing(store.evidence, clock, log);
    const { pool, keyring } = chaining;
    this.verified = new LogVerification({ store: store.evidence, pool, keyring, clock, log });
    this.statements = new Statements(environment, this.known, this.verified);
    this.checkedReads = new CheckedReads(store.evidence, this.verified);
  }

  async open(): Promise<void> {
    const { chaining, clock, log } = this.environment;
    chaining.allow(false);
    await this.requireKey().catch(async (error: unknown) => {
      // Start anyway, because kills must work with a broken log. Their events wait in the outbox.
      if (!hasCode(error, 'damaged') && !(await this.isKeyHidden(error))) throw error;
    });
    await this.startRecording().catch((error: unknown) => {
      // Start anyway: `acceptRestore` is a call to this actor, and a full disk may get space.
      const isDiskFull = error instanceof CodedError && error.condition === 'disk_full';
      if (!isDiskFull && !hasCode(error, auditProblems.chain_rewound.code)) throw error;
      this.reportFailure(error);
    });
    if (await isAnotherChain(this.chain, chaining.published)) {
      log.warn(
        {},
        'The published checkpoints belong to other audit logs; this log is new to this replica.',
      );
    }
    await this.refreshBacklog();
    this.wake = repeat(clock, WAKE_MS, () => this.drainIfEnqueued());
    this.verified.start();
  }

  /** Starts a read batch. No state is cached, so this only ends the sharing of identical reads. */
  refresh(): void {
    this.sameReads = new SameRequests();
  }

  readonly reads: PlainReads<typeof auditChainer> = {
    find: (name) => this.sameReads.once('find', name, () => this.checkedReads.find(name)),
    page: (query) => this.sameReads.once('page', query, () => this.checkedReads.page(query)),
    tail: (query) => this.sameReads.once('tail', query, () => this.checkedReads.tail(query)),
    records: (query) =>
      this.sameReads.once('records', query, () => this.chain.page(query.afterSeq, query.limit)),
  };

  readonly writes: PlainWrites<typeof auditChainer, SameRequests> = {
    checkpoint: (statement, sameWrites) =>
      sameWrites.once('checkpoint', statement, () => this.statements.checkpoint(statement)),
    rotateKey: (request) => this.statements.rotateKey(request),
    acceptRestore: async (statement) => {
      const record = await this.statements.acceptRestore(statement);
      await this.startRecording();
      return record;
    },
    acceptLoss: ({ by }) => {
      const { store, chaining } = this.environment;
      return acceptLosses(store, chaining.recorder, by);
    },
    noteExport: (note) => this.auditor.exported(note).then(() => null),
    noteTokens: (change) => this.auditor.tokensChanged(change).then(() => null),
  };

  /** Runs the writes in order. Unlike in `oneByOne`, an unexpected error restarts the actor. */
  async runBatch(
    batch: readonly WriteOf<typeof auditChainer>[],
    run: RunWrite<typeof auditChainer, SameRequests>,
  ): Promise<readonly unknown[]> {
    const results: unknown[] = [];
    const sameWrites = new SameRequests();
    for (const write of batch) {
      try {
        results.push(await run(write, sameWrites));
      } catch (error) {
        if (!(error instanceof CodedError)) throw error;
        results.push(toFailure(error));
      }
    }
    return results;
  }

  /**
   * Runs the tick. Errors are logged and reported, except a missing key, which reopens the actor.
   */
  async background(): Promise<void> {
    try {
      // The full tick reports whatever keeps the mark from being read.
      const mark = await this.chain.idleMark?.().catch(() => undefined);
      if (mark !== undefined && mark === this.idleMark) return await this.idleTick();
      this.idleMark = mark;
      await this.tick().finally(() => this.refreshBacklog());
      await this.indexing.indexForTick(() => this.closed);
      if (this.indexing.hasFailed) this.idleMark = undefined;
    } catch (error) {
      if (hasCode(error, 'signing_key_missing') && !(await this.isKeyHidden(error))) {
        this.environment.chaining.allow(false);
        throw new MustReopen('This replica lacks the audit log’s signing key.', error);
      }
      this.reportFailure(error);
    }
  }

  private async tick(): Promise<void> {
    const head = await this.chain.head();
    if (head.hash !== this.keyKnownAt) await this.requireKey();
    if (!this.isRecording) await this.startRecording();
    // After a restore, the newest checkpoint may be gone and another one due.
    if (await this.auditor.noticeRestore()) {
      this.statements.forgetLastCheckpoint();
      this.verified.startOver();
    }
    await this.verified.checkRewind();
    await this.drain();
    this.known.stopped = '';
  }

  /** The parts of a tick that depend on the time, or on what only this replica knows. */
  private async idleTick(): Promise<void> {
    await this.verified.checkRewind();
    await this.requirePublished();
    await this.statements.checkpointIfDue();
  }

  /**
   * Lets this process record audit events. The file backend chains them on commit, so there it
   * first checks that no published checkpoint is lost.
   */
  private async startRecording(): Promise<void> {
    if (this.chain.mode === 'direct') await this.requirePublished();
    this.environment.chaining.allow(true);
    // A failure here is retried on the next tick.
    await this.auditor.started();
    await this.auditor.noticeRestore();
    this.isRecording = true;
    this.known.stopped = '';
  }

  /**
   * Counts the pending events. This runs even after a failed tick, because a growing backlog
   * reveals that chaining has stopped.
   */
  private async refreshBacklog(): Promise<void> {
    try {
      this.known.lagRecords = await this.chain.pending();
    } catch (error) {
      this.known.lagRecords = null;
      throw error;
    }
  }

  async close(isReplaced: boolean): Promise<void> {
    if (this.closed) return;
    this.closed = true;
    this.wake?.cancel();
    this.verified.close();
    if (isReplaced || this.wake === undefined || !this.isRecording) return;
    try {
      const stopped = await this.auditor.stopped();
      await this.requirePublished();
      // Wait until the stop event is chained. The replica that holds the head lock may be stopping
      // too, and may have read the outbox before the event was written.
      const settled = settle(this.chain, [stopped], this.environment.clock);
      await Promise.race([settled, this.timeout(LAST_DRAIN_MAX_MS)]);
    } catch (error) {
      this.reportFailure(error);
    }
    this.environment.chaining.allow(false);
  }

  inspect(): Readonly<Record<string, unknown>> {
    return { ...this.known.facts(this.chain.mode, this.verified.upTo, this.verified.state) };
  }

  /** Whether the key only seems to be missing, because the record that names it was changed. */
  private async isKeyHidden(error: unknown): Promise<boolean> {
    if (!hasCode(error, 'signing_key_missing')) return false;
    const [newest] = await this.chain.pageBack(Number.MAX_SAFE_INTEGER, 1).catch(() => []);
    return isChanged(newest);
  }

  private async drainIfEnqueued(): Promise<void> {
    const enqueued = this.environment.chaining.enqueued();
    if (enqueued === this.seen || this.closed) return;
    if (!this.pace.isDue(this.environment.clock.monotonicMs())) return;
    this.seen = enqueued;
    await this.drain().catch((error: unknown) => this.reportFailure(error));
  }

  /** Drains until the outbox is empty or another replica is chaining. Never runs concurrently. */
  private drain(): Promise<void> {
    if (this.chain.mode === 'direct') return this.statements.checkpointIfDue();
    this.draining ??= this.drainAll().finally(() => {
      this.draining = undefined;
    });
    return this.draining;
  }

  private async drainAll(): Promise<void> {
    const startMs = this.environment.clock.monotonicMs();
    await this.requirePublished();
    let events = 0;
    for (;;) {
      const result = await this.chain.drain(DRAIN_BATCH_MAX);
      if (result.kind === 'busy') break;
      events += result.events;
      this.known.head = result.head;
      this.known.chained(result.events);
      await this.statements.checkpointIfDue();
      if (result.events < DRAIN_BATCH_MAX) break;
    }
    if (events > 0) this.pace.drained(events, startMs);
    this.known.stopped = '';
  }

  /** Throws without the current signing key, since this replica could then chain nothing. */
  private async requireKey(): Promise<void> {
    const { keyring, keyFile = 'The key file' } = this.environment.chaining;
    const head = await requireKey(this.chain, keyring).catch((error: unknown) => {
      if (!hasCode(error, 'signing_key_missing')) throw error;
      const message =
        `${keyFile} lacks the key that signs this audit log. Restore the original file from a ` +
        'backup or another replica, and restart.';
      throw problemError(auditProblems.signing_key_missing, message);
    });
    this.known.head = head;
    this.keyKnownAt = head.hash;
  }

  private requirePublished(): Promise<void> {
    return requirePublished(this.chain, this.environment.chaining.published);
  }

  private reportFailure(error: unknown): void {
    this.idleMark = undefined;
    const { code, message } =
      error instanceof CodedError ? error : { code: 'internal_error', message: String(error) };
    if (!this.known.failed(code, message)) return;
    this.environment.log.error({ code, error: message }, 'Audit events are not being chained.');
  }

  private timeout(ms: number): Promise<void> {
    return new Promise((resolve) => this.environment.clock.schedule(resolve, ms));
  }
}

function hasCode(error: unknown, code: string): boolean {
  return error instanceof CodedError && error.code === code;
}
