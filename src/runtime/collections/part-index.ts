/** Finds the texts that contain a given part, by the pairs of characters in each. */

/** Ends the searchable text of an entry. What follows only makes the entry unique. */
export const TEXT_END = '\0';

/** A single character occurs in most names, so it matches only at the start. */
export function hasPart(entry: string, part: string): boolean {
  if (part.length < 2) return entry.startsWith(part);
  const at = entry.indexOf(part);
  return at >= 0 && entry.lastIndexOf(TEXT_END, at) < 0;
}

function pairAt(text: string, at: number): number {
  // Multiplying by 2^15 keeps it a small integer. A collision only adds a candidate.
  return text.charCodeAt(at) * 0x8000 + text.charCodeAt(at + 1);
}

/** Takes about eight bytes for each character of its entries. */
export class PartIndex {
  private readonly byPair = new Map<number, string[]>();

  add(entry: string): void {
    const end = entry.includes(TEXT_END) ? entry.indexOf(TEXT_END) : entry.length;
    for (let at = 0; at + 1 < end; at += 1) {
      const pair = pairAt(entry, at);
      const entries = this.byPair.get(pair);
      if (entries === undefined) this.byPair.set(pair, [entry]);
      else if (entries.at(-1) !== entry) entries.push(entry);
    }
  }

  /** Unsorted. `part` has two or more characters. Undefined if more than `limit` entries match. */
  find(part: string, limit: number): string[] | undefined {
    let rarest: readonly string[] | undefined;
    for (let at = 0; at + 1 < part.length; at += 1) {
      const entries = this.byPair.get(pairAt(part, at)) ?? [];
      if (rarest === undefined || entries.length < rarest.length) rarest = entries;
    }
    const found: string[] = [];
    for (const entry of rarest ?? []) {
      if (hasPart(entry, part) && found.push(entry) > limit) return undefined;
    }
    return found;
  }
}
