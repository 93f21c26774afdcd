/**
 * Derives the facts `place`, `homePath` and `projectPath`, which tell where a path is relative to
 * the project and the home directory. Paths use `/`.
 */
import type { PathFacts, Place } from './facts.js';
import { isSamePath, isWindowsPath, usualSpelling } from './paths.js';

/**
 * The directories that define the places. Each list has every spelling of its directory, such as
 * the one with its links resolved.
 */
export interface Roots {
  readonly projects: readonly string[];
  readonly homes: readonly string[];
  readonly temporary: readonly string[];
  /** A job's settings and tokens, which are usually in a temporary directory. */
  readonly jobFolders?: readonly string[];
}

const TEMPORARY = /^(?:\/private)?(?:\/tmp|\/var\/tmp|\/var\/folders\/[^/]+\/[^/]+\/T)(?=\/)/;
const WINDOWS_TEMPORARY =
  /^(?:[a-z]:|\/mnt\/[a-z])\/(?:Users\/[^/]+\/AppData\/Local|Windows)\/Temp(?=\/)/i;
/** A drive of Windows, or a distribution of WSL as Windows sees it. */
const VOLUME = String.raw`[A-Za-z]:|/mnt/[a-z]|//wsl(?:\$|\.localhost)/[^/]+`;
/** The home directory of any user. */
export const ANY_HOME = new RegExp(`^(?:(?:${VOLUME})?/(?:Users|home)/[^/*$]+|/root)(?=/|$)`);

/**
 * Whether `path` is `directory` or below it. On Windows, either path can have backslashes and any
 * letter case.
 */
export function isWithin(path: string, directory: string): boolean {
  const separators = isWindowsPath(directory) ? '/\\' : '/';
  if (!isSamePath(path.slice(0, directory.length), directory)) return false;
  // The name of a root ends with a separator.
  const around = [path.charAt(directory.length), directory.at(-1) ?? '/'];
  return around.some((one) => separators.includes(one));
}

export function pathFacts(path: string, roots: Roots): PathFacts {
  const home = deepest(path, roots.homes) ?? ANY_HOME.exec(usualSpelling(path))?.[0];
  const homePath = home === undefined ? '' : `~${path.slice(home.length)}`;
  // A session that began in the home directory does not turn all of it into a project.
  const projects = roots.projects.filter((root) => !roots.homes.some((one) => isWithin(one, root)));
  const project = deepest(path, projects);
  if (project !== undefined) {
    return {
      place: 'project',
      homePath,
      projectPath: path.slice(project.length).replace(/^\//, '') || '.',
    };
  }
  return { place: placeOutside(path, home, { ...roots, projects }), homePath, projectPath: '' };
}

function placeOutside(path: string, home: string | undefined, roots: Roots): Place {
  // `../*` includes the project.
  const whole = path.replace(/(?:\/\*+)+$/, '') || '/';
  if (roots.projects.some((project) => isWithin(project, whole))) return 'above';
  const { jobFolders = [] } = roots;
  if (jobFolders.some((one) => isWithin(one, whole) || isWithin(path, one))) return 'above';
  const own = roots.temporary.find((root) => !isSamePath(path, root) && isWithin(path, root));
  const temporary = own ?? (TEMPORARY.exec(path) ?? WINDOWS_TEMPORARY.exec(path))?.[0];
  if (temporary !== undefined && temporary.length > (home?.length ?? 0)) return 'temporary';
  return home === undefined ? 'system' : 'home';
}

function deepest(path: string, roots: readonly string[]): string | undefined {
  return roots.filter((root) => isWithin(path, root)).sort((a, b) => b.length - a.length)[0];
}
