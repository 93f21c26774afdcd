/**
 * Records how a tool call would change the content of files, step by step. The analysis reads no
 * file for this. `halod` plays the steps through afterward, to find the secrets that they drop.
 *
 * A content lists only what is known to be in it. So the output of an unknown program is empty, and
 * a file that gets such output has lost everything.
 */
import type { Text } from './text.js';

/** The kinds of uncommitted work. `modified` excludes what is staged, and `tracked` includes it. */
export type Change = 'modified' | 'tracked' | 'untracked' | 'ignored';

/** Returns a text after an edit. It can be slow or throw, because a model wrote its patterns. */
export type TextEdit = (text: string) => string;

export type ContentPart =
  | { readonly text: string }
  /** What the matching files hold when the step runs. */
  | { readonly pattern: string }
  | { readonly input: Content; readonly edit: TextEdit };

export type Content = readonly ContentPart[];

/** An edit whose result is unknown. */
export const UNKNOWN_EDIT: TextEdit = () => '';

/** Patterns of names that narrow a directory tree. */
export interface NameFilter {
  /** Only the files with one of these names count, or those in a folder with such a name. */
  readonly only?: readonly string[];
  readonly except?: readonly string[];
}

export interface EditOptions {
  readonly edit: TextEdit;
  readonly backup: string;
  /** Set if the edit applies to the files below a folder. */
  readonly tree?: NameFilter | undefined;
}

export interface DeleteOptions extends NameFilter {
  readonly isTree: boolean;
}

export interface CopyOptions extends NameFilter {
  /** The source is deleted. */
  readonly moves?: boolean;
  /** An existing file at the target stays, or is backed up. */
  readonly keepsTarget?: boolean;
  /** A link at the target is replaced, and not the file that it leads to. */
  readonly replacesLink?: boolean;
  /** A missing folder around the target is created. Otherwise the copy fails. */
  readonly createsFolder?: boolean;
  /** Whether the target is the copy's folder. Default: if it is an existing directory. */
  readonly isIntoFolder?: boolean | undefined;
}

/** The uncommitted work that a Git command throws away. */
export interface Discard {
  readonly kind: 'discard';
  readonly directory: string;
  readonly kinds: readonly Change[];
  /** Git's pathspecs. Without any, the command applies to all files. */
  readonly paths: readonly string[];
  /** If set, the command overwrites the files that this commit has and the index lacks. */
  readonly commit?: string;
  /** Set for `git clean`. */
  readonly clean?: { readonly hasFolders: boolean; readonly except: readonly string[] } | undefined;
}

/** An absolute path, which can have wildcards. */
export interface ChangedPath {
  readonly path: string;
  /** The path is in a temporary directory, where only scratch copies are expected. */
  readonly isTemporary: boolean;
  /** The path starts with a part that is known only at run time. */
  readonly isUnknown?: boolean;
}

export type FileChange =
  | (ChangedPath & { readonly kind: 'replace' | 'append'; readonly content: Content })
  | (ChangedPath & EditOptions & { readonly kind: 'edit' })
  | (ChangedPath & DeleteOptions & { readonly kind: 'delete'; readonly followsLink: boolean })
  | (ChangedPath & CopyOptions & { readonly kind: 'copy'; readonly source: ChangedPath })
  | (ChangedPath & { readonly kind: 'folder' })
  | Discard;

/** What a test of a file tells about its branch. The paths are absolute. */
export interface Condition {
  /** The branch runs only if these files are missing, so it cannot change what they hold. */
  readonly intact?: readonly string[];
  /** The test holds for these paths, so a backup from or to one of them is made. */
  readonly certain?: readonly string[];
}

export interface ChangeSink {
  add(change: FileChange): void;
  /** Starts the changes that happen only under a condition. Branches can nest. */
  enterBranch(condition: Condition): void;
  leaveBranch(): void;
}

export class FileChanges {
  /**
   * `lists` gets the changes. Without it, nothing is recorded. `pathsOf` returns every path that a
   * text can name.
   */
  constructor(
    readonly lists: ChangeSink | undefined,
    private readonly pathsOf: (text: Text) => ChangedPath[],
  ) {}

  get isRecording(): boolean {
    return this.lists !== undefined;
  }

  contentOf(file: Text): Content {
    return this.targetsOf(file).map(({ path }) => ({ pattern: path }));
  }

  replace(file: Text, content: Content = []): void {
    for (const target of this.targetsOf(file)) this.add({ kind: 'replace', content, ...target });
  }

  /** A redirection empties its file before the command runs, so `cat a > a` loses everything. */
  redirect(file: Text, content: Content, appends: boolean): void {
    if (!appends) this.replace(file);
    for (const target of this.targetsOf(file)) this.add({ kind: 'append', content, ...target });
  }

  /** Records an edit in place. `backup` is the suffix of a copy that keeps the earlier content. */
  edit(file: Text, edit: TextEdit, backup = '', tree?: NameFilter): void {
    for (const target of this.targetsOf(file))
      this.add({ kind: 'edit', edit, backup, tree, ...target });
  }

  delete(file: Text, options: DeleteOptions): void {
    const followsLink = file.value.endsWith('/');
    for (const target of this.targetsOf(file)) {
      this.add({ kind: 'delete', followsLink, ...options, ...target });
    }
  }

  copy(from: Text, to: Text, options: CopyOptions = {}): void {
    const sources = this.targetsOf(from);
    const targets = this.targetsOf(to);
    // The source is a device such as `/dev/null`.
    if (sources.length === 0 && !options.keepsTarget) this.replace(to);
    // Equally many values come from the same loop or the same possible directories.
    const isPaired = sources.length === targets.length;
    for (const [at, source] of sources.entries()) {
      for (const target of isPaired ? targets.slice(at, at + 1) : targets) {
        this.add({ kind: 'copy', source, ...options, ...target });
      }
    }
  }

  /** Records a new folder, into which a later step can copy files. */
  createFolder(folder: Text): void {
    for (const target of this.targetsOf(folder)) this.add({ kind: 'folder', ...target });
  }

  discard(discard: Omit<Discard, 'kind'>): void {
    this.add({ kind: 'discard', ...discard });
  }

  targetsOf(text: Text): ChangedPath[] {
    return this.isRecording ? this.pathsOf(text) : [];
  }

  private add(step: FileChange): void {
    this.lists?.add(step);
  }
}
