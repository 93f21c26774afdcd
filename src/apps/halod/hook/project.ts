/**
 * Finds the project of a coding agent's session: the repository, or else the directory, in which it
 * began. Policies treat paths inside the project differently from others. Only Git's files are
 * read, and no program is started.
 */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { basename, dirname, isAbsolute, join, resolve } from 'node:path';
import { containsHome } from '#coding-agents/settings/dotfiles.js';
import { look } from './denied-reads.js';
import { exists, realPathOf } from './disk.js';

/**
 * The default limit of `textOf`. `HEAD`, `commondir` and a worktree's `.git` each hold one path.
 */
const FILE_BYTES_MAX = 8 * 1024;
/**
 * The most worktrees that are listed, because each costs every tool call three small reads. Further
 * ones count while they are in use.
 */
const WORKTREES_MAX = 64;

export interface Position {
  /** The call's working directory, which follows Claude Code's `cd` and Codex's `workdir`. */
  readonly cwd: string;
  /** Where the session began, if the client reveals that. */
  readonly start: string | undefined;
}

/**
 * Returns the project, followed by the other worktrees of its repository. `main` is the Git
 * directory that they share, whose `worktrees` folder has an entry for each linked worktree.
 */
export function projectsOf({ cwd, start: reportedStart }: Position, home: string): string[] {
  const start = resolve(reportedStart && isAbsolute(reportedStart) ? reportedStart : cwd);
  const repository = repositoryOf(start);
  // A repository of dotfiles does not turn the home directory into the project.
  if (repository === undefined || containsHome(repository, home)) return [start];
  const main = realPathOf(mainGitDirectory(repository));
  if (!isWorktreeOf(repository, main)) return [repository];
  const listed = look(() => readdirSync(join(main, 'worktrees'))) ?? [];
  const candidates = new Set([
    repositoryOf(cwd),
    basename(main) === '.git' ? dirname(main) : undefined,
    ...listed.slice(0, WORKTREES_MAX).map((name) => linkedWorktree(join(main, 'worktrees', name))),
  ]);
  const others = [...candidates]
    .filter((one) => one !== undefined)
    .filter((one) => one !== repository && !containsHome(one, home) && isWorktreeOf(one, main));
  return [repository, ...others];
}

/**
 * Whether the directory is a worktree of the Git directory `main`. Git's link must exist in both
 * directions, because a copied or reused directory has only one.
 */
function isWorktreeOf(directory: string, main: string): boolean {
  const gitDirectory = realPathOf(gitDirectoryOf(directory));
  // Git keeps no link back to the main worktree, and any `.git` file could name `main`. So if
  // `main` is a `.git` folder, only its parent counts.
  if (gitDirectory === main)
    return basename(main) !== '.git' || realPathOf(directory) === dirname(main);
  const linkedBack =
    dirname(gitDirectory) === join(main, 'worktrees') ? linkedWorktree(gitDirectory) : undefined;
  return linkedBack !== undefined && realPathOf(linkedBack) === realPathOf(directory);
}

/** The worktree that an entry of `.git/worktrees` names. */
function linkedWorktree(entry: string): string | undefined {
  const link = textOf(join(entry, 'gitdir'))?.trim();
  return link ? dirname(resolve(entry, link)) : undefined;
}

/** The top of the working tree that contains the directory. */
export function repositoryOf(directory: string): string | undefined {
  if (exists(join(directory, '.git'))) return directory;
  return dirname(directory) === directory ? undefined : repositoryOf(dirname(directory));
}

/** Returns a worktree's Git directory. In a linked worktree or submodule, `.git` only names it. */
export function gitDirectoryOf(repository: string): string {
  const link = /^gitdir: (.+)/.exec(textOf(join(repository, '.git')) ?? '')?.[1];
  return resolve(repository, link ?? '.git');
}

/**
 * Reads a small regular file. Undefined for any other, since reading a pipe could block the hook.
 */
export function textOf(path: string, bytesMax = FILE_BYTES_MAX): string | undefined {
  return look(() => {
    const stats = statSync(path);
    return stats.isFile() && stats.size <= bytesMax ? readFileSync(path, 'utf8') : undefined;
  });
}

/** The Git directory that all worktrees of a repository share. */
export function mainGitDirectory(repository: string): string {
  const gitDirectory = gitDirectoryOf(repository);
  return resolve(gitDirectory, textOf(join(gitDirectory, 'commondir'))?.trim() ?? '.');
}
