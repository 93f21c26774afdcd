/**
 * Finds out whether a delete or an overwrite loses work from before the session. Files that the
 * session has written are mostly its own scratch files, and asking about those would be a nuisance.
 */
import { lstatSync, readdirSync, realpathSync, type Stats } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { Loss } from '#coding-agents/hooks/files.js';
import { systemClock } from '#runtime/time/clock.js';
import { repositoryOf } from './project.js';
import type { LocalRepositories } from './repositories.js';

/** For one path, which keeps its search to milliseconds. Beyond either limit, work is assumed. */
const ENTRIES_MAX = 2_000;
/** For all paths of one tool call together. */
const DEADLINE_MS = 3_000;
/** The assumed age of a session whose start is unknown. */
const SESSION_AGE_MS = 3_600_000;
const WILDCARD = /[*?]/;

export class EarlierWork {
  private entriesLeft = ENTRIES_MAX;
  private deadlineMs: number | undefined;
  private startMs: number | undefined;

  /** The session began when its client created the file `transcript`. */
  constructor(
    private readonly transcript: unknown,
    private readonly repositories: LocalRepositories,
  ) {}

  isLost(path: string, loss: Loss): boolean {
    this.deadlineMs ??= systemClock.monotonicMs() + DEADLINE_MS;
    if (systemClock.monotonicMs() > this.deadlineMs) return true;
    this.entriesLeft = ENTRIES_MAX;
    const paths = loss === 'content' ? [realPathOf(path)] : this.matching(path);
    if (this.entriesLeft <= 0) return true;
    const old = paths.filter(
      (one) => (loss === 'tree' || statsOf(one)?.isFile()) && this.hasOldFile(one),
    );
    const byRepository = new Map<string | undefined, string[]>();
    for (const one of old.map(realPathOf)) {
      const repository = repositoryOf(one);
      byRepository.set(repository, [...(byRepository.get(repository) ?? []), one]);
    }
    return [...byRepository].some(([repository, files]) => {
      this.entriesLeft = ENTRIES_MAX;
      const unsaved = repository && this.repositories.unsaved(repository, files);
      return !unsaved || unsaved.some((one) => this.hasOldFile(one));
    });
  }

  /** Expands `*` and `?` as the shell does. */
  private matching(pattern: string): string[] {
    if (!WILDCARD.test(pattern)) return [pattern];
    const name = basename(pattern);
    return this.matching(dirname(pattern)).flatMap((directory) => {
      if (!WILDCARD.test(name)) return join(directory, name);
      const names = this.namesIn(directory).filter((one) => isMatch(one, name));
      return names.map((one) => join(directory, one));
    });
  }

  private hasOldFile(path: string): boolean {
    const stats = statsOf(path);
    if (stats?.isDirectory()) {
      const names = this.namesIn(path);
      return this.entriesLeft <= 0 || names.some((name) => this.hasOldFile(join(path, name)));
    }
    this.startMs ??= startOf(this.transcript);
    return !!stats?.isFile() && stats.size > 0 && stats.mtimeMs < this.startMs;
  }

  private namesIn(directory: string): string[] {
    try {
      const names = this.entriesLeft > 0 ? readdirSync(directory) : [];
      this.entriesLeft -= names.length;
      return names.slice(0, ENTRIES_MAX);
    } catch {
      return [];
    }
  }
}

/** Not a regular expression, whose time can grow exponentially with the number of `*`. */
function isMatch(name: string, pattern: string): boolean {
  if (name.startsWith('.') && !pattern.startsWith('.')) return false;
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

function startOf(transcript: unknown): number {
  const stats = typeof transcript === 'string' ? statsOf(transcript) : undefined;
  return stats?.birthtimeMs || systemClock.wallMs() - SESSION_AGE_MS;
}

function statsOf(path: string): Stats | undefined {
  try {
    return lstatSync(path, { throwIfNoEntry: false });
  } catch {
    return undefined;
  }
}

function realPathOf(path: string): string {
  try {
    return realpathSync.native(path);
  } catch {
    return path;
  }
}
