/** Resolves the paths of one tool call into file actions. */
import { basename, dirname, join, resolve, sep } from 'node:path';
import { type ActionList, PATH_LENGTH_MAX, UnusableCall } from './actions.js';
import { type AccessFacts, type PathFacts, type Place, withoutDefaults } from './facts.js';
import { isWithin, pathFacts, type Roots } from './places.js';

/** The kinds of uncommitted work. `modified` excludes what is staged, and `tracked` includes it. */
export type Change = 'modified' | 'tracked' | 'untracked' | 'ignored';

export interface Repositories {
  /** Whether these paths, or any if there are none, have such changes. True if in doubt. */
  hasChanges(directory: string, kinds: readonly Change[], paths: readonly string[]): boolean;
  /** Whether deleting these branches loses commits that exist nowhere else. True if in doubt. */
  losesCommits(directory: string, branches: readonly string[]): boolean;
  /** The checked-out branch. */
  branch(directory: string): string | undefined;
  /** The remote branch that a push without a refspec changes, when `branch` is checked out. */
  pushTarget(directory: string, branch: string): string | undefined;
}

/** What is lost at a path: one file's content, the files that match it, or everything below it. */
export type Loss = 'content' | 'file' | 'tree';

/** The device that a call runs on. */
export interface Workspace {
  readonly home: string;
  /** The working directory, as an absolute path. */
  readonly directory: string;
  /** The project, and the worktree of it that is in use, if any. Default: the working directory. */
  readonly projects?: readonly string[];
  /** The value of `TMPDIR`. */
  readonly temporary?: string | undefined;
  /** The names of the agents' settings directories. */
  readonly settingsDirectories?: readonly string[];
  /** The variables that move an agent's settings directory, if they are set. */
  readonly settingsVariables?: ReadonlyMap<string, string>;
  /** The usual paths of the settings or credentials that really are at this path. */
  readonly usualPaths?: (path: string) => readonly string[];
  /** Default: every repository has uncommitted work, and an unknown branch. */
  readonly repositories?: Repositories;
  /** Whether this loses a file from before the session that Git cannot restore. Default: no. */
  readonly losesWork?: (path: string, loss: Loss) => boolean;
  /** Follows the symbolic links in as much of an absolute path as exists. */
  realPath(path: string): string;
  exists(path: string): boolean;
}

/**
 * If `computed`, part of the text is known only at run time, and `value` has a placeholder or the
 * source text for that part.
 */
export interface Text {
  readonly value: string;
  readonly computed: boolean;
  /** The forms that a computed text can take, such as `/build` for `$DIR/build`. */
  readonly guesses?: readonly string[] | undefined;
}

export type Access = 'file:read' | 'file:write';

interface Path {
  /** Absolute. */
  readonly value: string;
  readonly computed: boolean;
  /** If the path starts with an unknown part, and so can be anywhere: the rest of it. */
  readonly tail?: string | undefined;
  /** It is only created, as an empty directory. */
  readonly isNewDirectory?: boolean;
}

/** By path. Never changed in place. */
export type Directories = ReadonlyMap<string, Path>;

/** A limit is needed because every relative `cd` can double the number of possible directories. */
const DIRECTORIES_MAX = 128;
const STREAM = /^\/dev\/(?:null|zero|u?random|tty|std(?:in|out|err)|fd\/\d+)$/;
const PATCHED_FILE = /^[ \t]*\*\*\* ((?:Add|Update|Delete) File|Move to):(.*)$/gm;

export class Files {
  /** The directories that the control flow can lead to. Only deletes and Git rely on these. */
  current: Directories;
  /**
   * Every possible working directory. A `cd` adds entries and removes none, because it can fail or
   * be skipped.
   */
  private directories: Directories;
  private readonly roots: Roots;
  private readonly seen = new Set<string>();

  constructor(
    private readonly workspace: Workspace,
    private readonly actions: ActionList,
  ) {
    const { home, directory, projects = [directory], temporary } = workspace;
    this.directories = byPath([{ value: resolve(directory), computed: false }]);
    this.current = this.directories;
    const spellings = (paths: readonly string[]): string[] =>
      paths.flatMap((path) => [resolve(path), workspace.realPath(resolve(path))]).map(withSlashes);
    this.roots = {
      projects: spellings(projects),
      homes: spellings([home]),
      temporary: spellings(temporary ? [temporary] : []),
    };
  }

