import { countWhile } from '#runtime/collections/key-index.js';

/** The sorted IDs of one document kind, maintained so that a page needs no full sort. */
export class SortedIds {
  private sorted: string[] = [];
  private readonly added = new Set<string>();
  private readonly removed = new Set<string>();

  add(id: string): void {
    if (!this.removed.delete(id)) this.added.add(id);
  }

  remove(id: string): void {
    if (!this.added.delete(id)) this.removed.add(id);
  }

  /** In ascending order. The IDs must not change during iteration. */
  *after(afterId: string): Generator<string> {
    this.merge();
    const first = countWhile(this.sorted.length, (at) => (this.sorted[at] ?? '') <= afterId);
    for (let i = first; i < this.sorted.length; i += 1) {
      yield this.sorted[i] ?? '';
    }
  }

  private merge(): void {
    if (this.added.size + this.removed.size === 0) return;
    const kept = this.sorted.filter((id) => !this.removed.has(id));
    const added = [...this.added].sort((one, other) => (one < other ? -1 : 1));
    const merged: string[] = [];
    let next = 0;
    for (const id of kept) {
      for (; next < added.length && (added[next] ?? '') < id; next += 1) {
        merged.push(added[next] ?? '');
      }
      merged.push(id);
    }
    this.sorted = merged.concat(added.slice(next));
    this.added.clear();
    this.removed.clear();
  }
}
