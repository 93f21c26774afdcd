/** Lists the files below a directory that can hold a user's secrets, and so skips build output. */
import { type Dirent, readdirSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import type { NameFilter } from '#coding-agents/hooks/file-changes.js';
import { isGenerated } from '#coding-agents/hooks/generated.js';
import { isWithin } from '#coding-agents/hooks/places.js';
import { look } from '../denied-reads.js';
import { matchesName } from '../disk.js';
import { repositoryOf } from '../project.js';
import type { LocalRepositories } from '../repositories.js';

/** The directory entries that one call may list, which takes some tens of milliseconds. */
const ENTRIES_MAX = 20_000;
/** A call can go through the same entries again, as `find` does for each of its names. */
const VISITS_MAX = 20 * ENTRIES_MAX;

export class Trees {
  private entriesLeft = ENTRIES_MAX;
  private visitsLeft = VISITS_MAX;
  private readonly entriesByFolder = new Map<string, Dirent[]>();
  private readonly repositoryByFolder = new Map<string, string | undefined>();

  /** `projects` are real paths. */
  constructor(
    private readonly projects: readonly string[],
    private readonly repositories: LocalRepositories,
  ) {}

  /**
   * Returns the regular files, those nearest to the root first, because settings are rarely deep in
   * a tree. Links are not followed. Beyond the bound, the deeper files are left out.
   */
  filesBelow(root: string, { only, except = [] }: NameFilter): string[] {
    const files: string[] = [];
    const folders = [{ path: root, isSelected: only === undefined }];
    for (const folder of folders) {
      for (const entry of this.entriesOf(folder.path)) {
        const isNamed = (pattern: string): boolean => matchesName(entry.name, pattern);
        if (entry.name === '.git' || except.some(isNamed)) continue;
        const path = join(folder.path, entry.name);
        const isSelected = folder.isSelected || only?.some(isNamed) === true;
        if (entry.isFile() && isSelected) files.push(path);
        else if (entry.isDirectory() && !this.isOutputFolder(path, entry.name)) {
          folders.push({ path, isSelected });
        }
      }
    }
    return files;
  }

  /** Whether a build or a tool creates the file or folder again, with any secrets that it has. */
  isGenerated(path: string, isFolder: boolean): boolean {
    if (this.hasGeneratedName(path, isFolder)) return true;
    const folder = isFolder ? path : dirname(path);
    const root = this.rootOf(folder);
    if (root === undefined) return false;
    const names = relative(root, folder).split(sep);
    return names.some((one, at) => this.isOutputFolder(join(root, ...names.slice(0, at + 1)), one));
  }

  /** Like `isGenerated`, but only for names that leave no doubt, such as `node_modules`. */
  hasGeneratedName(path: string, isFolder: boolean): boolean {
    const root = this.rootOf(isFolder ? path : dirname(path));
    const name = root === undefined ? path : relative(root, path);
    return isGenerated(name.replaceAll(sep, '/') + (isFolder ? '/' : ''), 'other');
  }

  repositoryOf(folder: string): string | undefined {
    return this.repositoryByFolder.getOrInsertComputed(folder, repositoryOf);
  }

  /** Each folder is read once. Beyond the bounds, a folder counts as empty. */
  private entriesOf(folder: string): Dirent[] {
    if (this.visitsLeft <= 0) return [];
    const entries = this.entriesByFolder.getOrInsertComputed(folder, () => {
      if (this.entriesLeft <= 0) return [];
      const all = look(() => readdirSync(folder, { withFileTypes: true })) ?? [];
      this.entriesLeft -= all.length;
      return all.slice(0, ENTRIES_MAX);
    });
    this.visitsLeft -= entries.length;
    return entries;
  }

  /** A folder with a name such as `build` holds source code if Git tracks files in it. */
  private isOutputFolder(path: string, name: string): boolean {
    if (isGenerated(`${name}/`, 'other')) return true;
    if (!isGenerated(`${name}/`, 'ignored')) return false;
    const repository = this.repositoryOf(path);
    if (repository === undefined) return isGenerated(`${name}/`, 'untracked');
    if (this.repositories.tracksFilesIn(repository, path)) return false;
    if (isGenerated(`${name}/`, 'untracked')) return true;
    // A folder such as `bin` or `tmp` is output only if Git also ignores it.
    const unsaved = this.repositories.unsaved(repository, [path]);
    return unsaved?.every(({ kind }) => kind === 'ignored') === true;
  }

  /** Only the names below a repository or a project can mark a file as generated. */
  private rootOf(folder: string): string | undefined {
    return this.repositoryOf(folder) ?? this.projects.find((one) => isWithin(folder, one));
  }
}
