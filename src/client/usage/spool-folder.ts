/**
 * A spool directory shared by several processes. Each keeps its batches in its own subdirectory,
 * which outlives it; later processes adopt the files of dead ones.
 *
 * The owner of a subdirectory listens on a Unix socket in it. The kernel closes the socket however
 * the process exits, so process IDs, namespaces and clocks are irrelevant. A subdirectory gets its
 * name only once its owner listens, so one without a listener is permanently dead. Files are
 * adopted one by one with a rename, which succeeds for only one process.
 *
 * The directory cannot be shared between hosts, because a socket is local to its kernel.
 */
import {
  closeSync,
  existsSync,
  fstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { connect, createServer, type Server } from 'node:net';
import { join } from 'node:path';
import { withSocketPath } from '../../runtime/files/socket-path.js';
import type { Random } from '../../runtime/random.js';

const PART = /^part-[0-9a-f]{16}$/;
const SOCKET = 'alive.sock';

export class SpoolFolder {
  /** This process's subdirectory. */
  readonly own: string;
  private readonly name: string;
  private readonly descriptor: number | undefined;
  private readonly server: Server;

  /** Creates the directory if it is missing. Throws file system errors. */
  constructor(
    private readonly folder: string,
    random: Random,
  ) {
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    this.name = `part-${Buffer.from(random.bytes(8)).toString('hex')}`;
    this.own = join(folder, this.name);
    // A path through /proc/self/fd keeps the socket address short, however long the folder's is.
    this.descriptor = existsSync('/proc/self/fd') ? openSync(folder, 'r') : undefined;
    const stagingName = `${this.name}.new`;
    this.server = createServer((socket) => socket.destroy());
    try {
      mkdirSync(join(folder, stagingName), { mode: 0o700 });
      this.listen(stagingName);
      renameSync(join(folder, stagingName), this.own);
    } catch (error) {
      rmSync(join(folder, stagingName), { recursive: true, force: true });
      this.free();
      throw error;
    }
  }

  /** False once the socket file is deleted, because other processes then treat this one as dead. */
  get isIntact(): boolean {
    return existsSync(process.platform === 'win32' ? this.own : join(this.own, SOCKET));
  }

  /** Adopts the files of dead processes while there is capacity, and yields their names. */
  async *takeOver(hasRoom: () => boolean): AsyncGenerator<string> {
    for (const part of readdirSync(this.folder).filter((name) => PART.test(name))) {
      if (!hasRoom()) return;
      if (part === this.name || (await this.isAlive(part))) continue;
      const path = join(this.folder, part);
      for (const file of filesIn(path)) {
        if (!hasRoom()) return;
        if (tryRename(join(path, file), join(this.own, file))) yield file;
      }
      removeEmpty(path);
    }
  }

  /** Remaining files are left for the next process to adopt. */
  close(): void {
    this.free();
    removeEmpty(this.own);
  }

  private free(): void {
    this.server.close();
    if (this.descriptor !== undefined) closeSync(this.descriptor);
  }

  /**
   * Listens on the socket. With `exclusive`, even a cluster worker binds it itself, synchronously.
   */
  private listen(part: string): void {
    // The error event is asynchronous, so the failure is detected through `listening` instead.
    this.server.on('error', () => undefined);
    this.withAddress(part, (path) => this.server.listen({ path, exclusive: true }));
    this.server.unref();
    if (this.server.listening) return;
    // If the cause is a full disk, this throws the more useful error.
    writeFileSync(join(this.folder, part, 'file'), '');
    const reason =
      'does not support Unix sockets, which are needed to detect the processes that use it';
    throw new Error(`The folder ${this.folder} ${reason}.`);
  }

  /**
   * Resolves with whether a subdirectory's owner lives: false only if the kernel reports no
   * listener.
   */
  private isAlive(part: string): Promise<boolean> {
    return new Promise((resolve) => {
      const socket = this.withAddress(part, (path) => connect({ path }));
      const done = (isAlive: boolean): void => {
        socket.destroy();
        resolve(isAlive);
      };
      socket.once('connect', () => done(true));
      socket.once('error', ({ code }: NodeJS.ErrnoException) => {
        done(code !== 'ECONNREFUSED' && code !== 'ENOENT');
      });
    });
  }

  private withAddress<Result>(part: string, use: (path: string) => Result): Result {
    if (process.platform === 'win32') return use(`\\\\.\\pipe\\halos-${part.replace('.new', '')}`);
    const { descriptor, folder } = this;
    const start = descriptor === undefined ? folder : `/proc/self/fd/${descriptor}`;
    return withSocketPath(start, `${part}/${SOCKET}`, use);
  }
}

/** False once the open file has been deleted. */
export function isLinked(descriptor: number): boolean {
  try {
    return fstatSync(descriptor).nlink > 0;
  } catch {
    return false;
  }
}

/** Lists a subdirectory's files; none if another process has adopted them and removed it. */
function filesIn(part: string): string[] {
  try {
    return readdirSync(part).filter((name) => name !== SOCKET);
  } catch {
    return [];
  }
}

/** Adopts a file. Returns false if another process did so first. */
function tryRename(from: string, to: string): boolean {
  try {
    renameSync(from, to);
    return true;
  } catch {
    return false;
  }
}

function removeEmpty(part: string): void {
  if (filesIn(part).length === 0) rmSync(part, { recursive: true, force: true });
}