  /** Returns the directories that are current if the change succeeds. */
  enter(directory: Text): Directories {
    const all = this.resolved(directory, this.directories);
    this.directories = byPath([...this.directories.values(), ...all]);
    const targets = this.guessed(directory, this.current);
    this.current = byPath([...this.current.values(), ...targets]);
    return byPath(targets);
  }

  /** For `cd -` and `popd`, which return to some earlier directory. */
  goBack(): void {
    this.current = this.directories;
  }

  allExist(directories: Directories): boolean {
    return [...directories.values()].every(
      (one) => !one.computed && this.workspace.exists(one.value),
    );
  }

  /** The current directories after changing to each of `steps`. Undefined if one is unknown. */
  after(steps: readonly Text[]): string[] | undefined {
    const paths = this.reached(steps);
    const isUnknown = paths.some(({ value, computed }) => computed && /[$`*{]/.test(value));
    return isUnknown ? undefined : paths.map(({ value }) => value);
  }

  /** Restores the working directories afterward, because a `cd` does not outlast its subshell. */
  inSubshell(work: () => void): void {
    const outer = this.directories;
    work();
    this.directories = outer;
  }

  exists(path: Text): boolean {
    return this.resolved(path, this.directories).some(({ value }) => this.workspace.exists(value));
  }

  /** Adds the path as written and its real path, since a policy may name either. */
  add(action: Access, text: Text, facts: Partial<AccessFacts> = {}): void {
    for (const path of this.resolved(text, this.directories)) {
      this.addPath(action, path, facts);
      this.addPath(action, this.followed(text, path), facts);
    }
  }

  /** A write that creates an empty directory. */
  addDirectory(text: Text): void {
    for (const one of this.resolved(text, this.directories)) {
      const path = { ...one, isNewDirectory: true };
      this.addPath('file:write', path, {});
      this.addPath('file:write', this.followed(text, path), {});
    }
  }

  /** A write that replaces the file's whole content. */
  addOverwrite(text: Text): void {
    for (const path of this.guessed(text, this.current)) {
      if (this.losesWork(path, 'content')) this.addPath('file:write', path, { discardsWork: true });
    }
    this.add('file:write', text);
  }

  /** Whether an earlier part of the call reads the file, as to back it up or to transform it. */
  wasRead(text: Text): boolean {
    const paths = this.resolved(text, this.current);
    return paths.every(({ value, computed }) => this.seen.has(`file:read ${computed} ${value}`));
  }

  /** Whether every directory that is current after changing to each of `steps` is temporary. */
  isTemporary(steps: readonly Text[]): boolean {
    return this.reached(steps).every((path) => this.placeOf(path) === 'temporary');
  }

  /** A delete is also a write. An empty path deletes nothing. */
  addDelete(text: Text, recursive: boolean, canLoseWork = true): void {
    const guesses = text.guesses?.filter(Boolean);
    const deleted = this.guessed({ ...text, guesses }, this.current);
    for (const path of deleted) {
      const discardsWork = canLoseWork && this.losesWork(path, recursive ? 'tree' : 'file');
      const facts = { deletes: true, recursive, discardsWork };
      this.addPath('file:write', path, facts);
      // Deleting a link leaves its target, unless a slash follows it.
      const real = text.value.endsWith('/')
        ? this.followed(text, path).value
        : join(
            this.workspace.realPath(dirname(path.value)),
            path.value.slice(dirname(path.value).length),
          );
      this.addPath('file:write', { ...path, value: real }, facts);
    }
    this.add('file:write', text);
  }

  /** Adds every file of a patch in Codex's format, and returns their names. */
  addPatch(patch: string): string[] {
    return [...patch.matchAll(PATCHED_FILE)].map(([, kind, name = '']) => {
      const text = { value: name.trim(), computed: false };
      if (kind === 'Delete File') this.addDelete(text, false);
      else this.add('file:write', text);
      return text.value;
    });
  }

  private reached(steps: readonly Text[]): Path[] {
    const reached = steps.reduce((from, step) => byPath(this.guessed(step, from)), this.current);
    return [...reached.values()];
  }

  private placeOf(path: Path): Place {
    return this.locate(withSlashes(path.value), path).place;
  }

  private losesWork(path: Path, loss: Loss): boolean {
    // Git's own files, such as a stale `index.lock`, are not work.
    if (STREAM.test(path.value) || path.value.includes(`${sep}.git${sep}`)) return false;
    if (['temporary', 'unknown'].includes(this.placeOf(path))) return false;
    return this.workspace.losesWork?.(path.value, loss) ?? false;
  }

  private addPath(action: Access, path: Path, facts: Partial<AccessFacts>): void {
    const { value, computed } = path;
    const plainKey = `${action} ${computed} ${value}${path.isNewDirectory ? '/' : ''}`;
    const given = withoutDefaults(facts);
    const key = plainKey + Object.keys(given).join();
    if (STREAM.test(value) || this.seen.has(key)) return;
    this.seen.add(key);
    // A delete stands for the write of the same path, but a listing does not stand for a read.
    if (!facts.namesOnly) this.seen.add(plainKey);
    const resource = withSlashes(value);
    const inside = !computed && this.roots.projects.some((root) => isWithin(resource, root));
    const located = withoutDefaults(this.locate(resource, path));
    const own = {
      action,
      resource: this.nameOf(resource, path),
      inside,
      computed,
      ...located,
      ...given,
    };
    this.actions.add(own);
    // Rules know a file by its usual name. Those about its place still see where it really is.
    for (const usual of this.workspace.usualPaths?.(value).map(withSlashes) ?? []) {
      const { homePath } = pathFacts(usual, this.roots);
      this.actions.add({
        ...own,
        resource: this.nameOf(usual, path),
        ...(homePath && { homePath }),
      });
    }
  }

  /**
   * Rules forbid writing an agent's settings directory, which could replace the files in it.
   * Creating it cannot, and the slash keeps those rules from matching.
   */
  private nameOf(resource: string, { isNewDirectory }: Path): string {
    const { settingsDirectories = [] } = this.workspace;
    const isHarmless = isNewDirectory && settingsDirectories.includes(basename(resource));
    return isHarmless ? `${resource}/` : resource;
  }

  private locate(resource: string, { tail }: Path): PathFacts {
    if (tail === undefined) return pathFacts(resource, this.roots);
    // The unknown start may be a home directory.
    return { place: 'unknown', homePath: tail === '' ? '' : `~${tail}`, projectPath: '' };
  }

  private followed(text: Text, path: Path): Path {
    if (STREAM.test(path.value)) return path;
    // The OS resolves a link before a following `..`, so such a path must not be normalized first.
    const target = /^\/.*\/\.\.\//.test(text.value) ? text.value : path.value;
    return { ...path, value: this.workspace.realPath(target) };
  }

  private guessed({ value, computed, guesses = [value] }: Text, from: Directories): Path[] {
    return guesses.flatMap((guess) => this.resolved({ value: guess, computed }, from));
  }

  private resolved({ value, computed }: Text, from: Directories): Path[] {
    const { home } = this.workspace;
    const path = value.replace(/^~([\w.-]*)(?=\/|$)/, (_, user: string) =>
      user === '' ? home : join(dirname(home), user),
    );
    const ownTail = computed ? /^(?:[$`]|\{\})[^/]*(.*)$/s.exec(path)?.[1] : undefined;
    return [...from.values()].map((directory) => {
      const absolute = resolve(directory.value, path);
      if (absolute.length > PATH_LENGTH_MAX) {
        throw new UnusableCall(`a path is longer than ${PATH_LENGTH_MAX} characters`);
      }
      if (path.startsWith('/')) return { value: absolute, computed };
      const tail = directory.tail === undefined ? undefined : join('/', directory.tail, path);
      return { value: absolute, computed: computed || directory.computed, tail: ownTail ?? tail };
    });
  }
}

function byPath(paths: readonly Path[]): Directories {
  const directories = new Map<string, Path>();
  for (const path of paths) {
    if (!directories.get(path.value)?.computed) directories.set(path.value, path);
  }
  if (directories.size <= DIRECTORIES_MAX) return directories;
  throw new UnusableCall('it changes directory too often: use absolute paths');
}

function withSlashes(path: string): string {
  return path.replaceAll(sep, '/');
}
