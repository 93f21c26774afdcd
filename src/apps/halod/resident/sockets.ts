/**
 * Names and lists the Unix sockets on which idle resident processes listen. A resident process is a
 * background `halod` that keeps the hook's code loaded, so that a hook can hand its tool call over
 * instead of compiling that code again (`resident.ts`).
 *
 * A resident process must decide exactly as the hook itself would. So it serves only hooks with the
 * same "surroundings": the same code, user, file system and network. A socket is named `<checksum
 * of the surroundings>-<process ID>.sock`, and a hook tries only those with its own checksum.
 */
import { readdirSync, readlinkSync, statSync, unlinkSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { attempt } from '../attempt.js';
import { checksum, SCRATCH } from '../file-names.js';

const SOCKET = /^\d+-\d+\.sock$/;
/**
 * The variables that Node, its libraries or `halod` read only when a process starts. The last names
 * the macOS application whose access to folders a process inherits.
 */
const STARTUP_VARIABLE =
  /^(NODE_|SSL_CERT_|OPENSSL_|LD_|DYLD_|HALO_|RES_OPTIONS$|LOCALDOMAIN$|__CFBundleIdentifier$)/;
const NAMESPACES = ['mnt', 'net', 'pid', 'user'];

export function startupVariables(): NodeJS.ProcessEnv {
  const names = Object.keys(process.env).filter((name) => STARTUP_VARIABLE.test(name));
  return Object.fromEntries(names.sort().map((name) => [name, process.env[name]]));
}

/**
 * Returns this process's surroundings as a string to compare. They are what a resident process
 * cannot take over from a hook for one call, as it does the working directory. `digest` identifies
 * the code of `halod`.
 *
 * The root directory and the namespaces are included for containers. A container that mounts the
 * user's home sees the host's sockets, but has other files and another network.
 */
export function surroundingsOf(digest: string): string {
  const root = statSync('/');
  return JSON.stringify([
    [digest, process.execPath, process.version, startupVariables()],
    [process.geteuid?.(), process.getgroups?.(), hostname(), root.dev, root.ino],
    NAMESPACES.map((name) => attempt(() => readlinkSync(`/proc/self/ns/${name}`))),
  ]);
}

export class ResidentSockets {
  readonly folder: string;

  constructor(statePath: string) {
    this.folder = join(statePath, SCRATCH);
  }

  /** Whether only this user can listen or connect in the folder. */
  get isPrivate(): boolean {
    const stats = attempt(() => statSync(this.folder));
    return stats !== undefined && stats.uid === process.geteuid?.() && (stats.mode & 0o077) === 0;
  }

  ownName(surroundings: string): string {
    return `${checksum(surroundings)}-${process.pid}.sock`;
  }

  /**
   * Lists the sockets for these surroundings, or all. The order is fixed, so that one process gets
   * most calls, and the others stay idle and exit.
   */
  names(surroundings?: string): string[] {
    const prefix = surroundings === undefined ? '' : `${checksum(surroundings)}-`;
    const all = attempt(() => readdirSync(this.folder)) ?? [];
    return all.filter((name) => name.startsWith(prefix) && SOCKET.test(name)).sort();
  }

  /** Removes sockets, by default all. An idle process ends once its socket is gone. */
  remove(names = this.names()): void {
    for (const name of names) attempt(() => unlinkSync(join(this.folder, name)));
  }
}
