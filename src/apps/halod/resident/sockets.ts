/** Where idle resident processes listen, and which hooks each of them may serve. */
import { readdirSync, readlinkSync, statSync, unlinkSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { attempt } from '../attempt.js';
import { checksum, SCRATCH } from '../file-names.js';

const SOCKET = /^\d+-\d+\.sock$/;
/**
 * Node, its libraries or `halod` read these only when a process starts. The last names the macOS
 * application whose access to folders a process inherits.
 */
const STARTUP_VARIABLE =
  /^(NODE_|SSL_CERT_|OPENSSL_|LD_|DYLD_|HALO_|RES_OPTIONS$|LOCALDOMAIN$|__CFBundleIdentifier$)/;
const NAMESPACES = ['mnt', 'net', 'pid', 'user'];

export function startupVariables(): NodeJS.ProcessEnv {
  const names = Object.keys(process.env).filter((name) => STARTUP_VARIABLE.test(name));
  return Object.fromEntries(names.sort().map((name) => [name, process.env[name]]));
}

/**
 * All that a process cannot adopt from another. A home that is mounted into a container shows the
 * same sockets, but other files and another network. `digest` identifies the code of `halod`.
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

  /** False if another user could listen here, or connect. */
  get isPrivate(): boolean {
    const stats = attempt(() => statSync(this.folder));
    return stats !== undefined && stats.uid === process.geteuid?.() && (stats.mode & 0o077) === 0;
  }

  ownName(surroundings: string): string {
    return `${checksum(surroundings)}-${process.pid}.sock`;
  }

  /** In a fixed order, so that one process gets most calls and the others end. */
  names(surroundings?: string): string[] {
    const prefix = surroundings === undefined ? '' : `${checksum(surroundings)}-`;
    const all = attempt(() => readdirSync(this.folder)) ?? [];
    return all.filter((name) => name.startsWith(prefix) && SOCKET.test(name)).sort();
  }

  /** An idle process ends once its socket is gone. */
  remove(names = this.names()): void {
    for (const name of names) attempt(() => unlinkSync(join(this.folder, name)));
  }
}
