/**
 * Inspects Git repositories for the few commands that need it. Git gets a deadline, and runs no
 * program that a repository configures: no hook, filter, file monitor or transport.
 */
import { spawnSync } from 'node:child_process';
import { join, parse } from 'node:path';
import type { Change, Repositories } from '../../../hooks/files.js';
import { systemClock } from '../../../runtime/time/clock.js';
import { gitDirectoryOf, repositoryOf, textOf } from './project.js';

/** For all Git processes of one tool call together. */
const DEADLINE_MS = 2_000;
const OUTPUT_BYTES_MAX = 1024 * 1024;
const SETTINGS = String.raw`^filter\.|^push\.default$|^remote\..*\.(push|mirror)$|\.merge$`;
const KEPT_VARIABLES = ['PATH', 'HOME', 'XDG_CONFIG_HOME', 'USERPROFILE', 'SystemRoot'];
/** The first two columns of `git status --porcelain`. */
const STATUS: Readonly<Record<Change, RegExp>> = {
  modified: /^.[MTU]/m,
  tracked: /^(?:[MTARCU]|.[MTAU])/m,
  untracked: /^\?\?/m,
  ignored: /^!!/m,
};

export class LocalRepositories implements Repositories {
  private deadlineMs: number | undefined;

  constructor(private readonly environment: NodeJS.ProcessEnv) {}

  hasChanges(directory: string, kinds: readonly Change[], paths: readonly string[]): boolean {
    const settings = this.settings(directory);
    if (settings === undefined) return true;
    const filters = [...settings.keys()].filter((key) => key.startsWith('filter.'));
    // `-c` ends a name at its first `=`, so such a filter cannot be turned off.
    if (filters.some((key) => key.includes('='))) return true;
    const listsOthers = kinds.includes('untracked') || kinds.includes('ignored');
    const status = this.git(directory, [
      // An empty value is no program, and is false for `required`.
      ...filters.flatMap((key) => ['-c', `${key}=`]),
      'status',
      '--porcelain',
      '--no-renames',
      '--ignore-submodules=all',
      `--untracked-files=${listsOthers ? 'normal' : 'no'}`,
      ...(kinds.includes('ignored') ? ['--ignored=matching'] : []),
      '--',
      ...paths,
    ]);
    return status === undefined || kinds.some((kind) => STATUS[kind].test(status));
  }

  branch(directory: string): string | undefined {
    const root = repositoryOf(directory);
    const head = root && textOf(join(gitDirectoryOf(root), 'HEAD'));
    const branch = /^ref: refs\/heads\/(.+)/.exec(head ?? '')?.[1];
    // A repository with reftables has this placeholder.
    if (branch !== '.invalid') return branch;
    return this.git(directory, ['symbolic-ref', '--short', 'HEAD'])?.trim() || undefined;
  }

  pushTarget(directory: string, branch: string): string | undefined {
    const settings = this.settings(directory) ?? new Map<string, string>();
    const mode = settings.get('push.default');
    const hasRefspec = [...settings.keys()].some((key) => key.startsWith('remote.'));
    if (hasRefspec || mode === 'matching') return undefined;
    if (mode !== 'upstream' && mode !== 'tracking') return branch;
    return settings.get(`branch.${branch}.merge`)?.replace(/^refs\/heads\//, '') ?? branch;
  }

  private settings(directory: string): Map<string, string> | undefined {
    // Exit code 1 means that no setting matches.
    const output = this.git(directory, ['config', '--null', '--get-regexp', SETTINGS], [0, 1]);
    // A name that is not UTF-8 could not be passed back to Git.
    if (output === undefined || output.includes('\ufffd')) return undefined;
    const entries = output.split('\0').map((entry) => entry.split('\n'));
    return new Map(entries.map(([key = '', value = '']) => [key, value]));
  }

  /** Undefined if Git is missing, fails or is too slow. */
  private git(directory: string, args: readonly string[], codes = [0]): string | undefined {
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
      },
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'ignore'],
      maxBuffer: OUTPUT_BYTES_MAX,
      killSignal: 'SIGKILL',
      timeout,
    });
    return status !== null && codes.includes(status) ? stdout : undefined;
  }
}
