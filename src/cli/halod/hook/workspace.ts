import { existsSync } from 'node:fs';
import { isAbsolute, resolve } from 'node:path';
import type { JsonObject } from '../../../audit-format/canonical-json.js';
import type { Workspace } from '../../../hooks/files.js';
import type { EventSource } from './gateway-route.js';
import { projectsOf } from './project.js';
import { LocalRepositories } from './repositories.js';

/** This device, as a tool call in `cwd` sees it. */
export function workspaceOf(
  cwd: string,
  { command, workdir }: JsonObject,
  source: EventSource,
  realPath: Workspace['realPath'],
): Workspace & { readonly projects: readonly string[] } {
  const { home, environment } = source;
  const temporary = environment['TMPDIR'];
  const hasOwnDirectory = typeof command === 'string' && typeof workdir === 'string';
  return {
    home,
    directory: hasOwnDirectory ? resolve(cwd, workdir) : cwd,
    projects: projectsOf(cwd, source),
    temporary: temporary && isAbsolute(temporary) ? temporary : undefined,
    repositories: new LocalRepositories(environment),
    realPath,
    exists: existsSync,
  };
}
