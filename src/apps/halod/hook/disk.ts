/** Bounded looks at the file system, which never throw. */
import { lstatSync, readdirSync, realpathSync, type Stats } from 'node:fs';
import { basename, dirname, join } from 'node:path';

/** For one path, which keeps its search to milliseconds. */
const ENTRIES_MAX = 2_000;
const WILDCARD = /[*?]/;

/** One search. Once it is exhausted, directories look empty. */
export class Search {
  private entriesLeft = ENTRIES_MAX;

  get isExhausted(): boolean {
    return this.entriesLeft <= 0;
  }

  /** Expands `*` and `?` as the shell does. Windows also matches hidden names, in any case. */
  matching(pattern: string): string[] {
    if (!WILDCARD.test(pattern)) return [pattern];
    const name = basename(pattern);
    const matches = (one: string): boolean =>
      process.platform === 'win32'
        ? isMatch(one.toLowerCase(), name.toLowerCase())
        : (!one.startsWith('.') || name.startsWith('.')) && isMatch(one, name);
    return this.matching(dirname(pattern)).flatMap((directory) => {
      if (!WILDCARD.test(name)) return join(directory, name);
      return this.namesIn(directory)
        .filter(matches)
        .map((one) => join(directory, one));
    });
  }

  /** Whether `counts` accepts a file at or below the path. True if the search is exhausted. */
  hasFile(
    path: string,
    counts: (path: string, stats: Stats) => boolean,
    skipsFolder = (_: string) => false,
  ): boolean {
    const stats = statsOf(path);
    if (!stats?.isDirectory()) return !!stats?.isFile() && stats.size > 0 && counts(path, stats);
    if (skipsFolder(path)) return false;
    const names = this.namesIn(path);
    return (
      this.isExhausted || names.some((one) => this.hasFile(join(path, one), counts, skipsFolder))
    );
  }

  private namesIn(directory: string): string[] {
    const names = this.isExhausted ? [] : (attempt(() => readdirSync(directory)) ?? []);
    this.entriesLeft -= names.length;
    return names.slice(0, ENTRIES_MAX);
  }
}

/** Not a regular expression, whose time can grow exponentially with the number of `*`. */
function isMatch(name: string, pattern: string): boolean {
  let ends = [0];
  for (const symbol of pattern.split('')) {
    const [first] = ends;
    if (first === undefined) return false;
    ends =
      symbol === '*'
        ? Array.from({ length: name.length - first + 1 }, (_, at) => first + at)
        : ends
            .filter((at) => at < name.length && [name[at], '?'].includes(symbol))
            .map((at) => at + 1);
  }
  return ends.includes(name.length);
}

export function statsOf(path: string): Stats | undefined {
  return attempt(() => lstatSync(path, { throwIfNoEntry: false }));
}

export function realPathOf(path: string): string {
  return attempt(() => realpathSync.native(path)) ?? path;
}

export function attempt<Result>(work: () => Result): Result | undefined {
  try {
    return work();
  } catch {
    return undefined;
  }
}
