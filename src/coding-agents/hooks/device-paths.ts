/**
 * Looks up the paths of a tool call on the device: their letter case, their links, and whether they
 * exist. Every result has the spelling of `resolvePath`.
 */
import {
  ignoresCase,
  isSamePath,
  isWindowsPath,
  resolvePath,
  shareOf,
  windowsFolder,
} from './paths.js';
import type { Workspace } from './workspace.js';

export class DevicePaths {
  readonly isWindows: boolean;
  private readonly ownShares: readonly (string | undefined)[];

  constructor(private readonly workspace: Workspace) {
    const { home, directory, projects = [] } = workspace;
    this.isWindows = isWindowsPath(directory);
    this.ownShares = [home, directory, ...projects].map((one) => shareOf(this.spelled(one)));
  }

  /** Returns the absolute form of a path, without a look at the disk. */
  spelled(path: string, directory = this.workspace.directory): string {
    return resolvePath(directory, path, windowsFolder('TEMP', this.workspace));
  }

  /** Returns the path in its letter case on disk, because rules compare names exactly. */
  cased(path: string): string {
    const real = ignoresCase(path) ? this.real(path) : path;
    return isSamePath(real, path) ? real : path;
  }

  /** Follows every symbolic link in the path. */
  real(path: string): string {
    return this.isForeign(path) ? path : this.spelled(this.workspace.realPath(path));
  }

  /** Follows every link except the last name. */
  inRealParent(path: string): string {
    const parent = this.spelled('..', path);
    return this.spelled(`./${path.slice(parent.length)}`, this.real(parent));
  }

  exists(path: string): boolean {
    return !this.isForeign(path) && this.workspace.exists(path);
  }

  /**
   * Whether the path is on another Windows share than the workspace. Such a path is not looked up,
   * which would sign the user in to its server before the call is allowed.
   */
  isForeign(path: string): boolean {
    const share = this.isWindows ? shareOf(path) : undefined;
    return share !== undefined && !this.ownShares.includes(share);
  }
}
