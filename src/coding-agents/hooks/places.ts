/** Where a path is, relative to the project and the home directory. Paths use `/`. */
import type { PathFacts, Place } from './facts.js';

/** Each list has every spelling of its directory, such as the one with its links resolved. */
export interface Roots {
  readonly projects: readonly string[];
  readonly homes: readonly string[];
  readonly temporary: readonly string[];
}

const TEMPORARY = /^(?:\/private)?(?:\/tmp|\/var\/tmp|\/var\/folders\/[^/]+\/[^/]+\/T)(?=\/)/;
/** The home directory of any user, including a Windows user's under WSL. */
export const ANY_HOME = /^(?:(?:\/mnt\/[a-z])?\/(?:Users|home)\/[^/*$]+|\/root)(?=\/|$)/;

export function isWithin(path: string, directory: string): boolean {
  return path === directory || path.startsWith(directory === '/' ? '/' : `${directory}/`);
}

export function pathFacts(path: string, roots: Roots): PathFacts {
  const home = deepest(path, roots.homes) ?? ANY_HOME.exec(path)?.[0];
  const homePath = home === undefined ? '' : `~${path.slice(home.length)}`;
  // A session that began in the home directory does not turn all of it into a project.
  const projects = roots.projects.filter((root) => !roots.homes.some((one) => isWithin(one, root)));
  const project = deepest(path, projects);
  if (project !== undefined) {
    return { place: 'project', homePath, projectPath: path.slice(project.length + 1) || '.' };
  }
  return { place: placeOutside(path, home, { ...roots, projects }), homePath, projectPath: '' };
}

function placeOutside(path: string, home: string | undefined, roots: Roots): Place {
  // `../*` includes the project.
  const whole = path.replace(/(?:\/\*+)+$/, '') || '/';
  if (roots.projects.some((project) => isWithin(project, whole))) return 'above';
  const own = roots.temporary.find((root) => path !== root && isWithin(path, root));
  const temporary = own ?? TEMPORARY.exec(path)?.[0];
  if (temporary !== undefined && temporary.length > (home?.length ?? 0)) return 'temporary';
  return home === undefined ? 'system' : 'home';
}

function deepest(path: string, roots: readonly string[]): string | undefined {
  return roots.filter((root) => isWithin(path, root)).sort((a, b) => b.length - a.length)[0];
}
