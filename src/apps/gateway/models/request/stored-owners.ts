/**
 * Shares the owners of stored IDs through the server, so that they hold after a restart and on
 * every gateway. The server gets only digests of IDs and owners.
 */
import { hash } from 'node:crypto';
import { operation } from '#client/api/operations.js';
import { DIGEST_LENGTH, LOOKED_UP_MAX, REPORTED_MAX } from '#client/stored-id-limits.js';
import type { ServerCalls } from '#client/transport/server-calls.js';
import { RecentMap } from '#runtime/collections/recent-map.js';
import type { Log } from '#runtime/log/log.js';
import type { Clock } from '#runtime/time/clock.js';
import { ReportQueue } from '../../report-queue.js';
import { canBeOwned, type StoredContext } from './stored-context.js';

/** The IDs that can wait for a server: hours of an outage at a call per second, in about 10 MB. */
const WAITING_MAX = 100_000;
/** The cached results: the histories of a few hundred long conversations, in about 30 MB. */
const RESULTS_KEPT = 100_000;
/** The time limit of a request, which is that of an admission with two servers. */
const REQUEST_MS_MAX = 6_000;
const RETRY_MS = 1_000;

/** Why a request may not use its IDs. */
export type Lookup = { readonly foreignId: string } | 'unavailable';

export interface StoredOwnersOptions {
  readonly calls: ServerCalls;
  readonly stored: Pick<StoredContext, 'find'>;
  /** Whether a server responds. During an outage, a lookup would only delay each call. */
  readonly isUp: () => boolean;
  readonly clock: Clock;
  readonly log: Log;
}

export class StoredOwners {
  private readonly queue: ReportQueue<{ readonly id: string; readonly owner: string }, unknown>;
  /** By owner and ID: true if it is theirs, and false if it has no owner. */
  private readonly usable = new RecentMap<string, boolean>(RESULTS_KEPT);
  private isDropping = false;
  private hasLoggedMissingRoute = false;

  constructor(private readonly options: StoredOwnersOptions) {
    const { calls, clock, log } = options;
    this.queue = new ReportQueue(
      {
        batchMax: REPORTED_MAX,
        retryMs: RETRY_MS,
        send: (items, signal) =>
          calls.call(operation('POST /api/v1/stored-ids', { body: { items: [...items] } }), {
            withinMs: REQUEST_MS_MAX,
            isValidBody: ({ count }) => typeof count === 'number',
            needsRoute: true,
            signal,
          }),
        settled: (_, result) => {
          if (result.isOk) return;
          log.error({ code: result.body.code }, 'The owners of stored IDs are not saved.');
        },
      },
      clock,
    );
  }

  isOwn(id: string, owner: string): boolean {
    return (
      this.options.stored.find(id)?.owner === owner || this.usable.get(keyOf(owner, id)) === true
    );
  }

  /**
   * Asks the server about the IDs that this process does not know. Returns undefined if there are
   * none, and resolves with undefined if the owner may use all of them. Never rejects.
   */
  lookUp(named: readonly string[], owner: string): Promise<Lookup | undefined> | undefined {
    const unknown = named.filter(
      (id) =>
        canBeOwned(id) &&
        this.options.stored.find(id)?.owner === undefined &&
        this.usable.get(keyOf(owner, id)) === undefined,
    );
    return unknown.length === 0 ? undefined : this.ask([...new Set(unknown)], owner);
  }

  /** Sends the IDs that a call has created, without delaying the call. */
  report(ids: readonly string[], owner: string): void {
    if (this.queue.waiting.length >= WAITING_MAX) {
      if (!this.isDropping) this.options.log.error({}, 'The owners of stored IDs are not saved.');
      this.isDropping = true;
      return;
    }
    this.isDropping = false;
    this.queue.add(ids.map((id) => ({ id: digestOf(id), owner: digestOf(owner) })));
  }

  /** Gives the waiting IDs one more attempt. */
  close(withinMs: number): Promise<void> {
    return this.queue.close(withinMs);
  }

  private async ask(ids: readonly string[], owner: string): Promise<Lookup | undefined> {
    if (!this.options.isUp()) return 'unavailable';
    for (let first = 0; first < ids.length; first += LOOKED_UP_MAX) {
      const batch = ids.slice(first, first + LOOKED_UP_MAX);
      const body = { owner: digestOf(owner), ids: batch.map(digestOf) };
      const result = await this.options.calls.call(
        operation('POST /api/v1/stored-ids/lookups', { body }),
        {
          withinMs: REQUEST_MS_MAX,
          isValidBody: ({ owners }) => Array.isArray(owners) && owners.length === batch.length,
          needsRoute: true,
          signal: this.queue.closed,
        },
      );
      // Even a 404 is an outage: it can come from a proxy, while the server knows the owners.
      if (result.status === 404) this.logMissingRoute();
      if (result.isAway || !result.isOk) return 'unavailable';
      for (const [at, id] of batch.entries()) {
        const found = result.body.owners[at];
        if (found === 'other') return { foreignId: id };
        this.usable.set(keyOf(owner, id), found === 'same');
      }
    }
    return undefined;
  }

  private logMissingRoute(): void {
    if (this.hasLoggedMissingRoute) return;
    this.hasLoggedMissingRoute = true;
    const message = 'A lookup of stored IDs got 404. A proxy must pass /api/v1/stored-ids/lookups.';
    this.options.log.error({}, message);
  }
}

function keyOf(owner: string, id: string): string {
  return `${owner}\n${id}`;
}

function digestOf(text: string): string {
  return hash('sha256', text, 'hex').slice(0, DIGEST_LENGTH);
}
