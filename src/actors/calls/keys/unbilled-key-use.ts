/**
 * The last day on which each API key made a call that the daily totals lack: a tool call, a tunnel,
 * or a model call that was free or rejected. One document per key, written about once a day.
 */
import { isBilled } from '#client/calls/call-record.js';
import { BoundedCache } from '#runtime/collections/bounded-cache.js';
import { fromJson } from '#runtime/json.js';
import { DAY_MS } from '#runtime/time/units.js';
import { documentName, type Store } from '#storage/store.js';
import type { RecordedCall } from '../contract.js';
import { TOTALS_DAYS } from '../records/call-store.js';
import type { Days } from '../totals/days.js';

const KIND = 'call-key-use';
/** The keys that are used on one day. Further ones only cost more commits. */
const CACHED_KEYS_MAX = 10_000;

export class UnbilledKeyUse {
  /** By key ID. Storage has this day, or a later one. */
  private readonly stored = new BoundedCache<string, string>(CACHED_KEYS_MAX);

  constructor(private readonly store: Store) {}

  /** Idempotent. */
  async add(records: readonly RecordedCall[], days: Days): Promise<void> {
    const latest = new Map<string, string>();
    for (const call of records) {
      if (call.key === undefined || isBilled(call)) continue;
      const day = days.at(call.atMs);
      const known = latest.get(call.key) ?? this.stored.get(call.key) ?? '';
      if (day > known) latest.set(call.key, day);
    }
    if (latest.size === 0) return;
    const rows = [...latest.keys()].map((id) => ({ kind: KIND, id }));
    const work = { streams: [], position: await this.store.position(), rows };
    await this.store.commit(work, ({ documents: found, storeTimeMs }) => {
      const expiresAtMs = storeTimeMs + TOTALS_DAYS * DAY_MS;
      const documents = [...latest].flatMap(([id, day]) => {
        const before: string = fromJson(found.get(documentName({ kind: KIND, id }))?.body ?? '""');
        const body = JSON.stringify(day);
        return day > before ? { op: 'put' as const, kind: KIND, id, body, expiresAtMs } : [];
      });
      return { documents };
    });
    for (const [id, day] of latest) this.stored.set(id, day);
  }

  /** The days by key ID. */
  async of(ids: readonly string[]): Promise<Map<string, string>> {
    if (ids.length === 0) return new Map();
    const found = await this.store.documents(ids.map((id) => ({ kind: KIND, id })));
    return new Map(found.map(({ id, body }) => [id, fromJson(body) as string]));
  }
}
