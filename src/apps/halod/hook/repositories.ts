/**
 * Queries Git for the hook, such as whether a command would discard uncommitted changes or unmerged
 * commits. Only a few commands need this. Git gets a deadline, and runs no program that a
 * repository configures: no hook, filter, file monitor or transport. If Git fails, a possible loss
 * counts as a real one.
 */

import { spawnSync } from 'node:child_process';
import { join, parse, relative, resolve, sep } from 'node:path';
import type { Discard } from '#coding-agents/hooks/file-changes.js';
import type { Change, Repositories } from '#coding-agents/hooks/files.js';
import { isWithin } from '#coding-agents/hooks/places.js';
import { systemClock } from '#runtime/time/clock.js';
import { gitDirectoryOf, repositoryOf, textOf } from './project.js';

/** The time for all Git processes of one tool call. */
const DEADLINE_MS = 2_000;
/** How many files are checked one by one. For more, one status of a whole directory is faster. */
const SINGLE_FILES_MAX = 3;
const OUTPUT_BYTES_MAX = 1024 * 1024;
/** The Git settings that are read: filters, and those that determine where a push goes. */
const SETTINGS = String.raw`^filter\.|^push\.default$|^remote\..*\.(push|mirror)$|\.merge$`;
const KEPT_VARIABLES = ['PATH', 'HOME', 'XDG_CONFIG_HOME', 'USERPROFILE', 'SystemRoot'];
/** The first two columns of `git status --porcelain`. */
const STATUS: Readonly<Record<Change, RegExp>> = {
  modified: /^.[MTU]/,
  tracked: /^(?:[MTARCU]|.[MTAU])/,
  untracked: /^\?\?/,
  ignored: /^!!/,
};

const OTHERS = ['untracked', 'ignored'] as const;

/** A path whose content Git cannot restore. */
export interface Unsaved {
  readonly path: string;
  readonly kind: 'tracked' | 'untracked' | 'ignored' | 'unknown';
  /** What Git lists: the path, or a directory around it that has no committed file. */
  readonly listed: string;
  /** The path is below one that was asked for. */
  readonly isBelow: boolean;
}

export class LocalRepositories implements Repositories {
  private deadlineMs: number | undefined;
  private singleFiles = 0;
  /** Git's output by command, so that a delete of many files costs no more than a delete of one. */
  private readonly outputs = new Map<string, string | undefined>();
  private readonly savedByPath = new Map<string, ReadonlySet<string> | undefined>();

  constructor(private readonly environment: NodeJS.ProcessEnv) {}

  hasChanges(directory: string, kinds: readonly Change[], paths: readonly string[]): boolean {
    const entries = this.status(directory, kinds, paths);
    return entries?.some((entry) => kinds.some((kind) => STATUS[kind].test(entry))) ?? true;
  }

  /** The parts of `paths` that Git cannot restore, or undefined if that is unknown. */
  unsaved(repository: string, paths: readonly string[]): Unsaved[] | undefined {
    // Git lists nothing for a path deep inside an ignored directory, so it gets the top one.
    const tops = new Set(paths.map((path) => relative(repository, path).split(sep)[0] || '.'));
    const names = [...tops].map((name) => `:(literal)${name}`);
    return this.status(repository, ['untracked', 'ignored'], names)?.flatMap((entry): Unsaved[] => {
      const listed = resolve(repository, entry.slice(3));
      const kind = OTHERS.find((one) => STATUS[one].test(entry)) ?? 'tracked';
      const inside = paths.filter((path) => isWithin(path, listed));
      if (inside.length > 0) return inside.map((path) => ({ path, kind, listed, isBelow: false }));
      const isBelow = paths.some((path) => isWithin(listed, path));
      return isBelow ? [{ path: listed, kind, listed, isBelow }] : [];
    });
  }

  /** Whether Git has this file's content. Faster than `unsaved` in a large repository. */
  isSaved(repository: string, path: string): boolean {
    this.singleFiles += 1;
    if (this.singleFiles > SINGLE_FILES_MAX) return this.unsaved(repository, [path])?.length === 0;
    const name = `:(literal)${relative(repository, path).replaceAll(sep, '/')}`;
    const options = this.withoutFilters(repository);
    const command = ['ls-files', '--modified', '--others', '--', name];
    return options !== undefined && this.git(repository, [...options, ...command]) === '';
  }

