/**
 * Plays through the changes of a tool call, without writing or reading any file. The result tells,
 * for each affected file, where its content would come from afterward.
 */
import { basename, dirname, join, relative } from 'node:path';
import type {
  Content,
  Discard,
  FileChange,
  NameFilter,
  TextEdit,
} from '#coding-agents/hooks/file-changes.js';
import { isWithin } from '#coding-agents/hooks/places.js';
import { exists, isDirectory, matchesName, realPathOf, Search, statsOf } from '../disk.js';
import type { LocalRepositories } from '../repositories.js';
import type { Trees } from './trees.js';

/** Beyond this many files, no folder is copied, because each copy into itself doubles a folder. */
const COPIED_FILES_MAX = 20_000;

/** A part of a planned content. A string is the real path of a file, for what that holds today. */
export type Source =
  | string
  | { readonly text: string }
  | { readonly input: readonly Source[]; readonly edit: TextEdit };

export interface PlannedFile {
  readonly sources: readonly Source[];
  readonly isDeleted?: boolean;
  /** What the file holds today is a scratch copy. */
  readonly isTemporary: boolean;
  /** The call also resets Git's index, which therefore cannot restore the file. */
  readonly resetsIndex?: boolean;
  /** The commit from which Git takes the new content. */
  readonly commit?: string | undefined;
  /** Writing the file can fail, as with an unset variable for its path, so it is no backup. */
  readonly isUncertain?: boolean | undefined;
}

type Step<Kind> = Extract<FileChange, { kind: Kind }>;

export class PlannedFiles {
  /** By real path. */
  readonly files = new Map<string, PlannedFile>();
  private readonly realPaths = new Map<string, string>();
  private readonly newFolders = new Set<string>();

  constructor(
    private readonly trees: Trees,
    private readonly repositories: LocalRepositories,
  ) {}

  /** The sources of all files that are certain to be written. */
  get keptSources(): Source[] {
    const certain = this.files.values().filter(({ isUncertain }) => !isUncertain);
    return [...new Set(certain.flatMap(({ sources }) => sources))];
  }

  /** Returns what a real path would hold after the changes so far. */
  sourcesOf(path: string): readonly Source[] {
    return this.files.get(path)?.sources ?? [path];
  }

  apply(change: FileChange): void {
    if (change.kind === 'discard') this.discard(change);
    else if (change.kind === 'folder') this.addFolder(change.path);
    else if (change.kind === 'copy') this.copyToMatches(change);
    else if (change.kind === 'delete') this.delete(change);
    else this.write(change);
  }

  private write(change: Step<'replace' | 'append' | 'edit'>): void {
    const { isTemporary } = change;
    const added = change.kind === 'edit' ? [] : this.resolved(change.content);
    const tree = change.kind === 'edit' ? change.tree : undefined;
    const paths = this.matching(change.path)
      .map((one) => this.followed(one))
      .flatMap((one) =>
        tree && isDirectory(one) ? this.filesBelow(one, tree, !isTemporary) : one,
      );
    for (const path of paths) {
      const before = this.sourcesOf(path);
      if (change.kind === 'edit') {
        if (change.backup) this.set(path + change.backup, { sources: before, isTemporary });
        const sources = [{ input: before, edit: change.edit }];
        this.set(path, { sources, isTemporary, isUncertain: this.files.get(path)?.isUncertain });
      } else {
        const sources = change.kind === 'append' ? [...new Set([...before, ...added])] : added;
        // A file tool creates the file's folder, whereas a redirection fails without it.
        const lacksFolder = change.kind === 'append' && !this.hasFolder(dirname(path));
        this.set(path, { sources, isTemporary, isUncertain: change.isUnknown || lacksFolder });
      }
    }
  }

  private delete(change: Step<'delete'>): void {
    const deleted = { sources: [], isDeleted: true, isTemporary: change.isTemporary };
    for (const match of this.matching(change.path)) {
      const path = change.followsLink ? this.followed(match) : this.inRealParent(match);
      const isFolder = statsOf(path)?.isDirectory() === true;
      if (!isFolder) this.set(path, deleted);
      if (!change.isTree) continue;
      const isListed = isFolder && !change.isTemporary && !this.trees.isGenerated(path, true);
      for (const file of this.filesBelow(path, change, isListed)) this.set(file, deleted);
    }
  }

  /** A loop can copy one file to each match of a wildcard. */
  private copyToMatches(change: Step<'copy'>): void {
    const isToEach = /[*?]/.test(change.path) && !/[*?]/.test(change.source.path);
    const matches = isToEach ? this.matching(change.path) : [];
    for (const path of matches.length > 0 ? matches : [change.path]) this.copy({ ...change, path });
  }

