/**
 * Determines whether a delete or an overwrite would lose "earlier work": content that Git cannot
 * restore, and that the coding agent's current session did not write. For example, `rm -r notes/`
 * loses work if the user's uncommitted files are in there, but not if the session created them all.
 * Those are mostly scratch files, and asking about them would be a nuisance.
 *
 * The results are two facts of the tool call, for which a policy can require confirmation:
 * `discardsWork` (`isLost`) and `unrecoverable` (`isUnrecoverable`). Both expand the path's
 * wildcards, ask Git what is unsaved there, and then check who wrote those files. If a search
 * exceeds its limit, or a path cannot be read, it is assumed to hold work.
 *
 * An edit gives a file a new time, after which the file would look like the session's own. So
 * `onWrite` and `onRewrite` note a file's origin before it changes.
 */
import type { Stats } from 'node:fs';
import { basename, dirname, relative, sep } from 'node:path';
import { isGenerated, type Standing } from '#coding-agents/hooks/generated.js';
import { isWithin } from '#coding-agents/hooks/places.js';
import type { Loss, LossDetails } from '#coding-agents/hooks/workspace.js';
import { systemClock } from '#runtime/time/clock.js';
import type { Authorship } from './authorship.js';
import { watchDeniedReads } from './denied-reads.js';
import { realPathOf, Search, scopeOf, statsOf } from './disk.js';
import { repositoryOf } from './project.js';
import { keepsMost } from './replacement.js';
import type { LocalRepositories, Unsaved } from './repositories.js';
import type { SessionFiles } from './session-files.js';

/** The time for inspecting all paths of one tool call. */
const DEADLINE_MS = 3_000;

export interface Session {
  /** Determines from a file's times whether this session or another writer changed it. */
  readonly authorship: Authorship;
  /** The session's project directory, and the other worktrees of its repository. */
  readonly projects: readonly string[];
  /** The saved notes on which earlier files this session has edited or replaced. */
  readonly files: SessionFiles;
}

/**
 * Inspects the paths of one tool call. A `loss` specifies what the call destroys at a path: one
 * file's `content`, each matching `file`, or the whole `tree` below it.
 */
export class EarlierWork {
  private deadlineMs: number | undefined;
  private projectRoots: string[] | undefined;

  constructor(
    private readonly session: Session,
    private readonly repositories: LocalRepositories,
  ) {}

  /**
   * Computes `discardsWork`: whether unsaved files from before the session's start would be lost.
   * Ignored files inside a deleted directory do not count. Existing policies rely on this narrow
   * meaning: if the fact covered more, they would ask for confirmation more often.
   */
  isLost(path: string, loss: Loss): boolean {
    const { startMs } = this.session.authorship.activity.head;
    const hasOldFile = (one: string): boolean =>
      this.isPastDeadline || new Search().hasFile(one, (_, stats) => stats.mtimeMs < startMs);
    const wasReadDenied = watchDeniedReads();
    const unsaved = this.unsavedPaths(new Search(false), path, loss, hasOldFile);
    const isLost = (one: Unsaved): boolean =>
      !(one.isBelow && one.kind === 'ignored') && hasOldFile(one.path);
    return (unsaved?.some(isLost) ?? true) || wasReadDenied();
  }

  /**
   * Computes `unrecoverable`: whether unsaved files would be lost that are neither generated nor
   * the session's own.
   */
  isUnrecoverable(path: string, loss: Loss, { content, follows }: LossDetails = {}): boolean {
    if (content !== undefined && keepsMost(path, content)) return false;
    const mayHoldWork = (one: string): boolean =>
      this.holdsWork(one, this.projectOf(one), 'other', false) &&
      !(loss === 'content' && this.isSaved(one));
    const wasReadDenied = watchDeniedReads();
    const unsaved = this.unsavedPaths(new Search(), path, loss, mayHoldWork, follows);
    if (unsaved !== undefined)
      return unsaved.some((entry) => this.isWork(entry)) || wasReadDenied();
    // Too many files match. Their extension, or the folder around them, can still rule out a loss.
    if (!basename(path).includes('*') || follows) return true;
    return !isGenerated(basename(path), 'other') && this.isUnrecoverable(dirname(path), 'tree');
  }

  /**
   * Notes an edit or replacement of earlier work. Call this before the file changes, while its
   * times still show where it came from.
   */
  onWrite(pattern: string, replacesFile: boolean, content?: string): void {
    const { files } = this.session;
    const search = new Search();
    for (const path of search.matching(pattern).map(realPathOf)) {
      const stats = statsOf(path);
      if (!stats?.isFile() || stats.size === 0 || !this.isEarlier(path, stats, !replacesFile))
        continue;
      if (replacesFile) {
        if (this.isUnrecoverable(path, 'content')) files.noteReplacement(path, stats, content);
      } else if (this.isSaved(path)) files.forget(path, stats);
      else files.noteEdit(path, stats);
    }
    if (!search.isExhausted) return;
    const { folder, extension } = scopeOf(pattern);
    files.noteEditsBelow(folder, extension);
  }

