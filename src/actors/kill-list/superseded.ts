/**
 * Finds obsolete records in the kill list's stream, for `migrate --finish` to delete. Older
 * releases kept a record of every kill and lift forever, without a key by which a newer record
 * replaces it. They can go once the lift is older than `LIFTED_KEPT_MS`.
 */
import type { StoredRecord } from '#storage/store.js';
import type { SupersededRecords } from '#storage/superseded.js';
import { LIFTED_KEPT_MS } from './slots.js';
import { decodeKillRecord, KILL_LIST_STREAM, targetKey } from './views/state.js';

/** Reads every record of the stream to find those that `migrate --finish` deletes. */
export class SupersededKills implements SupersededRecords {
  readonly stream = KILL_LIST_STREAM;
  /** IDs of keyless records that are still needed, by target. */
  private readonly needed = new Map<string, number[]>();
  /** Targets with a slotted record. A later keyless lift must stay, or that kill would return. */
  private readonly slotted = new Set<string>();
  private readonly first: number[] = [];
  private readonly second: number[] = [];
  private newest = 0;

  note({ id, key, body }: StoredRecord, storeTimeMs: number): void {
    this.newest = id;
    const record = decodeKillRecord(body);
    const isKill = record.type === 'kill';
    const { atMs } = isKill ? record.entry : record;
    const name = targetKey(isKill ? record.entry : record.target);
    if (key !== null) this.slotted.add(name);
    if (key === null && this.slotted.has(name)) return;
    const isExpired = atMs + LIFTED_KEPT_MS < storeTimeMs;
    if (isExpired) {
      this.first.push(...(this.needed.get(name) ?? []));
      this.needed.delete(name);
    }
    if (key !== null) return;
    if (isExpired && !isKill) this.second.push(id);
    else this.needed.set(name, [...(this.needed.get(name) ?? []), id]);
  }

  /**
   * Returns the IDs to delete, in two steps, so that no lift is deleted before its kill. The newest
   * record always stays, because it carries the list's version.
   */
  ids(): { readonly first: readonly number[]; readonly second: readonly number[] } {
    const isPast = (id: number): boolean => id !== this.newest;
    return { first: this.first.filter(isPast), second: this.second.filter(isPast) };
  }
}
