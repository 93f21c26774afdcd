/**
 * The handlers of an actor that follows and writes streams: coalesced catch-up reads, group commit
 * on an overlay, and replay. The domain logic is in its behavior: pure state and transitions.
 *
 * Invariants:
 * - Records read under the lock are applied before anything is decided. A decision is applied only
 *   after its commit. After an unknown outcome the cursor stays; the next catch-up resolves it.
 * - A write's deadline is checked under the lock: a caller that timed out may have written
 *   something else since, and a late lift must not undo that kill.
 * - A batch that storage rejects is bisected until the offending write fails alone.
 * - A write that revokes access is acknowledged after the commit wait (`freshness.ts`).
 */
import {
  type ActorContext,
  type ActorHandlers,
  DEADLINE_EXCEEDED,
  MustReopen,
  type WriteAsk,
} from '../actors/actor.js';
import { CodedError, describe, isFailure, toFailure } from '../failure.js';
import type { Log } from '../log/log.js';
import { delay } from '../time/clock.js';
import { FollowedStreams } from './followed-streams.js';
import { COMMIT_WAIT_MS } from './freshness.js';
import { EMPTY_VIEWS } from './shared-view.js';
import type { AllowsStale, Overlay, StreamBehavior } from './stream-behavior.js';
import {
  HISTORY_CHANGED,
  type StoreTypes,
  type StreamCatchUp,
  type StreamStore,
  WRITE_REFUSED,
} from './stream-store.js';

/** A replay says how far it is each time this many records have been applied. */
const REPLAY_PROGRESS_RECORDS = 100_000;
/** How old an answer of the store may be that others have overtaken: above its bounds for one. */
const OVERTAKEN_MAX_MS = 10_000;
/** Catch-up pages in one refresh: beyond it the view is replayed rather than chased. */
const CATCH_UP_PAGES_MAX = 1_000;
/** Nobody is let in on knowledge older than a second: after this, readiness has to say so. */
const SILENCE_MAX_MS = 1_500;

/**
 * Runs a behavior on a store. A failure of the store is answered with its own code, but a changed
 * history or a record that cannot be applied is a `MustReopen`, and a write that is refused even
 * alone is a bug, answered `internal_error`.
 */
export class StreamActor<State, T extends StoreTypes> implements ActorHandlers {
  /** Undefined until the first replay is complete, and after `close`. */
  private followed: FollowedStreams<State, T> | undefined;
  private storeTimeMs = 0;
  /** Monotonic time of the last successful catch-up. */
  private caughtUpMs = 0;
  private replayedRecords = 0;
  /** Of the current read batch; there is one at a time. */
  private prefetched: T['documents'] | undefined;
  /** Writes that are due and were offered, not answered yet. */
  private dueOffered = 0;
  /** Settles when all pages of a long catch-up have been applied, or could not be read. */
  private paging: Promise<void> | undefined;
  /** When the first catch-up began that no answer has followed. */
  private silentSinceMs: number | undefined;
  private lastFault = 'no response';

  constructor(
    private readonly name: string,
    private readonly behavior: StreamBehavior<State, T>,
    private readonly store: StreamStore<T>,
    private readonly log: Log,
    private readonly context: ActorContext,
  ) {}

