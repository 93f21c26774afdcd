/** Resolves the paths of one tool call into file actions. */
import { dirname, join, resolve, sep } from 'node:path';
import { type ActionList, PATH_LENGTH_MAX, UnusableCall } from './actions.js';

/** The device that a call runs on. */
export interface Workspace {
  readonly home: string;
  /** The working directory, as an absolute path. */
  readonly directory: string;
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
}

export type Access = 'file:read' | 'file:write';

/** A limit is needed because every relative `cd` can double the number of possible directories. */
const DIRECTORIES_MAX = 128;
const STREAM = /^\/dev\/(?:null|zero|u?random|tty|std(?:in|out|err)|fd\/\d+)$/;
const PATCHED_FILE = /^[ \t]*\*\*\* (?:(?:Add|Update|Delete) File|Move to):(.*)$/gm;

export class Files {
  /**
   * Every possible working directory, and whether its path is computed. A `cd` adds entries and
   * removes none, because it can fail or be skipped.
   */
  private directories: Map<string, boolean>;
  private readonly roots: readonly string[];
  private readonly seen = new Set<string>();

  constructor(
    private readonly workspace: Workspace,
    private readonly actions: ActionList,
  ) {
    const directory = resolve(workspace.directory);
    this.directories = new Map([[directory, false]]);
    this.roots = [directory, workspace.realPath(directory)].map((root) => join(root, sep));
  }

  enter(directory: Text): void {
    for (const { value, computed } of this.resolved(directory)) {
      this.directories.set(value, computed || (this.directories.get(value) ?? false));
    }
    if (this.directories.size > DIRECTORIES_MAX) {
      throw new UnusableCall('it changes directory too often: use absolute paths');
    }
  }

  /** Restores the working directories afterward, because a `cd` does not outlast its subshell. */
  inSubshell(work: () => void): void {
    const outer = new Map(this.directories);
    work();
    this.directories = outer;
  }

  exists(path: Text): boolean {
    return this.resolved(path).some(({ value }) => this.workspace.exists(value));
  }

  /** Adds the path as written and its real path, since a policy may name either. */
  add(action: Access, path: Text): void {
    for (const { value, computed } of this.resolved(path)) {
      const key = `${action} ${computed} ${value}`;
      if (STREAM.test(value) || this.seen.has(key)) continue;
      this.seen.add(key);
      // The OS resolves a link before a following `..`, so such a path must not be normalized
      // first.
      const target = /^\/.*\/\.\.\//.test(path.value) ? path.value : value;
      for (const one of [value, this.workspace.realPath(target)]) {
        const inside = !computed && this.roots.some((root) => join(one, sep).startsWith(root));
        this.actions.add({ action, resource: one.replaceAll(sep, '/'), inside, computed });
      }
    }
  }

  /** Adds every file of a patch in Codex's format, and returns their names. */
  addPatch(patch: string): string[] {
    const names = [...patch.matchAll(PATCHED_FILE)].map(([, name = '']) => name.trim());
    for (const value of names) this.add('file:write', { value, computed: false });
    return names;
  }

  private resolved({ value, computed }: Text): Text[] {
    const { home } = this.workspace;
    const path = value.replace(/^~([\w.-]*)(?=\/|$)/, (_, user: string) =>
      user === '' ? home : join(dirname(home), user),
    );
    return [...this.directories].map(([directory, isComputed]) => {
      const absolute = resolve(directory, path);
      if (absolute.length > PATH_LENGTH_MAX) {
        throw new UnusableCall(`a path is longer than ${PATH_LENGTH_MAX} characters`);
      }
      return { value: absolute, computed: computed || (isComputed && !path.startsWith('/')) };
    });
  }
}
