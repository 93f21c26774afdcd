/**
 * The last day on which each API key made a call that the daily totals lack: a tool call, a tunnel,
 * or a model call that was free or rejected. One document per key, written about once a day.
 */
import { isBilled } from '#client/calls/call-record.js';
import { BoundedCache } from '#runtime/collections/bounded-cache.js';
import { DAY_MS } from '#runtime/time/units.js';
import type { Store } from '#storage/store.js';
import { DocumentKind } from '#storage/writes/document-kind.js';
import type { RecordedCall } from '../contract.js';
import { TOTALS_DAYS } from '../records/call-store.js';
import type { Days } from '../totals/days.js';

const LAST_DAYS = new DocumentKind<string>('call-key-use', TOTALS_DAYS * DAY_MS);
/**
 * The size of the cache: the keys that are used on one day. Further ones only cost more commits.
 */
const CACHED_KEYS_MAX = 10_000;

export class UnbilledKeyUse {
  /** By key ID. Storage has this day, or a later one. */
  private readonly stored = new BoundedCache<string, string>(CACHED_KEYS_MAX);

  constructor(private readonly store: Store) {}

  /** Notes the day of each record that has a key and is not billed. It is idempotent. */
  async add(records: readonly RecordedCall[], days: Days): Promise<void> {
    const latest = new Map<string, string>();
    for (const call of records) {
      if (call.key === undefined || isBilled(call)) continue;
      const day = days.at(call.atMs);
      const known = latest.get(call.key) ?? this.stored.get(call.key) ?? '';
      if (day > known) latest.set(call.key, day);
    }
    await LAST_DAYS.update(this.store, [...latest.keys()], (before, { id }) => {
      const day = latest.get(id) ?? '';
      return day > (before ?? '') ? day : undefined;
    });
    for (const [id, day] of latest) this.stored.set(id, day);
  }

  /** The days by key ID. */
  of(ids: readonly string[]): Promise<Map<string, string>> {
    return LAST_DAYS.read(this.store, ids);
  }
}