  async open(): Promise<void> {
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

  refresh(batch?: readonly WriteAsk[]): void | Promise<void> {
    let caughtUp: ReturnType<StreamStore<T>['catchUp']>;
    try {
      const wanted = batch && this.store.isShared ? this.behavior.prefetch?.(batch) : undefined;
      caughtUp = this.store.catchUp(this.known(), wanted);
    } catch (error) {
      return this.catchUpFailed(error);
    }
    if (caughtUp instanceof Promise) {
      this.silentSinceMs ??= this.context.clock.monotonicMs();
      return caughtUp.then(
        (result) => {
          this.silentSinceMs = undefined;
          if (batch) this.prefetched = result.documents;
          return this.apply(result);
        },
        (error: unknown) => {
          this.lastFault = toFailure(error).detail ?? 'a fault';
          return this.catchUpFailed(error);
        },
      );
    }
    if (batch) this.prefetched = caughtUp.documents;
    return this.apply(caughtUp);
  }

  read(kind: string, payload: unknown): unknown {
    return this.behavior.read(this.state, kind, payload, {
      position: this.known(),
      storeTimeMs: this.storeTimeMs,
      documents: this.prefetched,
    });
  }

  readStale({ kind, payload }: WriteAsk): Promise<unknown> | undefined {
    const { followed } = this;
    if ((payload as AllowsStale | undefined)?.allowsStale !== true) return undefined;
    if (followed === undefined || followed.isPartial) return undefined;
    const staleMs = this.context.clock.monotonicMs() - this.caughtUpMs;
    // Time passes in an outage too: what has expired meanwhile is shown as expired.
    const view = { position: followed.position, storeTimeMs: this.storeTimeMs + staleMs, staleMs };
    return Promise.resolve().then(() => this.behavior.read(followed.state, kind, payload, view));
  }

  async write(batch: readonly WriteAsk[]): Promise<readonly unknown[]> {
    const groups = batch.map((ask) => this.behavior.commitGroup?.(ask));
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

  private async writeParts(batch: readonly WriteAsk[], at: number): Promise<readonly unknown[]> {
    const first = await this.write(batch.slice(0, at));
    try {
      return [...first, ...(await this.write(batch.slice(at)))];
    } catch (error) {
      if (!(error instanceof MustReopen)) throw error;
      // The first part is committed: nobody of the batch may be told that nothing happened.
      throw new MustReopen(error.message, error.cause, 'outcome_unknown');
    }
  }

  expired(ask: WriteAsk, running: readonly WriteAsk[]): unknown {
    return this.behavior.expired?.(ask, running);
  }

  /** Keeps an idle view warm and notices a changed history without traffic. */
  async background(): Promise<void> {
    // One that follows nothing has no view that could grow old.
    if (Object.keys(this.known().cursors).length > 0) await this.refresh();
    this.offerDue();
    await this.behavior.background?.(this.state);
    this.tell(true);
  }

  /** In the lane as all writes are, so that a drain waits for them. */
  private offerDue(): void {
    if (this.dueOffered > 0) return;
    const due = this.behavior.due?.(this.state, this.storeTimeMs) ?? [];
    this.dueOffered = due.length;
    for (const ask of due) {
      this.context.offer(ask, (answer) => {
        this.dueOffered -= 1;
        if (!isFailure(answer)) return;
        const { kind } = ask;
        this.log.warn({ actor: this.name, kind, error: answer }, 'A scheduled write failed.');
      });
    }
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
    const { silentSinceMs, lastFault } = this;
    if (silentSinceMs === undefined) return this.behavior.problem?.();
    const isSilent = this.context.clock.monotonicMs() - silentSinceMs > SILENCE_MAX_MS;
    return isSilent ? `cannot read from storage: ${lastFault}` : undefined;
  }

  inspect(): Readonly<Record<string, unknown>> {
    const { followed, behavior } = this;
    const cursors = Object.entries(followed?.position.cursors ?? {});
    return {
      epoch: followed?.position.epoch ?? '',
      cursors: Object.fromEntries(cursors.map(([stream, cursor]) => [stream, cursor.id])),
      replayedRecords: this.replayedRecords,
      ...behavior.inspect(followed?.state ?? behavior.emptyState(EMPTY_VIEWS)),
    };
  }

  private async commit(batch: readonly WriteAsk[]): Promise<unknown[]> {
    const { behavior, store } = this;
    // An optimistic commit reads nothing, yet would mark a partial view as complete.
    while (this.streams().isPartial) await this.allPages(true);
    let answers: unknown[] = [];
    let decided: Overlay<T> | undefined;
    const unit = {
      streams: behavior.writes,
      position: this.known(),
      ...behavior.needs(batch, this.state),
    };
    const committed = await store.commit(unit, (locked) => {
      this.streams().apply(locked.records, locked.position);
      if (this.streams().isPartial)
        throw new CodedError('store_unavailable', 'The view is still catching up.');
      const overlay = behavior.overlay(this.state, locked);
      decided = overlay;
      const lockedMs = this.context.clock.monotonicMs();
      answers = batch.map((ask) => {
        if (ask.deadlineMs !== undefined && ask.deadlineMs <= lockedMs) return DEADLINE_EXCEEDED;
        try {
          return overlay.decide(ask.kind, ask.payload);
        } catch (error) {
          if (error instanceof CodedError) return toFailure(error);
          throw error;
        }
      });
      return overlay.changes();
    });
    decided?.committed?.();
    this.applyCommitted(committed);
    return answers.map((answer, at) => this.waitedFor(batch[at]?.kind ?? '', answer));
  }

  /** The answer, or a promise of it where other replicas have to hear of it first. */
  private waitedFor(kind: string, answer: unknown): unknown {
    const { behavior, store, context } = this;
    if (!store.isShared || !behavior.revokes?.(kind) || isFailure(answer)) return answer;
    return delay(context.clock, COMMIT_WAIT_MS).then(() => answer);
  }

  /** It is done: whatever goes wrong now, nobody may be told otherwise or do it again. */
  private applyCommitted(committed: Awaited<ReturnType<StreamStore<T>['commit']>>): void {
    try {
      this.streams().apply(committed.records, committed.position);
      this.noteTime(committed.storeTimeMs);
      this.tell(false);
    } catch (cause) {
      const message = 'Failed to apply committed records.';
      throw new MustReopen(message, cause, 'outcome_unknown');
    }
  }

  private apply(result: StreamCatchUp<T>): void | Promise<void> {
    this.streams().apply(result.records, result.position, result.more);
    this.noteTime(result.storeTimeMs);
    this.caughtUpMs = this.context.clock.monotonicMs();
    const more = result.more || this.streams().isPartial;
    if (more || this.paging) return this.allPages(more);
    this.tell(false);
  }

  /**
   * A store's clock that was ahead and is put right must be followed, as the decisions follow it:
   * until a restart, whatever they make to end at some time would have ended here already.
   */
  private noteTime(storeTimeMs: number): void {
    const behindMs = this.storeTimeMs - storeTimeMs;
    if (behindMs < 0 || behindMs > OVERTAKEN_MAX_MS) this.storeTimeMs = storeTimeMs;
  }

  private tell(routine: boolean): void {
    if (!this.behavior.broadcast) return;
    const view = { position: this.known(), storeTimeMs: this.storeTimeMs };
    const broadcast = this.behavior.broadcast(this.state, view, routine);
    if (broadcast !== undefined) this.context.publish(broadcast);
  }

  /**
   * One after the other, and whoever catches up meanwhile waits for it, even with nothing more to
   * read itself: between two pages the cursor may have passed a record whose newer version is on a
   * page to come, so that a catch-up that brought the older one had it dropped as known.
   */
  private async allPages(more: boolean): Promise<void> {
    while (this.paging) await this.paging;
    if (more) {
      this.paging = this.nextPages().finally(() => {
        this.paging = undefined;
      });
      await this.paging;
    }
    this.tell(false);
  }

  private async nextPages(): Promise<void> {
    for (let page = 0; page < CATCH_UP_PAGES_MAX; page += 1) {
      let result: StreamCatchUp<T>;
      try {
        result = await this.store.catchUp(this.known());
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

  private known(): T['position'] {
    return this.streams().position;
  }

  private streams(): FollowedStreams<State, T> {
    if (this.followed === undefined) {
      throw new CodedError('store_unavailable', 'The actor is still loading.');
    }
    return this.followed;
  }

  private async catchUpFailed(error: unknown): Promise<void> {
    if (error instanceof CodedError && error.code === HISTORY_CHANGED) {
      await this.historyChanged(error);
    }
    throw error;
  }

  private async historyChanged(cause: CodedError): Promise<never> {
    await this.store.replaceEpoch(this.known().epoch);
    this.followed?.invalidate();
    throw new MustReopen('The storage history changed.', cause);
  }
}
