/**
 * Determines the paths and the account for the systemd units and the Compose file that `halo init`
 * writes. The units and the container share one account.
 */
import { spawnSync } from 'node:child_process';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { programFile } from '#runtime/program-file.js';

interface Account {
  readonly user: string;
  /** Its numeric user and group, such as `1000:1000`. */
  readonly owner: string;
}

/** Paths are absolute. */
export interface Installation extends Account {
  readonly directory: string;
  /** Node and the script of `halo`. */
  readonly program: readonly [node: string, script: string];
}

/**
 * The account for a setup that root writes. The operator creates it after `halo init`, but Compose
 * needs its ID beforehand. Distributions assign system IDs from either end of 100 to 999, so one in
 * between is usually free.
 */
const SERVICE_ACCOUNT: Account = { user: 'halos', owner: '683:683' };

/** Chooses the account: that of `uid`, which owns the setup's secrets, unless that is root. */
export function installationIn(directory: string, uid = process.getuid?.() ?? 0): Installation {
  const own = uid === 0 ? undefined : (findAccount(String(uid)) ?? unnamedCaller(uid));
  return {
    directory: resolve(directory),
    program: [process.execPath, fileURLToPath(programFile('cli/halo.js'))],
    ...(own ?? findAccount(SERVICE_ACCOUNT.user) ?? SERVICE_ACCOUNT),
  };
}

/**
 * Returns an account for a caller without a name, as in a container, so that it keeps its files.
 */
function unnamedCaller(uid: number): Account | undefined {
  if (uid !== process.getuid?.()) return undefined;
  return { user: SERVICE_ACCOUNT.user, owner: `${uid}:${process.getgid?.()}` };
}

/** Looks an account up with `id`, which also finds directory accounts that `/etc/passwd` lacks. */
function findAccount(nameOrId: string): Account | undefined {
  const { stdout } = spawnSync('/usr/bin/id', [nameOrId], { encoding: 'utf8', env: {} });
  const [, uid, name = '', gid] = /^uid=(\d+)\((.*?)\) gid=(\d+)/.exec(stdout ?? '') ?? [];
  if (uid === undefined) return undefined;
  return { user: /^[\w.-]+$/.test(name) ? name : uid, owner: `${uid}:${gid}` };
}
