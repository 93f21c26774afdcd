/**
 * Derives the facts of Git commands: whether one discards work that exists nowhere else, and which
 * remote branches a push changes. Earlier commands of the same call count, so
 * `git stash && git reset --hard` discards nothing. If in doubt, a command is assumed to discard
 * work.
 *
 * The same call can change what a later command finds, so `GitCommands` notes stashes, merges and
 * branch switches. Everything else comes from `repositories`, which inspects the real repository.
 */

import { ANY_BRANCH, type Facts } from './facts.js';
import type { FileChanges } from './file-changes.js';
import type { Change, Repositories, Text } from './files.js';

/** Where a command runs. */
export interface GitLocation {
  readonly changes: Pick<FileChanges, 'discard' | 'delete'>;
  /** The possible directories after changing to each of `steps`. Undefined if they are unknown. */
  after(steps: readonly Text[]): readonly string[] | undefined;
  exists(path: Text): boolean;
  isTemporary(steps: readonly Text[]): boolean;
}

/** What an earlier `git stash` of the same call saves. */
interface Stash {
  readonly directory: string;
  readonly kinds: readonly Change[];
  hasSucceeded(): boolean;
}

interface GitCommand {
  readonly name: string;
  /** The values of `-C`. Undefined if an option selects the repository in another way. */
  readonly steps: readonly Text[] | undefined;
  /** With each letter of `-fd` as an option of its own, and without values. */
  readonly options: ReadonlySet<string>;
  readonly operands: readonly Text[];
  /** The patterns of the files that `git clean` leaves alone. */
  readonly excluded: readonly string[];
  /** The value of `--source`, with which `git restore` names a commit. */
  readonly source: Text | undefined;
  /** The operands after `--`. Undefined without that marker. */
  readonly paths: readonly Text[] | undefined;
}

const GLOBAL_VALUED = ['-C', '-c', '--git-dir', '--work-tree', '--namespace', '--config-env'];
const VALUED: Readonly<Record<string, readonly string[]>> = {
  checkout: ['-b', '-B', '--orphan'],
  switch: ['-c', '-C', '--create', '--force-create', '--orphan'],
  restore: ['-s', '--source'],
  stash: ['-m', '--message'],
  merge: ['-m', '--message'],
  clean: ['-e', '--exclude'],
  push: ['-o', '--push-option', '--repo', '--receive-pack', '--exec'],
};
/** The options with which `git stash` still saves every change. */
const WHOLE_STASH = /^-(?:[amqu]|-all|-message|-quiet|-include-untracked)$/;
/** Matches an operand that is a path, unlike revisions such as `v1.2` and `fix/login`. */
const FILE_LIKE = /^\.{1,2}(?:\/|$)|^:\/|[*?]|\/$|\.[A-Za-z]\w*$/;

/** The Git commands of one call, in order. Only those that need it look at a repository. */
export class GitCommands {
  /** The branch that an earlier command may have checked out. */
  private switchedTo: string | undefined;
  /** An earlier command brings back work that the repository does not show yet. */
  private hasUnstashed = false;
  private stash: Stash | undefined;
  /** By branch, whether an earlier `git merge` of it has succeeded. */
  private readonly merges = new Map<string, () => boolean>();

  constructor(
    private readonly location: GitLocation,
    private readonly repositories: Repositories,
  ) {}

  /**
   * Returns a command's facts, with one entry for each branch of a push. `hasMoreArguments` means
   * that more arguments are added at run time. `hasSucceeded` reports whether a later command runs
   * only if this one succeeds.
   */
  factsOf(args: readonly Text[], hasMoreArguments: boolean, hasSucceeded = () => false): Facts[] {
    const command = parsed(args);
    if (command.name === 'push') return this.pushes(command, hasMoreArguments);
    const discardsWork = this.discards(command, hasMoreArguments);
    this.noteOverwrites(command);
    this.noteRemovedWorktree(command);
    const first = command.operands[0]?.value ?? '';
    if (command.name === 'stash' && ['pop', 'apply'].includes(first)) this.hasUnstashed = true;
    if (command.name === 'stash' && !hasMoreArguments) this.noteStash(command, hasSucceeded);
    if (command.name === 'merge') this.merges.set(first, hasSucceeded);
    if (command.name === 'switch' || (command.name === 'checkout' && !command.paths)) {
      const at = args.findIndex(({ value }) => VALUED[command.name]?.includes(value));
      const createsBranch = at > args.findIndex(({ value }) => value === command.name);
      const branch = createsBranch ? args[at + 1] : command.operands[0];
      this.switchedTo = branch?.computed === false ? branch.value : ANY_BRANCH;
    }
    return [{ discardsWork }];
  }