  private copy(change: Step<'copy'>): void {
    const isIntoFolder = change.isIntoFolder ?? this.hasFolder(change.path);
    if (change.createsFolder) this.addFolder(dirname(change.path));
    for (const source of this.matching(change.source.path)) {
      const target = isIntoFolder ? join(change.path, basename(source)) : change.path;
      if (!isDirectory(source)) {
        this.copyFile(source, target, change);
        continue;
      }
      const canCreate = change.isUnknown || this.hasFolder(dirname(change.path));
      if (!canCreate || this.files.size > COPIED_FILES_MAX) continue;
      const folder = this.followed(source);
      const isListed = exists(target) || !this.trees.isGenerated(folder, true);
      const moves = change.moves === true && statsOf(source)?.isDirectory() === true;
      for (const file of this.filesBelow(folder, change, isListed)) {
        const copy = join(target, relative(folder, file));
        this.addFolder(dirname(copy));
        this.copyFile(file, copy, { ...change, moves });
      }
    }
  }

  private copyFile(source: string, target: string, change: Step<'copy'>): void {
    const from = this.followed(source);
    const to = change.replacesLink ? this.inRealParent(target) : this.followed(target);
    if (from === to || this.files.get(from)?.isDeleted) return;
    const kept = change.keepsTarget ? this.sourcesOf(to) : [];
    const sources = [...new Set([...kept, ...this.sourcesOf(from)])];
    const isUncertain = change.isUnknown || !this.hasFolder(dirname(to));
    // A later step can still read an unknown path, such as the one that `mktemp` prints.
    if (change.isUnknown || !isUncertain) {
      this.set(to, { sources, isTemporary: change.isTemporary, isUncertain });
    }
    if (!change.moves) return;
    const { isTemporary } = change.source;
    const moved = this.inRealParent(source);
    // A move that fails leaves its source.
    if (!isUncertain) this.set(moved, { sources: [], isDeleted: true, isTemporary });
    else if (!this.files.has(moved)) this.set(moved, { sources: [moved], isTemporary });
  }

  private discard(change: Discard): void {
    const planned = {
      sources: [],
      isDeleted: change.clean !== undefined,
      isTemporary: false,
      resetsIndex: change.kinds.includes('tracked'),
      commit: change.commit,
    };
    for (const path of this.repositories
      .discardedPaths(change)
      .map((one) => this.inRealParent(one))) {
      const isFolder = statsOf(path)?.isDirectory() === true;
      const isListed = isFolder && !this.trees.isGenerated(path, true);
      const files = isFolder ? this.filesBelow(path, {}, isListed) : [path];
      for (const file of files) this.set(file, planned);
    }
  }

  /** Returns the planned files below a folder and, with `isListed`, those on the disk. */
  private filesBelow(folder: string, filter: NameFilter, isListed: boolean): string[] {
    const isFiltered = filter.only !== undefined || (filter.except?.length ?? 0) > 0;
    const planned = isFiltered ? [] : this.files.keys().filter((path) => isWithin(path, folder));
    return [...new Set([...planned, ...(isListed ? this.trees.filesBelow(folder, filter) : [])])];
  }

  /** Expands wildcards, which also match the files that the call has created by then. */
  private matching(pattern: string): string[] {
    if (!/[*?[]/.test(pattern) || exists(pattern)) return [pattern];
    const folder = this.followed(dirname(pattern));
    const name = basename(pattern);
    const isMatch = (path: string): boolean =>
      dirname(path) === folder &&
      (name.startsWith('.') || !basename(path).startsWith('.')) &&
      matchesName(basename(path), name);
    const matches = [...new Search().matching(pattern), ...this.files.keys().filter(isMatch)];
    return matches.length > 0
      ? [...new Set(matches.map((one) => this.inRealParent(one)))]
      : [pattern];
  }

  private resolved(content: Content): Source[] {
    const sources = content.flatMap((part): readonly Source[] => {
      if ('text' in part) return [part];
      if ('edit' in part) return [{ input: this.resolved(part.input), edit: part.edit }];
      return this.matching(part.pattern).flatMap((path) => this.sourcesOf(this.followed(path)));
    });
    return [...new Set(sources)];
  }

  private addFolder(path: string): void {
    if (this.hasFolder(path)) return;
    this.newFolders.add(this.followed(path));
    this.addFolder(dirname(path));
  }

  private hasFolder(path: string): boolean {
    return this.newFolders.has(this.followed(path)) || isDirectory(path);
  }

  private set(path: string, file: PlannedFile): void {
    const resetsIndex = file.resetsIndex === true || this.files.get(path)?.resetsIndex === true;
    this.files.set(path, { ...file, resetsIndex });
  }

  /** Follows every link in a path, which need not exist. */
  private followed(path: string): string {
    return this.realPaths.getOrInsertComputed(path, () =>
      exists(path) ? realPathOf(path) : this.inRealParent(path),
    );
  }

  /** Follows every link except the last name. */
  private inRealParent(path: string): string {
    const parent = dirname(path);
    return parent === path ? path : join(this.followed(parent), basename(path));
  }
}