  /**
   * The files at or below `path` whose content is in the index. Undefined if that is unknown. A
   * file that Git is told not to check, as with `--skip-worktree`, does not count.
   */
  savedFiles(repository: string, path: string): ReadonlySet<string> | undefined {
    return this.savedByPath.getOrInsertComputed(path, () => {
      const name = `:(literal)${relative(repository, path).replaceAll(sep, '/') || '.'}`;
      const options = this.withoutFilters(repository);
      const command = ['ls-files', '-z', '-v', '--cached', '--modified', '--', name];
      const entries = options && this.git(repository, [...options, ...command])?.split('\0');
      const tagged = (tag: string): Set<string> =>
        new Set(
          entries?.flatMap((one) => (one[0] === tag ? resolve(repository, one.slice(2)) : [])),
        );
      return entries && tagged('H').difference(tagged('C'));
    });
  }

  /** Whether Git tracks any file below the folder. True if in doubt. */
  tracksFilesIn(repository: string, folder: string): boolean {
    const name = `:(literal)${relative(repository, folder).replaceAll(sep, '/') || '.'}`;
    return this.git(repository, ['ls-files', '-z', '--', name]) !== '';
  }

  /**
   * Returns those of the texts that occur in any file of `source`, which is `--cached` or a commit,
   * one per line. They reach Git on its standard input, because other users can list arguments.
   */
  search(repository: string, source: string, texts: readonly string[]): string {
    const options = ['--no-color', '--no-recurse-submodules', '--text', '-F', '-o', '-h'];
    const command = ['grep', ...options, '-f', '-', source, '--'];
    return this.run(repository, command, [0], texts.join('\n')) ?? '';
  }

  /** The files and folders that a Git command would reset or delete, as far as that is known. */
  discardedPaths({ directory, kinds, paths, clean, commit }: Discard): string[] {
    const repository = repositoryOf(directory) ?? directory;
    if (commit !== undefined) {
      // Git would read such a name as an option.
      if (commit.startsWith('-')) return [];
      const options = ['--cached', '--name-only', '-z', '--no-renames', '--diff-filter=D'];
      const listed = this.git(directory, ['diff-index', ...options, commit, '--', ...paths]);
      return listed?.split('\0').flatMap((name) => (name ? resolve(repository, name) : [])) ?? [];
    }
    if (clean === undefined) {
      return (this.status(directory, kinds, paths) ?? [])
        .filter((entry) => kinds.some((kind) => STATUS[kind].test(entry)))
        .map((entry) => resolve(repository, entry.slice(3)));
    }
    const ignoredOption = kinds.includes('untracked') ? '-x' : '-X';
    const listed = this.git(directory, [
      '-c',
      'core.quotePath=false',
      'clean',
      '--dry-run',
      ...(kinds.includes('ignored') ? [ignoredOption] : []),
      ...(clean.hasFolders ? ['-d'] : []),
      ...clean.except.map((pattern) => `--exclude=${pattern}`),
      '--',
      ...paths,
    ]);
    const names = listed?.match(/(?<=^Would remove ).+/gm) ?? [];
    return names.map((name) => resolve(directory, name));
  }

  /** The tracked files whose content Git lacks. Undefined if that is unknown. */
  modified(repository: string): string[] | undefined {
    const options = this.withoutFilters(repository);
    const listed = options && this.git(repository, [...options, 'ls-files', '--modified', '-z']);
    return listed?.split('\0').flatMap((name) => (name ? resolve(repository, name) : []));
  }

  /**
   * Whether deleting the branches loses commits that no other ref has. A squash merge leaves a
   * branch's commits in no other branch, so a branch that was pushed and then deleted on the remote
   * counts as merged.
   */
  losesCommits(directory: string, branches: readonly string[]): boolean {
    // Git resolves a name such as `@{-1}` to some other branch.
    if (branches.some((name) => name.includes('@{'))) return true;
    const refs = branches.map((name) => `refs/heads/${name}`);
    const format = '--format=%(refname) %(upstream:remoteref) %(upstream:track)';
    const listed = this.git(directory, ['for-each-ref', format, ...refs]);
    if (listed === undefined) return true;
    const kept = listed.split('\n').flatMap((line) => {
      const [ref = '', upstream, state] = line.split(' ');
      const isMerged = upstream === ref && state === '[gone]';
      return refs.includes(ref) && !isMerged ? ref : [];
    });
    if (kept.length === 0) return false;
    const others = [...branches.map((name) => `--exclude=${name}`), '--branches'];
    const elsewhere = ['--not', ...others, '--remotes', '--tags', '--'];
    return this.git(directory, ['rev-list', '--max-count=1', ...kept, ...elsewhere]) !== '';
  }

  branch(directory: string): string | undefined {
    const root = repositoryOf(directory);
    const head = root && textOf(join(gitDirectoryOf(root), 'HEAD'));
    const branch = /^ref: refs\/heads\/(.+)/.exec(head ?? '')?.[1];
    // A repository with reftables has this placeholder.
    if (branch !== '.invalid') return branch;
    return this.git(directory, ['symbolic-ref', '--short', 'HEAD'])?.trim() || undefined;
  }