  /** Records that checking out a commit overwrites its files, even those that are ignored now. */
  private noteOverwrites(command: GitCommand): void {
    const { name, options, operands, steps } = command;
    const has = (...names: string[]): boolean => names.some((one) => options.has(one));
    const isRestore = name === 'restore' && (has('-W', '--worktree') || !has('-S', '--staged'));
    const isCheckout = ['checkout', 'switch'].includes(name) || (name === 'reset' && has('--hard'));
    if (!isRestore && !isCheckout) return;
    const commit = isRestore ? command.source : operands[0];
    if (!commit || commit.computed || !steps || this.location.isTemporary(steps)) return;
    if (this.stash?.hasSucceeded() && this.stash.kinds.includes('ignored')) return;
    const paths = pathspecsOf([...operands.slice(isRestore ? 0 : 1), ...(command.paths ?? [])]);
    for (const directory of this.location.after(steps) ?? []) {
      this.location.changes.discard({ directory, kinds: [], paths, commit: commit.value });
    }
  }

  /** Records the deletion of a worktree, whose ignored files Git deletes even without `--force`. */
  private noteRemovedWorktree({ name, operands, paths = [], steps }: GitCommand): void {
    const [verb, worktree] = [...operands, ...paths];
    if (name !== 'worktree' || verb?.value !== 'remove' || !steps || !worktree) return;
    for (const value of this.location.after([...steps, worktree]) ?? []) {
      this.location.changes.delete({ value, computed: false }, { isTree: true });
    }
  }

  /** Records a `git stash` that saves every change of a known directory. */
  private noteStash(command: GitCommand, hasSucceeded: () => boolean): void {
    const { options, operands, paths, steps } = command;
    const [verb = 'push', ...rest] = operands.map(({ value }) => value);
    const savesAll = verb === 'save' || (verb === 'push' && rest.length === 0 && !paths);
    const [directory, ...others] = (steps && this.location.after(steps)) || [];
    if (!savesAll || directory === undefined || others.length > 0) return;
    if ([...options].some((option) => !WHOLE_STASH.test(option))) return;
    const kinds: Change[] = ['modified', 'tracked'];
    if (options.has('-u') || options.has('--include-untracked')) kinds.push('untracked');
    if (options.has('-a') || options.has('--all')) kinds.push('untracked', 'ignored');
    this.stash = { directory, kinds, hasSucceeded };
  }

  /** Whether the command destroys uncommitted changes, a stash, or commits of a deleted branch. */
  private discards(command: GitCommand, hasMoreArguments: boolean): boolean {
    const { name, options, operands, paths } = command;
    const has = (...names: string[]): boolean => names.some((one) => options.has(one));
    const isForced = has('-f', '--force', '--discard-changes');
    const all = hasMoreArguments ? [] : [...operands, ...(paths ?? [])];
    const first = operands[0]?.value;
    // `--ours` and `--theirs` resolve a conflict.
    if (['checkout', 'restore'].includes(name) && has('--ours', '--theirs')) return false;
    switch (name) {
      case 'reset':
        return has('--hard') && this.hasChanges(command, ['tracked'], []);
      case 'read-tree':
        return has('--reset') && has('-u') && this.hasChanges(command, ['tracked'], []);
      case 'checkout-index':
        return isForced && !has('--prefix') && this.hasChanges(command, ['modified'], all);
      case 'switch':
        return isForced && this.hasChanges(command, ['tracked'], []);
      case 'checkout':
        return this.checkoutDiscards(command, hasMoreArguments);
      case 'restore': {
        const isStaged = has('-S', '--staged');
        if (isStaged && !has('-W', '--worktree')) return false;
        const kind = isStaged || has('-s', '--source') ? 'tracked' : 'modified';
        return this.hasChanges(command, [kind], all);
      }
      case 'rm':
        return isForced && !has('--cached') && this.hasChanges(command, ['tracked'], all);
      case 'clean': {
        const kinds: Change[] = has('-x', '-X') ? ['ignored'] : [];
        if (!has('-X')) kinds.push('untracked');
        // With `-X`, Git can remove a whole ignored directory for a path inside it.
        return this.hasChanges(command, kinds, has('-X') ? [] : all);
      }
      case 'stash':
        return first === 'drop' || first === 'clear';
      case 'branch': {
        const deletes = has('-D') || (isForced && has('-d', '--delete'));
        return deletes && !has('-r', '--remotes') && this.losesCommits(command, hasMoreArguments);
      }
      case 'worktree': {
        if (first !== 'remove' || !isForced) return false;
        const steps = command.steps && operands[1] && [...command.steps, operands[1]];
        return this.hasChanges({ ...command, steps }, ['tracked', 'untracked'], []);
      }
      case 'submodule':
        if (first === 'foreach') return has('--hard') || /reset --hard|clean -/.test(textOf(all));
        return isForced && (first === 'deinit' || first === 'update');
      default:
        return false;
    }
  }

