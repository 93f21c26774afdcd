/** The kill-list actor's calls, as plain data that crosses threads. */
import type { View } from '../../../http/schema/view.js';
import { actor, broadcast, type Client, read, write } from '../../../runtime/actors/contract.js';
import type { ByAdmin } from '../../../writes/idempotency.js';
import type { killEntry } from './schemas.js';

/** What can be killed: `device`, `user`, `agent`, `model`, … and its id. */
export interface KillTarget {
  /** A lower-case word. `device` and `user` are also refused by device authentication. */
  readonly kind: string;
  readonly id: string;
}

/** One killed thing, as everyone sees it. `by` is the name of the admin token that was used. */
export type KillEntry = View<typeof killEntry>;

/** Kills, or changes when a kill ends; killing again with another reason changes nothing. */
export interface Kill extends KillTarget, ByAdmin {
  readonly reason: string;
  readonly expiresAtMs?: number;
}

/** What a kill came to; `entry` is the one in force, which may be an older one. */
export interface Killed {
  readonly epoch: string;
  readonly version: number;
  readonly entry: KillEntry;
}

/** Lifts a kill; lifting what is not killed changes nothing. */
export interface Lift extends KillTarget, ByAdmin {}

/** Where the list is after a lift. */
export interface Lifted {
  readonly epoch: string;
  readonly version: number;
  /** Whether it was killed; absent in what an older version answered, which may be remembered. */
  readonly lifted?: boolean;
}

/** The whole list at one version. */
export interface KillListView {
  readonly epoch: string;
  /** Ordinal in the kill stream, the same on every replica. */
  readonly version: number;
  /** The store's clock when the list was known to be this, ms since the Unix epoch. */
  readonly asOfMs: number;
  readonly entries: readonly KillEntry[];
}

/** Where the list is, after a catch-up: what a reconnecting gateway is compared with. */
export interface KillListVersion {
  readonly epoch: string;
  readonly version: number;
  readonly asOfMs: number;
}

/** What the actor tells every front thread by itself, in order with its answers. */
export type KillListBroadcast =
  /** The changes after `from` up to `version`, oldest first. */
  | (KillListVersion & {
      readonly type: 'changes';
      readonly from: number;
      readonly changes: readonly KillListChange[];
    })
  /** Nothing changed; the list was still this at `asOfMs`. */
  | (KillListVersion & { readonly type: 'unchanged' });

/** One change: a kill with its entry, or a lift of a target. */
export type KillListChange =
  | { readonly type: 'kill'; readonly version: number; readonly entry: KillEntry }
  | { readonly type: 'lift'; readonly version: number; readonly target: KillTarget };

/** The calls of the kill-list actor. Whoever stops or lifts something may use the reserve. */
export const killList = actor(
  'kill-list',
  { place: 2, hints: 'kill-list', broadcast: broadcast<KillListBroadcast>() },
  {
    /** Where the list is, after a catch-up that began after the call. */
    version: read<void, KillListVersion>(),
    /** The whole list, as fresh. */
    list: read<void, KillListView>(),
    kill: write<Kill, Killed>({ operator: true, revokes: true }),
    lift: write<Lift, Lifted>({ operator: true }),
    /** Copies each kill of a user to names that the identity has gained since. */
    followRenames: write<void, Lifted>({ operator: true, revokes: true }),
    /** The actor's own: lifts whatever has expired by now on the store's clock. */
    liftExpired: write<void, Lifted>(),
  },
);

/** The kill-list actor, as those see it who ask. */
export type KillListClient = Client<typeof killList>;
