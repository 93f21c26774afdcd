/** Finds the name that was probably meant. */

/** Longer names are compared only by `folded`, which bounds the quadratic edit distance. */
const COMPARED_LENGTH_MAX = 100;
/** Shorter names that differ in one letter are often both intended, like `dev` and `dex`. */
const TYPO_LENGTH_MIN = 6;

/** Returns the name without letter case and punctuation. */
export function folded(name: string): string {
  return name
    .normalize('NFKC')
    .toLowerCase()
    .replace(/[^\p{L}\p{N}]/gu, '');
}

/** The names of one kind. */
export class SimilarNames {
  private readonly byFolded: ReadonlyMap<string, string>;

  constructor(names: readonly string[]) {
    this.byFolded = new Map(names.map((name) => [folded(name), name]));
  }

  /** A name that differs only in letter case or punctuation. */
  respelled(name: string): string | undefined {
    return this.byFolded.get(folded(name));
  }

  /** A name one edit away. Other digits mean another version, not a typo. */
  mistyped(name: string): string | undefined {
    const wanted = folded(name);
    if (wanted.length < TYPO_LENGTH_MIN) return undefined;
    const found = this.within(wanted, 1);
    return found && digitsOf(found) === digitsOf(wanted) ? found : undefined;
  }

  /** The closest name, if a third of the letters differ at most, or one contains the other. */
  nearest(name: string): string | undefined {
    const wanted = folded(name);
    const close = this.within(wanted, Math.floor(wanted.length / 3));
    if (close !== undefined || wanted.length < 3) return close;
    const overlaps = (key: string) =>
      key.includes(wanted) || (key.length >= TYPO_LENGTH_MIN && wanted.includes(key));
    return [...this.byFolded].find(([key]) => overlaps(key))?.[1];
  }

  private within(wanted: string, editsMax: number): string | undefined {
    const same = this.byFolded.get(wanted);
    if (same !== undefined || wanted.length > COMPARED_LENGTH_MAX) return same;
    let best: string | undefined;
    let limit = editsMax;
    for (const [key, name] of this.byFolded) {
      if (Math.abs(key.length - wanted.length) > limit) continue;
      const edits = editDistance(wanted, key, limit);
      if (edits > limit) continue;
      best = name;
      limit = edits - 1;
    }
    return best;
  }
}

function digitsOf(name: string): string {
  return name.replace(/\D/g, '');
}

/** Insertions, deletions, replacements and swaps of neighbors. Gives up above `limit`. */
export function editDistance(one: string, other: string, limit: number): number {
  let beforeLast: number[] = [];
  let last: number[] = [];
  for (let at = 0; at <= other.length; at += 1) last.push(at);
  for (let row = 1; row <= one.length; row += 1) {
    const current = [row];
    let least = row;
    for (let at = 1; at <= other.length; at += 1) {
      const isSwap = row > 1 && one[row - 1] === other[at - 2] && one[row - 2] === other[at - 1];
      const edits = Math.min(
        (last[at] as number) + 1,
        (current[at - 1] as number) + 1,
        (last[at - 1] as number) + Number(one[row - 1] !== other[at - 1]),
        isSwap ? (beforeLast[at - 2] as number) + 1 : Number.POSITIVE_INFINITY,
      );
      current.push(edits);
      least = Math.min(least, edits);
    }
    if (least > limit) return least;
    beforeLast = last;
    last = current;
  }
  return last[other.length] as number;
}
