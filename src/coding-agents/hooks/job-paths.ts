/**
 * Resolves the variables in which a CI system or a workflow names directories, so that the hook
 * knows where a path such as `$RUNNER_TEMP/build` is.
 */
import { isRooted } from './paths.js';
import type { Workspace } from './workspace.js';

/** The names of such variables. Others stay unknown, because their values can be secrets. */
const NAME =
  /^(?:RUNNER_TEMP|GITHUB_WORKSPACE)$|(?:DIR|DIRECTORY|FOLDER|_PATH|_ROOT|_HOME|_CACHE)$/;
/** One path, which a shell neither splits nor expands. */
const PATH = /^(?:[A-Za-z]:)?[\w./\\@+-]{1,1024}$/;

/** Returns the variable's value if it is a plain path. Undefined outside a job. */
export function jobPath(name: string, { job }: Workspace): string | undefined {
  const path = NAME.test(name) ? job?.variables[name] : undefined;
  return path !== undefined && PATH.test(path) ? path : undefined;
}

/** The folder that GitHub's runner empties after each job. */
export function jobTemporary({ job }: Workspace): string | undefined {
  const path = job?.variables['RUNNER_TEMP'];
  return path && isRooted(path) ? path : undefined;
}
