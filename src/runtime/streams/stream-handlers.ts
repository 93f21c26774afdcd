/**
 * Keeps an actor's in-memory state in step with its streams, which are append-only journals in
 * storage. It replays them at the start, reads new records once for all waiting calls (a catch-up
 * read), and commits all waiting writes in one transaction. The actor supplies its `behavior`: the
 * pure functions that apply a record and decide a write. Writes are decided on an overlay, a draft
 * of the state that is discarded if the commit fails.
 *
 * Invariants:
 * - Records read under the lock are applied before anything is decided. A decision is applied only
 *   after its commit. After an unknown outcome the cursor stays; the next catch-up resolves it.
 * - A write's deadline is checked under the lock: a caller that timed out may have written
 *   again since, and the late write must not undo the newer one.
 * - A batch that storage rejects is bisected until the offending write fails alone.
 * - On shared storage, a revocation is acknowledged after the commit wait (`freshness.ts`).
 */
import {
  type ActorCall,
  type ActorContext,
  type ActorHandlers,
  DEADLINE_EXCEEDED,
  MustReopen,
} from '../actors/actor.js';
import { CodedError, describe, isFailure, toFailure } from '../failure.js';
import type { Log } from '../log/log.js';
import { delay } from '../time/clock.js';
import { FollowedStreams } from './followed-streams.js';
import { COMMIT_WAIT_MS } from './freshness.js';
import { ScheduledWrites } from './scheduled-writes.js';
import { EMPTY_VIEWS } from './shared-view.js';
import type { AllowsStale, Overlay, StreamBehavior } from './stream-behavior.js';
import {
  HISTORY_CHANGED,
  type StoreTypes,
  type StreamCatchUp,
  type StreamStore,
  WRITE_REFUSED,
} from './stream-store.js';

const REPLAY_PROGRESS_RECORDS = 100_000;
/** Storage responses can arrive out of order by at most this much: it exceeds their timeouts. */
const REORDERED_MAX_MS = 10_000;
/** The page limit of one refresh. A view that is further behind is replayed instead. */
const CATCH_UP_PAGES_MAX = 1_000;
/**
 * How long catch-up reads may fail or hang before the replica is unready. Just over
 * `FRESHNESS_MAX_MS`, after which its state can authenticate no caller.
 */
const SILENCE_MAX_MS = 1_500;

/**
 * Runs a behavior on a store. A storage error is passed to the caller with its own code. A changed
 * history, or a record that cannot be applied, throws `MustReopen`. A write that storage rejects
 * even on its own is a bug, and fails with `internal_error`.
 */
export class StreamHandlers<State, T extends StoreTypes> implements ActorHandlers {
  /** The actor's state and cursors. They exist from the first complete replay until `close`. */
  private followed: FollowedStreams<State, T> | undefined;
  private storeTimeMs = 0;
  /** Monotonic time of the last successful catch-up. */
  private caughtUpMs = 0;
  /** When the last catch-up read began, if it succeeded and left nothing unread. */
  private completeSinceMs = Number.NEGATIVE_INFINITY;
  private replayedRecords = 0;
  /** The documents of the current read batch. Only one batch runs at a time. */
  private prefetched: T['documents'] | undefined;
  private readonly scheduled: ScheduledWrites;
  private placeholder: State | undefined;
  /** Settles when a multi-page catch-up read has been applied or has failed. */
  private paging: Promise<void> | undefined;
  /** When the first catch-up read after the last successful one began. */
  private silentSinceMs: number | undefined;
  private lastFault = 'no response';

  constructor(
    private readonly name: string,
    private readonly behavior: StreamBehavior<State, T>,
    private readonly store: StreamStore<T>,
    private readonly log: Log,
    private readonly context: ActorContext,
  ) {
    this.scheduled = new ScheduledWrites(name, context, log);
  }

