/** Users or groups indexed by their lookup keys, and a write batch's overlay on them. */
import { MultiMap } from '#runtime/collections/multi-map.js';
import type { OverlaidMap } from '#runtime/collections/overlaid-map.js';
import type { OpenUnitOfWork } from '#storage/writes/unit-of-work.js';
import type { Resource } from './records.js';

export class Resources<One extends Resource> {
  readonly byId = new Map<string, One>();
  readonly byName = new Map<string, One>();
  readonly byExternalId = new MultiMap<One>();
  private readonly byOrdinal: (One | undefined)[] = [];

  get nextOrdinal(): number {
    return this.byOrdinal.length;
  }

  at(ordinal: number): One | undefined {
    return this.byOrdinal[ordinal];
  }

  /** In creation order. */
  *all(): Generator<One> {
    for (const one of this.byOrdinal) if (one !== undefined) yield one;
  }

  put(one: One): void {
    this.forget(one.ordinal);
    this.byOrdinal[one.ordinal] = one;
    this.byId.set(one.id, one);
    this.byName.set(one.name, one);
    if (one.externalId !== null) this.byExternalId.add(one.externalId, one);
  }

  /** Removes and returns a resource. Its ordinal is not reused. */
  forget(ordinal: number): One | undefined {
    // Pad the array, because V8 turns one with large holes into a hash table.
    while (this.byOrdinal.length <= ordinal) this.byOrdinal.push(undefined);
    const one = this.byOrdinal[ordinal];
    if (one === undefined) return undefined;
    this.byOrdinal[ordinal] = undefined;
    this.byId.delete(one.id);
    // Another resource may already have the name, because a replay is ordered by last change.
    if (this.byName.get(one.name) === one) this.byName.delete(one.name);
    if (one.externalId !== null) this.byExternalId.remove(one.externalId, one);
    return one;
  }
}

export class ResourcesDraft<One extends Resource> {
  private readonly byId: OverlaidMap<string, One>;
  private readonly byName: OverlaidMap<string, One>;
  private readonly changed = new Map<number, One | undefined>();
  private next: number;

  constructor(
    private readonly known: Resources<One>,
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

  get(id: string): One | undefined {
    return this.byId.get(id);
  }

  named(name: string): One | undefined {
    return this.byName.get(name);
  }

  at(ordinal: number): One | undefined {
    return this.changed.has(ordinal) ? this.changed.get(ordinal) : this.known.at(ordinal);
  }

  put(one: One): void {
    this.forget(one);
    this.byId.set(one.id, one);
    this.byName.set(one.name, one);
    this.changed.set(one.ordinal, one);
  }

  forget({ id }: One): void {
    const before = this.byId.get(id);
    if (before === undefined) return;
    this.byId.delete(id);
    this.byName.delete(before.name);
    this.changed.set(before.ordinal, undefined);
  }
}
