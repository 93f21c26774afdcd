/**
 * Infers a session's home directory and project from a hook event alone. The server needs this when
 * Claude Code has signed in without `halod`, and sends its events there directly.
 *
 * Both are in the path of the transcript, which is `SETTINGS/projects/PROJECT/SESSION.jsonl`. In
 * `PROJECT`, each character of the starting directory's path that is not a letter or digit has
 * become a hyphen.
 */
import { resolvePath } from '../hooks/paths.js';
import { ANY_HOME, isWithin } from '../hooks/places.js';
import type { HookEvent } from '../parts/hook.js';
import type { RemoteSession } from '../parts/sign-in.js';
import { isPrintMode } from './asking.js';

const TRANSCRIPT = /^(.+)\/projects\/([^/]+)\/[^/]+$/;
const USUAL_SETTINGS = '/.claude';
/** Stands for an unknown home. `~/.ssh` is still recognized, although its absolute path is not. */
const UNKNOWN_HOME = '/unknown-home';

export function remoteSession(event: HookEvent, cwd: string, entrypoint: string): RemoteSession {
  const directory = resolvePath(cwd, '.');
  const { transcript_path: given } = event;
  const transcript = typeof given === 'string' ? resolvePath(directory, given) : '';
  const [, settings, projectName] = TRANSCRIPT.exec(transcript) ?? [];
  const home = homeOf(settings, directory);
  const workspace = {
    home,
    directory,
    projects: [ancestorNamed(projectName, directory) ?? directory] as const,
    // `CLAUDE_CONFIG_DIR` can move the settings, and the rules know them by their usual path.
    usualPaths: (path: string) =>
      settings !== undefined && settings !== home + USUAL_SETTINGS && isWithin(path, settings)
        ? [home + USUAL_SETTINGS + path.slice(settings.length)]
        : [],
    realPath: (path: string) => path,
    exists: () => false,
  };
  // Every version that can sign in asks in each permission mode.
  return { workspace, canConfirm: !isPrintMode({ CLAUDE_CODE_ENTRYPOINT: entrypoint }) };
}

function homeOf(settings: string | undefined, directory: string): string {
  const parent = settings?.endsWith(USUAL_SETTINGS) && settings.slice(0, -USUAL_SETTINGS.length);
  return parent || (ANY_HOME.exec(settings ?? '') ?? ANY_HOME.exec(directory))?.[0] || UNKNOWN_HOME;
}

/**
 * Finds the project. The working directory follows `cd`, so the project is that directory or one of
 * its ancestors.
 */
function ancestorNamed(projectName: string | undefined, directory: string): string | undefined {
  if (projectName === undefined) return undefined;
  const ancestor = directory.slice(0, projectName.length);
  const isWhole = [undefined, '/'].includes(directory[projectName.length]);
  return isWhole && ancestor.replaceAll(/[^a-zA-Z\d]/g, '-') === projectName ? ancestor : undefined;
}
