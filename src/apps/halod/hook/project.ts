/** Finds the project of a session: the repository, or else the directory, in which it began. */
import { existsSync, readFileSync, statSync } from 'node:fs';
import { dirname, isAbsolute, join, resolve } from 'node:path';
import { isWithin } from '#coding-agents/hooks/places.js';

/** `HEAD`, `commondir` and a worktree's `.git` each hold one path. */
const FILE_BYTES_MAX = 8 * 1024;

export interface Position {
  /** It follows Claude Code's `cd` and Codex's `workdir`. */
  readonly cwd: string;
  /** Where the session began, if the client reveals that. */
  readonly start: string | undefined;
  /** The event's `transcript_path`. */
  readonly transcript?: unknown;
  /** The event's `session_id`. */
  readonly session?: string;
}

/** The project, followed by the worktree of it that `cwd` is in, if that is another one. */
export function projectsOf({ cwd, start: given }: Position, home: string): string[] {
  const start = resolve(given && isAbsolute(given) ? given : cwd);
  const repository = repositoryOf(start);
  // A repository of dotfiles does not turn the home directory into the project.
  if (repository === undefined || isWithin(home, repository)) return [start];
  const other = start === cwd ? repository : (repositoryOf(cwd) ?? repository);
  const isWorktree =
    other !== repository && mainGitDirectory(other) === mainGitDirectory(repository);
  return isWorktree ? [repository, other] : [repository];
}

/** The top of the working tree that contains the directory. */
export function repositoryOf(directory: string): string | undefined {
  if (existsSync(join(directory, '.git'))) return directory;
  return dirname(directory) === directory ? undefined : repositoryOf(dirname(directory));
}

/** In a linked worktree or a submodule, `.git` is a file that names the directory. */
export function gitDirectoryOf(repository: string): string {
  const link = /^gitdir: (.+)/.exec(textOf(join(repository, '.git')) ?? '')?.[1];
  return resolve(repository, link ?? '.git');
}

/** Undefined unless it is a small regular file, since reading a pipe could block the hook. */
export function textOf(path: string, bytesMax = FILE_BYTES_MAX): string | undefined {
  try {
    const stats = statSync(path);
    return stats.isFile() && stats.size <= bytesMax ? readFileSync(path, 'utf8') : undefined;
  } catch {
    return undefined;
  }
}

/** The Git directory that all worktrees of a repository share. */
export function mainGitDirectory(repository: string): string {
  const own = gitDirectoryOf(repository);
  return resolve(own, textOf(join(own, 'commondir'))?.trim() ?? '.');
}