  async open(): Promise<void> {
    this.stateBeforeReplay();
    const { behavior, store, log } = this;
    let applied = 0;
    const followed = await FollowedStreams.replay(behavior, store, (count) => {
      const before = Math.floor(applied / REPLAY_PROGRESS_RECORDS);
      applied += count;
      if (Math.floor(applied / REPLAY_PROGRESS_RECORDS) > before) {
        log.info({ actor: this.name, records: applied }, 'Replaying.');
      }
    });
    this.followed?.release();
    this.followed = followed;
    this.replayedRecords = applied;
    // Replayed records are not broadcast: subscribers request the whole state when they need it.
    behavior.broadcast?.(followed.state, { position: followed.position, storeTimeMs: 0 }, false);
    await this.refresh();
    log.info({ actor: this.name, records: applied }, 'Actor state loaded.');
  }

  refresh(batch?: readonly ActorCall[]): void | Promise<void> {
    const startedMs = this.context.clock.monotonicMs();
    let caughtUp: ReturnType<StreamStore<T>['catchUp']>;
    try {
      const wanted = batch && this.store.isShared ? this.behavior.prefetch?.(batch) : undefined;
      caughtUp = this.store.catchUp(this.currentPosition(), wanted);
    } catch (error) {
      return this.catchUpFailed(error);
    }
    if (caughtUp instanceof Promise) {
      this.silentSinceMs ??= startedMs;
      return caughtUp.then(
        (result) => {
          this.silentSinceMs = undefined;
          if (batch) this.prefetched = result.documents;
          return this.apply(result, startedMs);
        },
        (error: unknown) => {
          this.lastFault = toFailure(error).detail ?? 'a fault';
          return this.catchUpFailed(error);
        },
      );
    }
    if (batch) this.prefetched = caughtUp.documents;
    return this.apply(caughtUp, startedMs);
  }

  hasReadSince(sinceMs: number, call: ActorCall): boolean {
    const { followed } = this;
    if (followed === undefined || followed.isPartial || followed.isBroken) return false;
    return this.completeSinceMs >= sinceMs && this.behavior.prefetch?.([call]) === undefined;
  }

  read(kind: string, payload: unknown): unknown {
    return this.behavior.read(this.state, kind, payload, {
      position: this.currentPosition(),
      storeTimeMs: this.storeTimeMs,
      documents: this.prefetched,
    });
  }

  readStale({ kind, payload }: ActorCall): Promise<unknown> | undefined {
    const { followed } = this;
    if ((payload as AllowsStale | undefined)?.allowsStale !== true) return undefined;
    if (followed === undefined || followed.isPartial) return undefined;
    const staleMs = this.context.clock.monotonicMs() - this.caughtUpMs;
    // Advances the storage clock by the outage's duration, so that items that expired meanwhile are
    // shown as expired.
    const context = {
      position: followed.position,
      storeTimeMs: this.storeTimeMs + staleMs,
      staleMs,
    };
    return Promise.resolve().then(() => this.behavior.read(followed.state, kind, payload, context));
  }

  async write(batch: readonly ActorCall[]): Promise<readonly unknown[]> {
    const groups = batch.map((call) => this.behavior.commitGroup?.(call));
    const boundary = groups.findIndex((group) => group !== groups[0]);
    if (boundary > 0) return this.writeParts(batch, boundary);
    try {
      return await this.commit(batch);
    } catch (error) {
      if (error instanceof MustReopen) throw error;
      if (error instanceof CodedError && error.code === HISTORY_CHANGED) {
        return this.historyChanged(error);
      }
      if (error instanceof CodedError && error.code !== WRITE_REFUSED) {
        return batch.map(() => toFailure(error));
      }
      if (batch.length === 1) {
        this.log.error(
          { actor: this.name, kind: batch[0]?.kind, error: describe(error) },
          'A write failed when run on its own.',
        );
        return [toFailure(error instanceof CodedError ? new Error('refused') : error)];
      }
    }
    return this.writeParts(batch, Math.ceil(batch.length / 2));
  }

