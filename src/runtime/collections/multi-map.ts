/** A map from a key to several values. Most keys have one value, which is stored without a set. */
export class MultiMap<Member extends object> {
  private readonly groups = new Map<string, Member | Set<Member>>();

  add(name: string, member: Member): void {
    const group = this.groups.get(name);
    if (group === undefined) this.groups.set(name, member);
    else if (group instanceof Set) group.add(member);
    else this.groups.set(name, new Set([group, member]));
  }

  remove(name: string, member: Member): void {
    const group = this.groups.get(name);
    if (group === member) this.groups.delete(name);
    else if (group instanceof Set && group.delete(member) && group.size === 0) {
      this.groups.delete(name);
    }
  }

  /** Returns a key's values, in insertion order. */
  of(name: string): readonly Member[] {
    const group = this.groups.get(name);
    if (group === undefined) return [];
    return group instanceof Set ? [...group] : [group];
  }
}
