/**
 * Keeps an actor's in-memory state up to date with the streams of records that it is built from:
 * its own, and those of the views that it shares with other actors. A cursor is the last record
 * applied from a stream. Cursors never move backwards: a record at or below one is dropped, since a
 * slow read may return after a commit or another actor has moved the cursor.
 */
import { MustReopen } from '../actors/actor.js';
import { CodedError } from '../failure.js';
import type { Followed } from './followed.js';
import { type SharedStreams, SharedView, type SharedViews } from './shared-view.js';
import type { StreamBehavior } from './stream-behavior.js';
import type { StoreTypes, StreamStore } from './stream-store.js';

/** An actor's state and its cursors, from one replay until the next, or until the actor closes. */
export class FollowedStreams<State, T extends StoreTypes> {
  /** The position of each view when its cursors were last adopted. */
  private readonly adopted: Array<T['position'] | undefined> = [];

  private constructor(
    private readonly behavior: StreamBehavior<State, T>,
    private readonly subscription: Subscription<T>,
    readonly state: State,
    private reached: T['position'],
  ) {}

  /**
   * Builds the actor's state from the start of its streams. `onApplied` is called with the size of
   * each page of the actor's own streams.
   */
  static async replay<State, T extends StoreTypes>(
    behavior: StreamBehavior<State, T>,
    store: StreamStore<T>,
    onApplied: (count: number) => void,
  ): Promise<FollowedStreams<State, T>> {
    requireDistinctStreams(behavior);
    const subscription = new Subscription(store, behavior, onApplied);
    const { views } = subscription;
    try {
      if (views.length > 0) await Promise.all(views.map((view) => view.replayed));
      const state = behavior.emptyState(subscription);
      const own = await store.replay(behavior.follows, (records) => {
        for (const record of records) behavior.apply(state, record);
        onApplied(records.length);
      });
      const cursors = { ...own.cursors };
      for (const view of views) {
        if (!isSameServer(view.position, own)) view.break();
        if (view.isBroken)
          throw new CodedError('store_unavailable', 'Storage changed during the replay.');
        Object.assign(cursors, view.position.cursors);
      }
      return new FollowedStreams(behavior, subscription, state, { ...own, cursors });
    } catch (error) {
      subscription.release();
      throw error;
    }
  }

  private get views(): readonly SharedView<T>[] {
    return this.subscription.views;
  }

  /**
   * The position from which to catch up. It includes what other actors have read into the shared
   * views, so that it is not fetched twice.
   */
  get position(): T['position'] {
    for (let at = 0; at < this.views.length; at += 1) {
      const { position } = this.views[at] as SharedView<T>;
      if (position === this.adopted[at] || !isSameServer(position, this.reached)) continue;
      this.adopted[at] = position;
      this.reached = furthest(this.reached, position, this.reached);
    }
    return this.reached;
  }

  get isBroken(): boolean {
    return this.views.some((view) => view.isBroken);
  }

  get isPartial(): boolean {
    return this.views.some((view) => view.isPartial);
  }

  /**
   * Applies the records that are past the cursors. Throws `MustReopen` if the state is no longer
   * usable.
   */
  apply(records: readonly T['record'][], reached: T['position'], more = false): void {
    const { views, behavior } = this;
    if (this.isBroken) throw new MustReopen('A shared view has to be replayed.', undefined);
    if (records.length === 0 && reached === this.reached && !this.isPartial) return;
    const { cursors } = this.reached;
    try {
      for (const view of views) view.advance(records, reached, more);
      for (const record of records) {
        if (record.id <= (cursors[record.stream]?.id ?? 0)) continue;
        if (behavior.follows.includes(record.stream)) behavior.apply(this.state, record);
      }
    } catch (cause) {
      throw new MustReopen('Failed to apply a record.', cause);
    }
    this.reached = furthest(this.reached, reached, reached);
  }

  /** Marks the shared views as unusable for all actors, after the storage history has changed. */
  invalidate(): void {
    for (const view of this.views) view.break();
  }

  /** Releases the shared views. Call it only once. */
  release(): void {
    this.subscription.release();
  }
}

/** One actor's hold on the shared views that it lists, and its listeners on them. */
class Subscription<T extends StoreTypes> implements SharedViews<T['record']> {
  readonly views: readonly SharedView<T>[];
  private readonly unsubscribe: Array<() => void> = [];

  /** `onApplied` counts the replay of the views that the actor writes to. */
  constructor(
    store: StreamStore<T>,
    { shares = [], writes }: Pick<StreamBehavior<unknown, T>, 'shares' | 'writes'>,
    onApplied: (count: number) => void,
  ) {
    this.views = shares.map((definition) => {
      const isOwn = definition.streams[0] === writes[0];
      return SharedView.acquire(store, definition, isOwn ? onApplied : undefined);
    });
  }

  use<State, Change>(
    definition: SharedStreams<State, Change, T['record']>,
    onChange?: (change: Change) => void,
  ): Followed<State> {
    const view = this.views.find((one) => one.definition === definition);
    if (view === undefined) throw new RangeError(`${definition.streams} is not in shares.`);
    if (onChange !== undefined) {
      const listener = (change: unknown): void => onChange(change as Change);
      view.listeners.add(listener);
      this.unsubscribe.push(() => view.listeners.delete(listener));
    }
    return view.state as Followed<State>;
  }

  release(): void {
    for (const unsubscribe of this.unsubscribe) unsubscribe();
    for (const view of this.views) view.release();
  }
}

/**
 * Rejects an actor that follows a stream twice. A stream has one cursor per actor, so the follower
 * that lags behind would skip records.
 */
function requireDistinctStreams<T extends StoreTypes>(behavior: StreamBehavior<unknown, T>): void {
  const { follows, shares = [] } = behavior;
  const all = [...follows, ...shares.flatMap(({ streams }) => streams)];
  const repeated = all.find((stream, index) => all.indexOf(stream) !== index);
  if (repeated !== undefined) throw new RangeError(`An actor follows ${repeated} twice.`);
}

/**
 * Whether two positions come from the same run of the database. After a restart, each actor must
 * verify its own cursors before it adopts newer ones.
 */
function isSameServer(one: StoreTypes['position'], other: StoreTypes['position']): boolean {
  return one.epoch === other.epoch && one.serverStart === other.serverStart;
}

/** `base`, with each stream's greater cursor from `one` and `other`. */
function furthest<Position extends StoreTypes['position']>(
  one: Position,
  other: Position,
  base: Position,
): Position {
  const cursors = { ...one.cursors };
  for (const [stream, cursor] of Object.entries(other.cursors)) {
    if (cursor.id > (cursors[stream]?.id ?? 0)) cursors[stream] = cursor;
  }
  return { ...base, cursors };
}
