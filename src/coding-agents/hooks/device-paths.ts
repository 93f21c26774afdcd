/** Looks up paths on a device. Every result has the spelling of `resolvePath`. */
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

  spelled(path: string, directory = this.workspace.directory): string {
    return resolvePath(directory, path, windowsFolder('TEMP', this.workspace));
  }

  /** Rules compare names exactly, so a file that exists gets its letter case from the disk. */
  cased(path: string): string {
    const real = ignoresCase(path) ? this.real(path) : path;
    return isSamePath(real, path) ? real : path;
  }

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

  /** A look at another share would sign the user in to its server before the call is allowed. */
  isForeign(path: string): boolean {
    const share = this.isWindows ? shareOf(path) : undefined;
    return share !== undefined && !this.ownShares.includes(share);
  }
}
