/** Finds the `halo up` that runs on this machine, so that commands need no URL or token file. */
import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { fromJson } from '#runtime/json.js';
import { isLoopback } from '../options/option-values.js';

export const DEFAULT_SETUP_DIR = 'halos';
export const ENVIRONMENT_FILE = 'server.env';
/**
 * The file in which `halo up` announces itself, relative to the setup's directory. It exists from
 * when the server is ready until it has drained.
 */
export const RUNNING_FILE = 'data/up.json';

/** Where `halo-server serve --dev` keeps its admin token, and where `halo` looks for one. */
export const DEV_TOKEN_FILE = '.halos/admin-token';
/** The file next to that token that names the server which the token belongs to. */
const DEV_RUNNING_NAME = 'server.json';

export interface LocalServer {
  readonly pid: number;
  readonly url: string;
  readonly gatewayUrl: string;
  readonly adminTokenFile: string;
  /** The first administrator in `roles.yaml`. */
  readonly user?: string | undefined;
}

/** Finds a running `halo up` in `directory`, or else in `./halos` or the working directory. */
export function findLocalServer(directory?: string): LocalServer | undefined {
  const directories = directory === undefined ? [DEFAULT_SETUP_DIR, '.'] : [directory];
  return directories.map((one) => running(join(one, RUNNING_FILE))).find(Boolean);
}

/** The setup in `./halos` or in the working directory, whether or not it runs. */
export function findSetupDirectory(): string | undefined {
  const found = [DEFAULT_SETUP_DIR, '.'].find((one) => existsSync(join(one, ENVIRONMENT_FILE)));
  return found && resolve(found);
}

/** The URL of the running server that uses `DEV_TOKEN_FILE`. */
export function findDevServerUrl(): string | undefined {
  return running(join(dirname(DEV_TOKEN_FILE), DEV_RUNNING_NAME))?.url;
}

/** Records the server's URL next to its admin token, if `halo` would use that token by default. */
export function announceDevServer(adminTokenFile: string, url: string): void {
  if (!resolve(adminTokenFile).endsWith(join('/', DEV_TOKEN_FILE))) return;
  const facts = JSON.stringify({ pid: process.pid, url: reachableUrl(url) });
  try {
    writeFileSync(join(dirname(adminTokenFile), DEV_RUNNING_NAME), facts, { mode: 0o600 });
  } catch {
    // `halo` then asks for --token-file.
  }
}

/**
 * Reads a running server's file. The file decides where an admin token is sent, so it must be
 * private, which a file from a Git checkout is not, and name a live process and a loopback address.
 */
function running(path: string): LocalServer | undefined {
  try {
    const { mode, uid } = statSync(path);
    if ((mode & 0o077) !== 0 || uid !== process.getuid?.()) return undefined;
    const found = fromJson(readFileSync(path, 'utf8')) as LocalServer;
    process.kill(found.pid, 0);
    return isLoopback(new URL(found.url).hostname) ? found : undefined;
  } catch {
    return undefined;
  }
}

/** Replaces the address of a listener on every interface with loopback. */
export function reachableUrl(url: string): string {
  return url.replace('//0.0.0.0:', '//127.0.0.1:').replace('//[::]:', '//[::1]:');
}