  private async writeParts(batch: readonly ActorCall[], at: number): Promise<readonly unknown[]> {
    const first = await this.write(batch.slice(0, at));
    try {
      return [...first, ...(await this.write(batch.slice(at)))];
    } catch (error) {
      if (!(error instanceof MustReopen)) throw error;
      // The first part is committed, so the batch must not report that nothing happened.
      throw new MustReopen(error.message, error.cause, 'outcome_unknown');
    }
  }

  expired(call: ActorCall, running: readonly ActorCall[]): unknown {
    return this.behavior.expired?.(call, running);
  }

  /** Keeps an idle view current, and detects a changed history without traffic. */
  async background(): Promise<void> {
    // An actor without streams must also detect a restore, or its next call would fail.
    await this.refresh();
    this.scheduled.offer(() => this.behavior.due?.(this.state, this.storeTimeMs));
    await this.behavior.background?.(this.state);
    this.publishChanges(true);
  }

  async close(): Promise<void> {
    if (this.followed === undefined) return;
    this.followed.release();
    this.followed = undefined;
    try {
      await this.behavior.close?.();
    } catch (error) {
      this.log.warn({ actor: this.name, error: describe(error) }, 'The final flush failed.');
    }
  }

  problem(): string | undefined {
    const { silentSinceMs = Infinity, lastFault } = this;
    const isSilent = this.context.clock.monotonicMs() - silentSinceMs > SILENCE_MAX_MS;
    return isSilent ? `cannot read from storage: ${lastFault}` : this.behavior.problem?.();
  }

  inspect(): Readonly<Record<string, unknown>> {
    const { followed, behavior } = this;
    const cursors = Object.entries(followed?.position.cursors ?? {});
    return {
      epoch: followed?.position.epoch ?? '',
      cursors: Object.fromEntries(cursors.map(([stream, cursor]) => [stream, cursor.id])),
      replayedRecords: this.replayedRecords,
      ...behavior.inspect(followed?.state ?? this.stateBeforeReplay()),
    };
  }

  /**
   * Returns the empty state that stands in until the replay is complete. It is created only once,
   * because an actor may keep the views that `emptyState` gets, and a later call would replace its
   * real ones with empty ones.
   */
  private stateBeforeReplay(): State {
    this.placeholder ??= this.behavior.emptyState(EMPTY_VIEWS);
    return this.placeholder;
  }

  private async commit(batch: readonly ActorCall[]): Promise<unknown[]> {
    const { behavior, store } = this;
    // An optimistic commit reads nothing, yet would mark a partial view as complete.
    while (this.streams().isPartial) await this.allPages(true);
    let answers: unknown[] = [];
    let decided: Overlay<T> | undefined;
    const work = {
      streams: behavior.writes,
      position: this.currentPosition(),
      ...behavior.needs(batch, this.state),
    };
    const committed = await store.commit(work, (locked) => {
      this.streams().apply(locked.records, locked.position);
      if (this.streams().isPartial)
        throw new CodedError('store_unavailable', 'The view is still catching up.');
      const overlay = behavior.overlay(this.state, locked);
      decided = overlay;
      const lockedMs = this.context.clock.monotonicMs();
      answers = batch.map((call) => {
        if (call.deadlineMs !== undefined && call.deadlineMs <= lockedMs) return DEADLINE_EXCEEDED;
        try {
          return overlay.decide(call.kind, call.payload);
        } catch (error) {
          if (error instanceof CodedError) return toFailure(error);
          throw error;
        }
      });
      return overlay.changes();
    });
    decided?.committed?.();
    this.applyCommitted(committed);
    return answers.map((answer, at) => this.afterCommitWait(batch[at]?.kind ?? '', answer));
  }