  private checkoutDiscards(command: GitCommand, hasMoreArguments: boolean): boolean {
    const { options, operands } = command;
    const [first] = operands;
    const isPath = first && (FILE_LIKE.test(first.value) || this.location.exists(first));
    const paths = command.paths ?? operands.slice(isPath ? 0 : 1);
    if (paths.length === 0 && !hasMoreArguments) {
      const isForced = options.has('-f') || options.has('--force');
      return isForced && this.hasChanges(command, ['tracked'], []);
    }
    const hasSource = command.paths ? first !== undefined : paths.length < operands.length;
    return this.hasChanges(
      command,
      [hasSource ? 'tracked' : 'modified'],
      hasMoreArguments ? [] : paths,
    );
  }

  /**
   * Whether the paths have changes of these kinds that no earlier stash saves. True if in doubt. It
   * also records that the command discards those changes.
   */
  private hasChanges(command: GitCommand, kinds: Change[], paths: readonly Text[]): boolean {
    if (command.steps && this.location.isTemporary(command.steps)) return false;
    const directories = command.steps && this.location.after(command.steps);
    if (!directories) return true;
    const names = pathspecsOf(paths);
    const stash = !this.hasUnstashed && this.stash?.hasSucceeded() ? this.stash : undefined;
    const discards = directories.flatMap((directory) => {
      const unsaved = kinds.filter(
        (kind) => directory !== stash?.directory || !stash.kinds.includes(kind),
      );
      return unsaved.length > 0 ? { directory, kinds: unsaved, paths: names } : [];
    });
    const hasFolders = command.options.has('-d');
    const clean = command.name === 'clean' ? { hasFolders, except: command.excluded } : undefined;
    for (const discard of discards) this.location.changes.discard({ ...discard, clean });
    if (this.hasUnstashed || command.options.has('--recurse-submodules')) return true;
    return discards.some((one) => this.repositories.hasChanges(one.directory, one.kinds, names));
  }

  private losesCommits(
    { steps, operands, paths = [] }: GitCommand,
    hasMoreArguments: boolean,
  ): boolean {
    if (steps && this.location.isTemporary(steps)) return false;
    const directories = steps && this.location.after(steps);
    const named = [...operands, ...paths];
    if (!directories || hasMoreArguments || named.some(({ computed }) => computed)) return true;
    const branches = named.map(({ value }) => value).filter((one) => !this.merges.get(one)?.());
    if (branches.length === 0) return false;
    return directories.some((one) => this.repositories.losesCommits(one, branches));
  }

