/**
 * File system reads for the hook: wildcard expansion, tree searches and small files. They are
 * bounded and never throw, because the coding agent waits for the hook before every tool call.
 */
import { lstatSync, readdirSync, readFileSync, realpathSync, type Stats, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';

import { legacyHookDecode } from '@exodus/bytes/encoding-lite.js';
import { look } from './denied-reads.js';

/** The directory entries that one search may list, which keeps it to milliseconds. */
const ENTRIES_MAX = 2_000;
/** The largest file that is read. A kubeconfig with several hundred clusters' certificates fits. */
const TEXT_BYTES_MAX = 4 * 1024 * 1024;
const WILDCARD = /[*?]/;
/** A character class in a pattern, such as `[0-9]`. */
const CLASS = /\[[^/\\[\]]+\]/;
/** One element of a pattern: a character class or a single character. */
const SYMBOL = new RegExp(`${CLASS.source}|.`, 'gs');

/** A search with a budget of directory entries. Once that is exhausted, directories look empty. */
export class Search {
  private entriesLeft = ENTRIES_MAX;

  /** Unless `expandsClasses`, brackets are ordinary characters. */
  constructor(private readonly expandsClasses = true) {}

  get isExhausted(): boolean {
    return this.entriesLeft <= 0;
  }

  /** Expands wildcards as the shell does. Windows also matches hidden names, in any case. */
  matching(pattern: string): string[] {
    const isPattern = (text: string): boolean =>
      WILDCARD.test(text) || (this.expandsClasses && CLASS.test(text));
    if (!isPattern(pattern)) return [pattern];
    const name = basename(pattern);
    const fold = (text: string): string =>
      process.platform === 'win32' ? text.toLowerCase() : text;
    const readings = [fold(name).split('')];
    if (this.expandsClasses && CLASS.test(name)) readings.push(fold(name).match(SYMBOL) ?? []);
    const listsHidden = process.platform === 'win32' || name.startsWith('.');
    const matches = (one: string): boolean =>
      (listsHidden || !one.startsWith('.')) &&
      readings.some((symbols) => isMatch(fold(one), symbols));
    return this.matching(dirname(pattern)).flatMap((directory) => {
      // Brackets are also common in names, as in `app/[id]`.
      const isLiteral = !WILDCARD.test(name) && statsOf(join(directory, name)) !== undefined;
      if (isLiteral || !isPattern(name)) return join(directory, name);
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
    const names = this.isExhausted ? [] : (look(() => readdirSync(directory)) ?? []);
    this.entriesLeft -= names.length;
    return names.slice(0, ENTRIES_MAX);
  }
}

/** Returns the folder that holds every match of a pattern, and their common extension, if any. */
export function scopeOf(pattern: string): { folder: string; extension: string } {
  const isPattern = (text: string): boolean => WILDCARD.test(text) || CLASS.test(text);
  let folder = dirname(pattern);
  while (isPattern(folder) && folder !== dirname(folder)) folder = dirname(folder);
  return { folder: realPathOf(folder), extension: /\.\w+$/.exec(pattern)?.[0] ?? '' };
}

/** Whether a name matches a pattern with wildcards and character classes. */
export function matchesName(name: string, pattern: string): boolean {
  return isMatch(name, pattern.match(SYMBOL) ?? []);
}

/**
 * Matches a name against a pattern, by tracking the positions at which the symbols so far can end.
 * A regular expression could take time that is exponential in the number of `*`.
 */
function isMatch(name: string, symbols: readonly string[]): boolean {
  let ends = [0];
  for (const symbol of symbols) {
    const [first] = ends;
    if (first === undefined) return false;
    ends =
      symbol === '*'
        ? Array.from({ length: name.length - first + 1 }, (_, at) => first + at)
        : ends
            .filter((at) => at < name.length && accepts(symbol, name.charAt(at)))
            .map((at) => at + 1);
  }
  return ends.includes(name.length);
}

function accepts(symbol: string, letter: string): boolean {
  if (symbol.length === 1) return symbol === '?' || symbol === letter;
  const isNegated = '!^'.includes(symbol.charAt(1));
  const ranges = [...symbol.slice(isNegated ? 2 : 1, -1).matchAll(/(.)(?:-(.))?/gs)];
  return ranges.some(([, from = '', to = from]) => from <= letter && letter <= to) !== isNegated;
}

export function statsOf(path: string): Stats | undefined {
  return look(() => lstatSync(path, { throwIfNoEntry: false }));
}

/** Whether the path exists, after following links. */
export function exists(path: string): boolean {
  return look(() => statSync(path, { throwIfNoEntry: false })) !== undefined;
}

export function isDirectory(path: string): boolean {
  return look(() => statSync(path, { throwIfNoEntry: false }))?.isDirectory() === true;
}

/**
 * Reads a text file, or '' if it is missing. Undefined if it is unreadable, too large or irregular.
 */
export function readText(path: string): string | undefined {
  return look(() => {
    const stats = statSync(path, { throwIfNoEntry: false });
    if (stats === undefined) return '';
    if (!stats.isFile() || stats.size > TEXT_BYTES_MAX) return undefined;
    return legacyHookDecode(readFileSync(path));
  });
}

export function realPathOf(path: string): string {
  return look(() => realpathSync.native(path)) ?? path;
}