  /** Delays the response to a revocation until other replicas' read leases have expired. */
  private afterCommitWait(kind: string, answer: unknown): unknown {
    const { behavior, store, context } = this;
    if (!store.isShared || !behavior.revokes?.(kind) || isFailure(answer)) return answer;
    return delay(context.clock, COMMIT_WAIT_MS).then(() => answer);
  }

  /**
   * Applies the records of a commit. They are durable, so an error here must not tell callers that
   * nothing was written.
   */
  private applyCommitted(committed: Awaited<ReturnType<StreamStore<T>['commit']>>): void {
    try {
      this.streams().apply(committed.records, committed.position);
      this.noteTime(committed.storeTimeMs);
      this.publishChanges(false);
    } catch (cause) {
      const message = 'Failed to apply committed records.';
      throw new MustReopen(message, cause, 'outcome_unknown');
    }
  }

  private apply(result: StreamCatchUp<T>, startedMs: number): void | Promise<void> {
    this.completeSinceMs = Number.NEGATIVE_INFINITY;
    this.streams().apply(result.records, result.position, result.more);
    this.noteTime(result.storeTimeMs);
    this.caughtUpMs = this.context.clock.monotonicMs();
    const more = result.more || this.streams().isPartial;
    if (more || this.paging) return this.allPages(more);
    this.completeSinceMs = startedMs;
    this.publishChanges(false);
  }

  /**
   * Records the storage clock's time. It ignores out-of-order responses, but follows a clock that
   * was corrected backward: writes use the corrected clock, so their expirations would otherwise
   * look already past until a restart.
   */
  private noteTime(storeTimeMs: number): void {
    const behindMs = this.storeTimeMs - storeTimeMs;
    if (behindMs < 0 || behindMs > REORDERED_MAX_MS) this.storeTimeMs = storeTimeMs;
  }

  private publishChanges(routine: boolean): void {
    if (!this.behavior.broadcast) return;
    const context = { position: this.currentPosition(), storeTimeMs: this.storeTimeMs };
    const broadcast = this.behavior.broadcast(this.state, context, routine);
    if (broadcast !== undefined) this.context.publish(broadcast);
  }

  /**
   * Runs one paging loop at a time. Concurrent catch-up reads wait for it even if they have no more
   * pages: between pages, the cursor may have passed a record whose newer version is on a later
   * page, so a read that returned the older version had it dropped as already applied.
   */
  private async allPages(more: boolean): Promise<void> {
    while (this.paging) await this.paging;
    if (more) {
      this.paging = this.nextPages().finally(() => {
        this.paging = undefined;
      });
      await this.paging;
    }
    this.publishChanges(false);
  }

  private async nextPages(): Promise<void> {
    for (let page = 0; page < CATCH_UP_PAGES_MAX; page += 1) {
      let result: StreamCatchUp<T>;
      try {
        result = await this.store.catchUp(this.currentPosition());
      } catch (error) {
        return this.catchUpFailed(error);
      }
      this.streams().apply(result.records, result.position, result.more);
      if (!result.more && !this.streams().isPartial) return;
    }
    throw new MustReopen('The stream is growing faster than this replica can read it.', undefined);
  }

  private get state(): State {
    return this.streams().state;
  }

  private currentPosition(): T['position'] {
    return this.streams().position;
  }

  private streams(): FollowedStreams<State, T> {
    if (this.followed === undefined) {
      throw new CodedError('store_unavailable', 'The actor is still loading.');
    }
    return this.followed;
  }

  private async catchUpFailed(error: unknown): Promise<void> {
    this.completeSinceMs = Number.NEGATIVE_INFINITY;
    if (error instanceof CodedError && error.code === HISTORY_CHANGED) {
      await this.historyChanged(error);
    }
    throw error;
  }

  private async historyChanged(cause: CodedError): Promise<never> {
    await this.store.replaceEpoch(this.currentPosition().epoch, cause);
    this.followed?.invalidate();
    throw new MustReopen('The storage history changed.', cause);
  }
}
