/** Finds the installed version of each client, for the fleet's report. */
import { realpathSync, statSync } from 'node:fs';
import { delimiter, isAbsolute, join } from 'node:path';
import { type CodingAgent, isProfileAgent } from '#coding-agents/names.js';
import type { Environment } from '#coding-agents/parts/files.js';
import { DELIVERY_PARTS } from '#coding-agents/registry/delivery.js';
import { PRODUCTS } from '#coding-agents/registry/product.js';
import { homeOf } from '../home.js';
import { runCommand } from '../run-command.js';

export interface Installed {
  readonly version: string | undefined;
  /** The program's path and time, so that it runs again only after an update. */
  readonly program: string | undefined;
}

const VERSION = /\d{1,6}\.\d{1,6}\.\d{1,6}(?:-[\w.]{1,16})?/;

export async function installedVersion(
  client: CodingAgent,
  known: Installed,
  environment: Environment,
): Promise<Installed> {
  const part = isProfileAgent(client) ? DELIVERY_PARTS[client] : undefined;
  // This also finds an editor's own copy, which is not on the `PATH`.
  const running = VERSION.exec(part?.runningVersion?.(environment) ?? '')?.[0];
  if (running !== undefined) return { ...known, version: running };
  const found = findProgram(PRODUCTS[client].program, environment);
  if (found === undefined || found.stamp === known.program) return known;
  const { out } = await runCommand([found.path, '--version'], environment);
  const version = VERSION.exec(out)?.[0];
  return version === undefined ? known : { version, program: found.stamp };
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
