/** Finds the `halo up` that runs on this machine, so that commands need no URL or token file. */
import { existsSync, readFileSync, type Stats, statSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { fromJson } from '#runtime/json.js';
import { isLoopback } from '../options/option-values.js';

export const DEFAULT_SETUP_DIR = 'halos';
export const ENVIRONMENT_FILE = 'server.env';
export const GATEWAY_FILE = 'gateway.yaml';
/**
 * The file in which `halo up` announces itself, relative to the setup's directory. It exists from
 * when the server is ready, or has rejected its first policy, until it has drained.
 */
export const RUNNING_FILE = 'data/up.json';

/** Where `halo-server serve --dev` keeps its admin token, and where `halo` looks for one. */
export const DEV_TOKEN_FILE = '.halos/admin-token';
/** The file next to that token that names the server which the token belongs to. */
const DEV_RUNNING_NAME = 'server.json';

export interface LocalServer {
  readonly pid: number;
  readonly url: string;
  /** Absent until the server is ready. */
  readonly gatewayUrl?: string;
  readonly adminTokenFile: string;
  /** The first administrator in `roles.yaml`. */
  readonly user?: string | undefined;
}

/**
 * Finds a running `halo up` in `directory`, or else in the setup of the working directory. `owner`
 * is the account that runs it.
 */
export function findLocalServer(directory?: string, owner?: number): LocalServer | undefined {
  const directories = directory === undefined ? setupCandidates() : [directory];
  return directories.map((one) => running(join(one, RUNNING_FILE), owner)).find(Boolean);
}

/** The setup in `./halos`, in the working directory or above it, whether or not it runs. */
export function findSetupDirectory(): string | undefined {
  const found = setupCandidates().find(isSetup);
  return found && resolve(found);
}

/** A setup or a development server in the working directory hides any setup above it. */
function setupCandidates(): string[] {
  const here = [DEFAULT_SETUP_DIR, '.'];
  if (here.some(isSetup) || existsSync(DEV_TOKEN_FILE)) return here;
  const enclosing = enclosingSetup(resolve());
  return enclosing === undefined ? here : [...here, enclosing];
}

function isSetup(directory: string): boolean {
  return existsSync(join(directory, ENVIRONMENT_FILE));
}

/**
 * The nearest setup above `directory`, unless another user controls it. The user did not name that
 * setup, and its files decide which secrets are read and where they are sent. A parent such as
 * `/tmp` lets anyone create them.
 */
function enclosingSetup(directory: string): string | undefined {
  const parent = dirname(directory);
  if (parent === directory) return undefined;
  const files = [ENVIRONMENT_FILE, GATEWAY_FILE].map((name) => join(parent, name));
  if (!files.every((path) => existsSync(path))) return enclosingSetup(parent);
  return [parent, ...files].every((path) => isOwn(statSync(path))) ? parent : undefined;
}

/** Whether the user owns a file, and at most their primary group can also write to it. */
export function isOwn(
  { mode, uid, gid }: Pick<Stats, 'mode' | 'uid' | 'gid'>,
  user = { uid: process.getuid?.(), gid: process.getgid?.() },
): boolean {
  const forbidden = gid === user.gid ? 0o002 : 0o022;
  return uid === user.uid && (mode & forbidden) === 0;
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
function running(path: string, owner = process.getuid?.()): LocalServer | undefined {
  try {
    const { mode, uid } = statSync(path);
    if ((mode & 0o077) !== 0 || uid !== owner) return undefined;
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
