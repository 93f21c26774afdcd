/**
 * Lets the actors of one thread share state that several of them need, such as the user directory.
 * A shared view is built from its streams of records once and held in memory once, and whichever
 * actor reads new records advances it for all.
 */

import type { Followed } from './followed.js';
import type { StoreTypes, StreamStore } from './stream-store.js';

/** Defines a shared view. An actor must not follow its streams in any other way. */
export interface SharedStreams<State, Change, Rec> {
  readonly streams: readonly string[];
  emptyState(): State;
  /** Returns what changed, for the listeners. Throws a `CodedError` for an unknown record. */
  apply(state: State, record: Rec): Change;
}

/** Gives an actor the shared views that it listed in `shares`, fully replayed. */
export interface SharedViews<Rec> {
  /** Returns a view's state. `onChange` is called for each record that is applied later. */
  use<State, Change>(
    definition: SharedStreams<State, Change, Rec>,
    onChange?: (change: Change) => void,
  ): Followed<State>;
}

/** Empty stand-ins for the views, for the state that an actor has before its replay. */
export const EMPTY_VIEWS: SharedViews<never> = {
  use: <State>(definition: { emptyState(): State }) => definition.emptyState() as Followed<State>,
};

export type AnySharedStreams<Rec> = SharedStreams<unknown, unknown, Rec>;

/** A store belongs to one thread, so these views are per thread. */
const viewsByStore = new WeakMap<object, Map<object, unknown>>();

/** One shared view. It is reference-counted, and lives as long as an actor uses it. */
export class SharedView<T extends StoreTypes> {
  readonly state: unknown;
  readonly listeners = new Set<(change: unknown) => void>();
  readonly replayed: Promise<void>;
  /** The view's cursors, which are empty until `replayed` resolves. */
  position: T['position'] = { epoch: '', cursors: {} };
  /** The view is unusable: the actors that share it have to replay. */
  isBroken = false;
  /**
   * The last page applied was not the final one. The cursor may then have passed a record whose
   * newer version is still to come, so the view must not be read until a catch-up reaches the end.
   */
  isPartial = false;
  private users = 0;

  private constructor(
    readonly definition: AnySharedStreams<T['record']>,
    store: StreamStore<T>,
    private readonly unregister: () => void,
    onApplied?: (count: number) => void,
  ) {
    this.state = definition.emptyState();
    const applyAll = (records: readonly T['record'][]): void => {
      for (const record of records) definition.apply(this.state, record);
      onApplied?.(records.length);
    };
    this.replayed = store.replay(definition.streams, applyAll).then(
      (position) => {
        this.position = position;
      },
      (error: unknown) => {
        this.break();
        throw error;
      },
    );
  }

  /** The thread's view, whose replay starts if there is none. Call `release` when done. */
  static acquire<T extends StoreTypes>(
    store: StreamStore<T>,
    definition: AnySharedStreams<T['record']>,
    onApplied?: (count: number) => void,
  ): SharedView<T> {
    const views = viewsByStore.getOrInsert(store, new Map<object, unknown>());
    const view = views.getOrInsertComputed(
      definition,
      () => new SharedView(definition, store, () => views.delete(definition), onApplied),
    ) as SharedView<T>;
    view.users += 1;
    return view;
  }

  release(): void {
    this.users -= 1;
    if (this.users === 0) this.break();
  }

  /** Marks the view as unusable, so that the next `acquire` starts a new one. */
  break(): void {
    if (!this.isBroken) this.unregister();
    this.isBroken = true;
  }

  /**
   * Applies the records that are new to this view. `more` is true if the catch-up has another page.
   */
  advance(records: readonly T['record'][], reached: T['position'], more: boolean): void {
    const { streams } = this.definition;
    const { cursors } = this.position;
    try {
      for (const record of records) {
        // A record without a cursor here belongs to another stream.
        const cursor = cursors[record.stream];
        if (cursor === undefined || record.id <= cursor.id) continue;
        const change = this.definition.apply(this.state, record);
        for (const listener of this.listeners) listener(change);
      }
    } catch (error) {
      this.break();
      throw error;
    }
    const lead = (stream: string): number =>
      (reached.cursors[stream]?.id ?? 0) - (cursors[stream]?.id ?? 0);
    const isCurrent = streams.every((stream) => lead(stream) >= 0);
    const hasAdvanced = streams.some((stream) => lead(stream) > 0);
    if (more) this.isPartial ||= hasAdvanced;
    else if (isCurrent) this.isPartial = false;
    if (!hasAdvanced && reached.serverStart === this.position.serverStart) return;
    const moved = streams.map((stream) => [
      stream,
      (lead(stream) > 0 ? reached.cursors : cursors)[stream],
    ]);
    this.position = {
      ...(isCurrent ? reached : this.position),
      cursors: Object.fromEntries(moved),
    };
  }
}
