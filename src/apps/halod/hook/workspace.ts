/**
 * Builds the `Workspace` through which the analysis of a tool call sees this device: its
 * directories and variables, and callbacks that inspect files and Git repositories on demand.
 */

import { isAbsolute, resolve } from 'node:path';
import type { JsonObject } from '#audit/format/canonical-json.js';
import type { Workspace } from '#coding-agents/hooks/files.js';
import { isWithin } from '#coding-agents/hooks/places.js';
import type { ToolEvent } from '#coding-agents/parts/hook.js';
import type { Authorship } from './authorship.js';
import { exists, readText } from './disk.js';
import { EarlierWork } from './earlier-work.js';
import type { EventSource } from './gateway-route.js';
import { Junctions } from './junctions.js';
import { type Position, projectsOf } from './project.js';
import { LocalRepositories } from './repositories.js';
import { SessionFiles } from './session-files.js';
import { settingsVariables, usualPathFinder } from './usual-paths.js';

/** Returns the workspace of one tool call, which runs in `position.cwd`. */
export function workspaceOf(
  position: Position & Pick<ToolEvent, 'hasOtherEnvironment'> & { readonly authorship: Authorship },
  { command, workdir }: JsonObject,
  source: EventSource,
  realPath: Workspace['realPath'],
): Workspace & { readonly projects: readonly string[] } {
  const { home, environment, job } = source;
  const { cwd, authorship } = position;
  const temporary = process.platform === 'win32' ? environment['TEMP'] : environment['TMPDIR'];
  const hasOwnDirectory = typeof command === 'string' && typeof workdir === 'string';
  const repositories = new LocalRepositories(environment);
  const projects = projectsOf(position, home);
  const statePath = source.state?.path;
  const files = new SessionFiles(statePath, authorship.activity.head.id);
  const earlierWork = new EarlierWork({ authorship, projects, files }, repositories);
  // Edits get their own deadlines, so that many of them cannot use up the time for the call's other
  // facts.
  const edits = new EarlierWork(
    { authorship, projects, files },
    new LocalRepositories(environment),
  );
  const directory = hasOwnDirectory ? resolve(cwd, workdir) : cwd;
  // Looking for linked settings in every worktree would slow down each call.
  const inUse = projects.filter((one, at) => at === 0 || isWithin(directory, one));
  const junctions = new Junctions();
  return {
    home,
    directory,
    projects,
    settingsVariables: settingsVariables(environment),
    usualPaths: usualPathFinder({ home, projects: inUse, environment, statePath, realPath }),
    temporary: temporary && isAbsolute(temporary) ? temporary : undefined,
    job: job && { variables: environment, folder: job.folder?.path ?? job.folder?.state.path },
    repositories,
    losesWork: (path, loss) => earlierWork.isLost(path, loss),
    isUnrecoverable: (path, loss, details) => earlierWork.isUnrecoverable(path, loss, details),
    onWrite: (path, isWhole, content) => edits.onWrite(path, isWhole, content),
    onRewrite: (directory) => edits.onRewrite(directory),
    linkTargets: (path) => junctions.targetsOf(path),
    ...(!position.hasOtherEnvironment && { variable: (name: string) => environment[name] ?? '' }),
    readText,
    realPath,
    exists,
  };
}
