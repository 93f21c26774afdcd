/** Finds the `halo up` that runs on this machine, so that commands need no URL or token file. */
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { isLoopback } from './option-values.js';

export const DEFAULT_SETUP_DIR = 'halos';
/** Relative to the setup directory. It exists while `halo up` is ready. */
export const RUNNING_FILE = 'data/up.json';

export interface LocalServer {
  readonly pid: number;
  readonly url: string;
  readonly gatewayUrl: string;
  readonly adminTokenFile: string;
  /** The first administrator in `roles.yaml`. */
  readonly user?: string | undefined;
}

/** Looks in `directory`, or else in `./halos` and in the working directory. */
export function findLocalServer(directory?: string): LocalServer | undefined {
  const directories = directory === undefined ? [DEFAULT_SETUP_DIR, '.'] : [directory];
  return directories.map((one) => running(join(one, RUNNING_FILE))).find(Boolean);
}

/**
 * The file decides where an admin token is sent. It must therefore be private, which a file from a
 * git checkout is not, and name a live process and a loopback address.
 */
function running(path: string): LocalServer | undefined {
  try {
    const { mode, uid } = statSync(path);
    if ((mode & 0o077) !== 0 || uid !== process.getuid?.()) return undefined;
    const found = JSON.parse(readFileSync(path, 'utf8')) as LocalServer;
    process.kill(found.pid, 0);
    return isLoopback(new URL(found.url).hostname) ? found : undefined;
  } catch {
    return undefined;
  }
}

/** A listener on every interface is reached through loopback. */
export function reachableUrl(url: string): string {
  return url.replace('//0.0.0.0:', '//127.0.0.1:').replace('//[::]:', '//[::1]:');
}
