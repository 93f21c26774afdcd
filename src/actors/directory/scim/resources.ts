/**
 * Users or groups indexed by their lookup keys, and a write batch's overlay on them.
 *
 * A resource’s ordinal is its position in creation order. `Resources` is the committed state, and
 * `ResourcesDraft` shows it with one batch’s uncommitted changes.
 */

import { MultiMap } from '#runtime/collections/multi-map.js';
import type { OverlaidMap } from '#runtime/collections/overlaid-map.js';
import type { OpenUnitOfWork } from '#storage/writes/unit-of-work.js';
import type { Resource } from './records.js';

export class Resources<Entry extends Resource> {
  readonly byId = new Map<string, Entry>();
  readonly byName = new Map<string, Entry>();
  readonly byExternalId = new MultiMap<Entry>();
  private readonly byOrdinal: (Entry | undefined)[] = [];

  get nextOrdinal(): number {
    return this.byOrdinal.length;
  }

  at(ordinal: number): Entry | undefined {
    return this.byOrdinal[ordinal];
  }

  /** In creation order. */
  *all(): Generator<Entry> {
    for (const entry of this.byOrdinal) if (entry !== undefined) yield entry;
  }

  put(entry: Entry): void {
    this.forget(entry.ordinal);
    this.byOrdinal[entry.ordinal] = entry;
    this.byId.set(entry.id, entry);
    this.byName.set(entry.name, entry);
    if (entry.externalId !== null) this.byExternalId.add(entry.externalId, entry);
  }

  /** Removes and returns a resource. Its ordinal is not reused. */
  forget(ordinal: number): Entry | undefined {
    // Pad the array, because V8 turns one with large holes into a hash table.
    while (this.byOrdinal.length <= ordinal) this.byOrdinal.push(undefined);
    const entry = this.byOrdinal[ordinal];
    if (entry === undefined) return undefined;
    this.byOrdinal[ordinal] = undefined;
    this.byId.delete(entry.id);
    // Another resource may already have the name, because a replay is ordered by last change.
    if (this.byName.get(entry.name) === entry) this.byName.delete(entry.name);
    if (entry.externalId !== null) this.byExternalId.remove(entry.externalId, entry);
    return entry;
  }
}

export class ResourcesDraft<Entry extends Resource> {
  private readonly byId: OverlaidMap<string, Entry>;
  private readonly byName: OverlaidMap<string, Entry>;
  private readonly changed = new Map<number, Entry | undefined>();
  private next: number;

  constructor(
    private readonly known: Resources<Entry>,
    unit: OpenUnitOfWork,
  ) {
    this.byId = unit.over(known.byId);
    this.byName = unit.over(known.byName);
    this.next = known.nextOrdinal;
  }

  takeOrdinal(): number {
    this.next += 1;
    return this.next - 1;
  }

  get(id: string): Entry | undefined {
    return this.byId.get(id);
  }

  named(name: string): Entry | undefined {
    return this.byName.get(name);
  }

  at(ordinal: number): Entry | undefined {
    return this.changed.has(ordinal) ? this.changed.get(ordinal) : this.known.at(ordinal);
  }

  put(entry: Entry): void {
    this.forget(entry);
    this.byId.set(entry.id, entry);
    this.byName.set(entry.name, entry);
    this.changed.set(entry.ordinal, entry);
  }

  forget({ id }: Entry): void {
    const before = this.byId.get(id);
    if (before === undefined) return;
    this.byId.delete(id);
    this.byName.delete(before.name);
    this.changed.set(before.ordinal, undefined);
  }
}
