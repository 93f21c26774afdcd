/**
 * Keeps an HTTP thread's copy of the kill list (`kill-list-mirror.ts`) current. It applies the kill
 * list actor's broadcasts, requests the full list after a gap in the versions, and catches up
 * before a WebSocket connection is accepted.
 */

import { httpProblems } from '#http/problems/problems.js';
import { problemError } from '#runtime/problem.js';
import { type Clock, delay } from '#runtime/time/clock.js';
import type { KillListBroadcast, KillListClient } from '../../kill-list/contract.js';
import { KillListMirror, type MirrorOutcome } from './kill-list-mirror.js';

/** Retry delay while the list is unavailable. Equals the actor's poll interval. */
const LIST_RETRY_MS = 200;

/** List requests per catch-up. The second starts after the version is known, so it suffices. */
const LIST_REQUESTS_MAX = 2;

/** Is notified of changes to the mirror, but never synchronously from `caughtUp`. */
export interface FeedListener {
  /** The list was first loaded, or reached a newer version in the same epoch. */
  changed(): void;
  /** The epoch changed, so everything sent to clients so far is invalid. */
  replaced(): void;
}

export type KillListPosition = NonNullable<KillListMirror['position']>;

export class KillListFeed {
  readonly mirror = new KillListMirror();
  private confirmedAtMs: number;
  private listing: Promise<void> | undefined;
  private catchingUp: Promise<KillListPosition> | undefined;
  private isLoading = false;
  private stopped = false;

  constructor(
    private readonly kills: Pick<KillListClient, 'list' | 'version'>,
    private readonly clock: Clock,
    private readonly listener: FeedListener,
  ) {
    this.confirmedAtMs = clock.monotonicMs();
  }

  /** Requests the first list, and retries until it arrives or the feed is stopped. */
  start(): void {
    void this.loadWithRetry();
  }

  stop(): void {
    this.stopped = true;
  }

  /** Time since the list was last confirmed current, on the monotonic clock. */
  get silentMs(): number {
    return this.clock.monotonicMs() - this.confirmedAtMs;
  }

  /** Applies a broadcast of the actor. Broadcasts arrive in order with its responses. */
  onBroadcast(broadcast: KillListBroadcast): void {
    this.handleOutcome(this.mirror.applyBroadcast(broadcast));
  }

  /**
   * Resolves with the mirror's position once it has everything committed before this call. Calls in
   * one event-loop iteration share one request. Rejects with a `CodedError` if the list is
   * unavailable.
   */
  caughtUp(): Promise<KillListPosition> {
    if (this.catchingUp !== undefined) return this.catchingUp;
    // Scheduled first, so that no caller can join after the request is sent at iteration end.
    this.clock.afterTurn(() => {
      this.catchingUp = undefined;
    });
    this.catchingUp = this.catchUp();
    return this.catchingUp;
  }

  private async catchUp(): Promise<KillListPosition> {
    const now = await this.kills.version();
    // A list request that was already in flight may return an older version, so try twice.
    for (let tries = 0; ; tries += 1) {
      const { position } = this.mirror;
      if (position?.epoch === now.epoch && position.version >= now.version) {
        this.handleOutcome(this.mirror.applyBroadcast({ type: 'unchanged', ...now }));
        return position;
      }
      if (tries === LIST_REQUESTS_MAX) break;
      await this.requestList();
    }
    throw problemError(httpProblems.store_unavailable, 'The kill list is not fully loaded yet.');
  }

  /** Concurrent callers share one request. */
  private requestList(): Promise<void> {
    this.listing ??= this.kills
      .list()
      .then((info) => this.handleOutcome(this.mirror.replace(info)))
      .finally(() => {
        this.listing = undefined;
      });
    return this.listing;
  }

  private async loadWithRetry(): Promise<void> {
    if (this.isLoading) return;
    this.isLoading = true;
    while (!this.stopped && this.mirror.position === undefined) {
      try {
        await this.requestList();
      } catch {
        // The actor logs the cause. New connections are rejected until the list is loaded.
        await delay(this.clock, LIST_RETRY_MS);
      }
    }
    this.isLoading = false;
  }

  private handleOutcome(outcome: MirrorOutcome): void {
    if (outcome !== 'old' && outcome !== 'gap') this.confirmedAtMs = this.clock.monotonicMs();
    if (outcome === 'changed') this.listener.changed();
    if (outcome === 'other-epoch') this.listener.replaced();
    if (this.mirror.position === undefined) void this.loadWithRetry();
    else if (outcome === 'gap') this.requestList().catch(() => undefined);
  }
}