  /** Returns one entry for each remote branch that a push changes, and whether it is forced. */
  private pushes(command: GitCommand, hasMoreArguments: boolean): Facts[] {
    const has = (...names: string[]): boolean => names.some((one) => command.options.has(one));
    const rewrites = has('-f', '--force', '--force-with-lease', '-d', '--delete', '--prune');
    if (hasMoreArguments || has('--mirror', '--all', '--branches')) {
      return [{ branch: ANY_BRANCH, rewrites: rewrites || has('--mirror') }];
    }
    const refspecs = [...command.operands, ...(command.paths ?? [])].slice(1);
    if (refspecs.length === 0) {
      if (has('--tags')) return [{ rewrites }];
      return this.currentBranches(command, true).map((branch) => ({ branch, rewrites }));
    }
    return refspecs.flatMap(({ value, computed }) => {
      const target = value.replace(/^\+|^.*:/s, '').replace(/^refs\/heads\//, '');
      const isUnknown =
        target === '' || target.includes('*') || (computed && /^[$`{]/.test(target));
      const named = isUnknown ? ANY_BRANCH : target;
      const isCurrent = target === 'HEAD' || target === '@';
      return (isCurrent ? this.currentBranches(command, false) : [named]).map((branch) => ({
        branch: branch.startsWith('refs/tags/') ? '' : branch,
        rewrites: rewrites || /^[+:]./.test(value),
      }));
    });
  }

  private currentBranches({ steps }: GitCommand, usesSettings: boolean): string[] {
    const directories = (steps && this.location.after(steps)) || [];
    const branches = directories.flatMap((directory) => {
      const branch = this.switchedTo ?? this.repositories.branch(directory) ?? ANY_BRANCH;
      if (!usesSettings || branch === ANY_BRANCH) return branch;
      return this.repositories.pushTarget(directory, branch) ?? ANY_BRANCH;
    });
    return branches.length === 0 ? [ANY_BRANCH] : branches;
  }
}

function parsed(args: readonly Text[]): GitCommand {
  let steps: Text[] | undefined = [];
  let at = 0;
  for (; args[at]?.value.startsWith('-'); at += 1) {
    const option = args[at]?.value ?? '';
    if (/^--(?:git-dir|work-tree)/.test(option)) steps = undefined;
    if (!GLOBAL_VALUED.includes(option)) continue;
    at += 1;
    if (option === '-C') steps?.push(...args.slice(at, at + 1));
  }
  const name = args[at]?.value ?? '';
  const valued = Object.hasOwn(VALUED, name) ? VALUED[name] : [];
  const options = new Set<string>();
  const operands: Text[] = [];
  let isValue = false;
  const rest = args.slice(at + 1);
  const excluded = rest.flatMap(({ value }, index) => {
    if (/^(?:-[a-zA-Z]*e|--exclude)$/.test(rest[index - 1]?.value ?? '')) return value;
    return /^(?:--exclude=|-e)(.+)/s.exec(value)?.[1] ?? [];
  });
  const [source] = rest.flatMap((arg, index) => {
    if (/^(?:-s|--source)$/.test(rest[index - 1]?.value ?? '')) return arg;
    const value = /^(?:--source=|-s)(.+)/s.exec(arg.value)?.[1];
    return value === undefined ? [] : { value, computed: arg.computed };
  });
  const command = { name, steps, options, operands, excluded, source };
  for (const [index, arg] of rest.entries()) {
    const { value } = arg;
    if (value === '--') return { ...command, paths: rest.slice(index + 1) };
    if (value.startsWith('--')) options.add(value.replace(/=.*/s, ''));
    else if (value.startsWith('-')) for (const letter of value.slice(1)) options.add(`-${letter}`);
    else if (!isValue) operands.push(arg);
    isValue = valued?.includes(value.replace(/^-[dfqxX]+e$/, '-e')) ?? false;
  }
  return { ...command, paths: undefined };
}

/** Returns no pathspec, which selects all files, if any path is known only at run time. */
function pathspecsOf(paths: readonly Text[]): string[] {
  const isKnown = paths.every(({ value, computed }) => !computed && !value.startsWith('~'));
  return isKnown ? paths.map(({ value }) => value) : [];
}

function textOf(words: readonly Text[]): string {
  return words.map(({ value }) => value).join(' ');
}

/** Stands in for repositories that cannot be inspected, as in a policy test. */
export function assumedRepositories(hasChanges: boolean, branch?: string): Repositories {
  return {
    hasChanges: () => hasChanges,
    losesCommits: () => hasChanges,
    branch: () => branch,
    pushTarget: (_, own) => own,
  };
}