  /** Notes the modified files of a repository, before a program rewrites files it does not name. */
  onRewrite(directory: string): void {
    const repository = repositoryOf(realPathOf(directory));
    if (repository === undefined) return;
    const modified = this.repositories.modified(repository);
    for (const path of modified ?? []) {
      if (this.isPastDeadline) break;
      const stats = statsOf(path);
      if (stats?.isFile() && this.isEarlier(path, stats, true)) {
        this.session.files.noteEdit(path, stats);
      }
    }
    if (modified === undefined || this.isPastDeadline)
      this.session.files.noteEditsBelow(repository);
  }

  private isSaved(path: string): boolean {
    const repository = repositoryOf(path);
    return repository !== undefined && this.repositories.isSaved(repository, path);
  }

  private get isPastDeadline(): boolean {
    this.deadlineMs ??= systemClock.monotonicMs() + DEADLINE_MS;
    return systemClock.monotonicMs() > this.deadlineMs;
  }

  /**
   * Lists what Git cannot restore at or below the matching paths, or returns undefined if that is
   * unknown. Git is queried only for the paths that `mayMatter` accepts.
   */
  private unsavedPaths(
    search: Search,
    pattern: string,
    loss: Loss,
    mayMatter: (path: string) => boolean,
    followsLinks = false,
  ): Unsaved[] | undefined {
    const paths = loss === 'content' ? [realPathOf(pattern)] : search.matching(pattern);
    if (search.isExhausted || this.isPastDeadline) return undefined;
    const byRepository = new Map<string | undefined, string[]>();
    for (const one of paths) {
      const stats = statsOf(followsLinks ? realPathOf(one) : one);
      if (!stats?.isFile() && !(loss === 'tree' && stats?.isDirectory())) continue;
      const path = realPathOf(one);
      if (!mayMatter(path)) continue;
      byRepository.getOrInsert(repositoryOf(path), []).push(path);
    }
    const unsaved = [...byRepository].map(([repository, repositoryPaths]) => {
      const listed =
        repository === undefined
          ? undefined
          : this.repositories.unsaved(repository, repositoryPaths);
      return (
        listed ??
        repositoryPaths.map(
          (path): Unsaved => ({ path, kind: 'unknown', listed: path, isBelow: false }),
        )
      );
    });
    return unsaved.flat();
  }

  /**
   * Whether an unsaved path holds earlier work. Its Git status decides where names such as `build/`
   * start to count as a sign of generated files.
   */
  private isWork({ path, kind, listed }: Unsaved): boolean {
    const project = this.projectOf(path);
    if (kind === 'tracked') return this.holdsWork(path, project, 'other', true);
    if (kind === 'ignored') return this.holdsWork(path, repositoryOf(dirname(listed)), kind, false);
    // The folders above `listed` have committed files, so they hold source whatever their names.
    if (kind === 'untracked') return this.holdsWork(path, dirname(listed), kind, false);
    return this.holdsWork(path, project, project === undefined ? 'other' : 'untracked', false);
  }

  /**
   * Whether the path has an earlier file that is not generated. Only the names below `root` can
   * mark a file as generated, and `standing` is the Git status with which they are evaluated.
   */
  private holdsWork(
    path: string,
    root: string | undefined,
    standing: Standing,
    isTracked: boolean,
  ): boolean {
    const nameOf = (one: string): string =>
      (root === undefined ? one : relative(root, one)).replaceAll(sep, '/');
    return (
      this.isPastDeadline ||
      new Search().hasFile(
        path,
        (file, stats) =>
          !isGenerated(nameOf(file), standing) && this.isEarlier(file, stats, isTracked),
        (folder) => isGenerated(`${nameOf(folder)}/`, standing),
      )
    );
  }

  /**
   * Whether a file has content that this session did not write. For a tracked file, the creation
   * time is ignored, because it says nothing about uncommitted changes.
   */
  private isEarlier(path: string, stats: Stats, isTracked: boolean): boolean {
    const { authorship } = this.session;
    if (!authorship.isOwn(path, stats.mtimeMs)) return true;
    const origin = this.session.files.originOf(path, stats);
    if (origin !== undefined) return origin === 'earlier';
    // A file system that does not know the time of creation reports zero.
    return !isTracked && stats.birthtimeMs > 0 && !authorship.isOwn(path, stats.birthtimeMs);
  }

  private projectOf(path: string): string | undefined {
    // A worktree can be inside another, so the longest path comes first.
    this.projectRoots ??= this.session.projects.map(realPathOf).sort((a, b) => b.length - a.length);
    return this.projectRoots.find((project) => isWithin(path, project));
  }
}
