/** Finds the installed version of each client, for the fleet's report. */
import { realpathSync, statSync } from 'node:fs';
import { delimiter, isAbsolute, join } from 'node:path';
import type { Console } from '#cli/program/console.js';
import type { ProfileClient } from '#coding-agents/profiles/client-version.js';
import { runCommand } from '../run-command.js';
import { CLIENTS } from '../setup/clients.js';
import { homeOf } from '../setup/machine.js';

type Environment = Console['environment'];

export interface Installed {
  readonly version: string | undefined;
  /** The program's path and time, so that it runs again only after an update. */
  readonly program: string | undefined;
}

const VERSION = /\d{1,6}\.\d{1,6}\.\d{1,6}(?:-[\w.]{1,16})?/;

export async function installedVersion(
  client: ProfileClient,
  known: Installed,
  environment: Environment,
): Promise<Installed> {
  const running = client === 'claude-code' ? runningClaudeCode(environment) : undefined;
  if (running !== undefined) return { ...known, version: running };
  const found = findProgram(CLIENTS[client].program, environment);
  if (found === undefined || found.stamp === known.program) return known;
  const { out } = await runCommand([found.path, '--version'], environment);
  const version = VERSION.exec(out)?.[0];
  return version === undefined ? known : { version, program: found.stamp };
}

/** Set if its helper or its hook has started this process, also from an editor's own copy. */
function runningClaudeCode({ CLAUDE_CODE_VERSION, AI_AGENT }: Environment): string | undefined {
  const ofHook = /^claude-code_(\d+-\d+-\d+)/.exec(AI_AGENT ?? '')?.[1]?.replaceAll('-', '.');
  return VERSION.exec(CLAUDE_CODE_VERSION ?? ofHook ?? '')?.[0];
}

/** Skips a project's own programs, which the user has not asked to run. */
function findProgram(
  name: string,
  environment: Environment,
): { readonly path: string; readonly stamp: string } | undefined {
  const listed = (environment['PATH'] ?? '').split(delimiter);
  const directories = [...listed, join(homeOf(environment), '.local/bin')].filter(
    (directory) => isAbsolute(directory) && !directory.includes('node_modules'),
  );
  for (const path of directories.map((directory) => join(directory, name))) {
    try {
      return { path, stamp: `${realpathSync(path)} ${statSync(path).ctimeMs}` };
    } catch {
      // Most directories do not have it.
    }
  }
  return undefined;
}