  /** The checked-out commit. In a container, a checkout often belongs to another user. */
  head(directory: string): string | undefined {
    const command = ['-c', 'safe.directory=*', 'rev-parse', '--verify', 'HEAD'];
    return /^[0-9a-f]{40,64}$/m.exec(this.git(directory, command) ?? '')?.[0];
  }

  /** Returns the remote branch that a plain `git push` updates, or undefined if that is unclear. */
  pushTarget(directory: string, branch: string): string | undefined {
    const settings = this.settings(directory);
    if (settings === undefined) return undefined;
    const mode = settings.get('push.default');
    const hasRefspec = [...settings.keys()].some((key) => key.startsWith('remote.'));
    if (hasRefspec || mode === 'matching') return undefined;
    if (mode !== 'upstream' && mode !== 'tracking') return branch;
    return settings.get(`branch.${branch}.merge`)?.replace(/^refs\/heads\//, '') ?? branch;
  }

  /** Returns the entries of `git status`, such as `?? notes/`. */
  private status(
    directory: string,
    kinds: readonly Change[],
    paths: readonly string[],
  ): string[] | undefined {
    const options = this.withoutFilters(directory);
    if (options === undefined) return undefined;
    const listsOthers = kinds.includes('untracked') || kinds.includes('ignored');
    const status = this.git(directory, [
      ...options,
      'status',
      '--porcelain',
      '-z',
      '--no-renames',
      '--ignore-submodules=all',
      `--untracked-files=${listsOthers ? 'normal' : 'no'}`,
      ...(kinds.includes('ignored') ? ['--ignored=matching'] : []),
      '--',
      ...paths,
    ]);
    return status?.split('\0').filter(Boolean);
  }

  /** The options that turn off the repository's filters, if that is possible. */
  private withoutFilters(directory: string): string[] | undefined {
    const settings = this.settings(directory);
    if (settings === undefined) return undefined;
    const filters = [...settings.keys()].filter((key) => key.startsWith('filter.'));
    // `-c` ends a name at its first `=`, so such a filter cannot be turned off.
    if (filters.some((key) => key.includes('='))) return undefined;
    // An empty value is no program, and is false for `required`.
    return filters.flatMap((key) => ['-c', `${key}=`]);
  }

  private settings(directory: string): Map<string, string> | undefined {
    // Exit code 1 means that no setting matches.
    const output = this.git(directory, ['config', '--null', '--get-regexp', SETTINGS], [0, 1]);
    // A name that is not UTF-8 could not be passed back to Git.
    if (output === undefined || output.includes('\ufffd')) return undefined;
    const entries = output.split('\0').map((entry) => entry.split('\n'));
    return new Map(entries.map(([key = '', value = '']) => [key, value]));
  }

  /** Returns Git's cached output, or undefined if Git is missing, fails or is too slow. */
  private git(directory: string, args: readonly string[], codes = [0]): string | undefined {
    const key = JSON.stringify([directory, args]);
    if (!this.outputs.has(key)) this.outputs.set(key, this.run(directory, args, codes));
    return this.outputs.get(key);
  }

  private run(
    directory: string,
    args: readonly string[],
    codes: number[],
    input?: string,
  ): string | undefined {
    this.deadlineMs ??= systemClock.monotonicMs() + DEADLINE_MS;
    const timeout = Math.floor(this.deadlineMs - systemClock.monotonicMs());
    if (timeout <= 0 || [directory, ...args].some((arg) => arg.includes('\0'))) return undefined;
    const kept = KEPT_VARIABLES.map((name) => [name, this.environment[name]]);
    const safe = ['-c', 'core.fsmonitor=', '-c', 'core.hooksPath=/dev/null'];
    const { status, stdout } = spawnSync('git', ['-C', directory, ...safe, ...args], {
      // Outside the repository, so that a relative entry in PATH finds none of its programs.
      cwd: parse(directory).root,
      env: {
        ...Object.fromEntries(kept),
        GIT_OPTIONAL_LOCKS: '0',
        GIT_NO_LAZY_FETCH: '1',
        GIT_ALLOW_PROTOCOL: '',
        // The output of `git clean` is translated.
        LC_ALL: 'C',
      },
      encoding: 'utf8',
      input,
      stdio: [input === undefined ? 'ignore' : 'pipe', 'pipe', 'ignore'],
      maxBuffer: OUTPUT_BYTES_MAX,
      killSignal: 'SIGKILL',
      timeout,
    });
    return status !== null && codes.includes(status) ? stdout : undefined;
  }
}
