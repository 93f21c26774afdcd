/**
 * Which SCIM users are in which groups, indexed both ways, so that a change takes constant time in
 * any group. Users and groups are identified by their ordinals (see `records.ts`).
 */

const EMPTY: ReadonlySet<number> = new Set();

export class Memberships {
  private readonly byGroup = new Map<number, Set<number>>();
  private readonly byPerson = new Map<number, Set<number>>();

  peopleIn(group: number): ReadonlySet<number> {
    return this.byGroup.get(group) ?? EMPTY;
  }

  groupsOf(person: number): ReadonlySet<number> {
    return this.byPerson.get(person) ?? EMPTY;
  }

  set(group: number, person: number, isIn: boolean): void {
    if (isIn) {
      add(this.byGroup, group, person);
      add(this.byPerson, person, group);
    } else {
      remove(this.byGroup, group, person);
      remove(this.byPerson, person, group);
    }
  }

  forgetGroup(group: number): void {
    for (const person of this.peopleIn(group)) remove(this.byPerson, person, group);
    this.byGroup.delete(group);
  }

  forgetPerson(person: number): void {
    for (const group of this.groupsOf(person)) remove(this.byGroup, group, person);
    this.byPerson.delete(person);
  }
}

function add(sets: Map<number, Set<number>>, of: number, one: number): void {
  const known = sets.get(of);
  if (known === undefined) sets.set(of, new Set([one]));
  else known.add(one);
}

function remove(sets: Map<number, Set<number>>, of: number, one: number): void {
  const known = sets.get(of);
  if (known?.delete(one) && known.size === 0) sets.delete(of);
}

export class MembershipsDraft {
  /** By group, the users that the batch added (true) or removed (false). */
  private readonly changed = new Map<number, Map<number, boolean>>();

  constructor(private readonly known: Memberships) {}

  has(group: number, person: number): boolean {
    return this.changed.get(group)?.get(person) ?? this.known.peopleIn(group).has(person);
  }

  groupsOf(person: number): readonly number[] {
    const groups = new Set([...this.known.groupsOf(person), ...this.changed.keys()]);
    return [...groups].filter((group) => this.has(group, person));
  }

  /** Takes time proportional to the group's size. */
  *peopleIn(group: number): Generator<number> {
    const changed = this.changed.get(group);
    for (const person of this.known.peopleIn(group)) {
      if (changed?.get(person) !== false) yield person;
    }
    for (const [person, isIn] of changed ?? []) {
      if (isIn && !this.known.peopleIn(group).has(person)) yield person;
    }
  }

  set(group: number, person: number, isIn: boolean): void {
    this.changed.getOrInsert(group, new Map<number, boolean>()).set(person, isIn);
  }
}
