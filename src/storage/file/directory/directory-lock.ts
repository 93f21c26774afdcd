/**
 * Locks a data directory with a listening Unix socket inside it. The kernel closes the socket
 * however the process exits, and process IDs, network namespaces and clocks are irrelevant. For why
 * this is not a lock file, see docs/internals/adr/0001-exclusive-data-directory.md.
 *
 * Sockets are numbered, `lock-<n>.sock`, and the process listening on the highest number holds the
 * lock. A process that finds no listener there listens under a private name and hard-links it to
 * the next number. The link succeeds for only one process, and the name appears with its listener
 * already active. The highest number is never removed, even by its owner, so it never decreases and
 * a slow process cannot take a number that was already used.
 *
 * This does not work for a directory shared between hosts: a socket is known only to its own
 * kernel.
 */
import { once } from 'node:events';
import { accessSync, closeSync, constants, existsSync, openSync } from 'node:fs';
import { connect, createServer, type Server } from 'node:net';
import { join } from 'node:path';
import { isDiskFull } from '#runtime/files/disk-full.js';
import type { FileSystem } from '#runtime/files/file-system.js';
import { giveToFolderOwner } from '#runtime/files/folder-owner.js';
import { withSocketPath } from '#runtime/files/socket-path.js';
import type { Random } from '#runtime/random.js';
import { StoreError } from '../../store-error.js';

/** The lock is held until `release`, or until the process exits. */
export interface DirectoryLock {
  /** Idempotent. The socket file remains. */
  release(): void;
}

/** `using` releases the lock at the end of its block. */
export type DisposableLock = DirectoryLock & Disposable;

export interface DirectoryLockOptions {
  readonly dataDir: string;
  readonly fileSystem: FileSystem;
  readonly random: Random;
}

/** Each lost attempt means that another process won, and far fewer than this start together. */
const ATTEMPTS_MAX = 100;
const LOCK_NAME = /^lock-(\d+)\.sock$/;
const TEMPORARY_NAME = /^lock-[0-9a-f]{16}\.tmp\.sock$/;
const TEMPORARY_BYTES = 8;

/** Rejects with `directory_held`, or `store_unavailable` if sockets cannot be created there. */
export async function lockDirectory(options: DirectoryLockOptions): Promise<DisposableLock> {
  const { dataDir, fileSystem } = options;
  fileSystem.makeDirectory(dataDir);
  const directory = new LockedDirectory(options);
  try {
    for (let attempt = 1; attempt <= ATTEMPTS_MAX; attempt += 1) {
      const highest = directory.highest();
      if (highest > 0 && (await directory.isHeld(highest))) throw heldError(dataDir);
      const server = await directory.claim(highest + 1);
      if (server !== undefined) return directory.hold(server, highest + 1);
    }
    throw heldError(dataDir);
  } catch (error) {
    directory.close();
    throw error;
  }
}

/**
 * Checks the lock without changing the directory. Rejects with `directory_held` if it is held, or
 * with `EACCES` if this user may not connect to it. Resolves with the lock's number, which
 * increases each time the directory is locked.
 */
export async function requireUnused(options: DirectoryLockOptions): Promise<number> {
  const directory = new LockedDirectory(options);
  try {
    const highest = directory.highest();
    if (highest === 0) return highest;
    requireWritable(join(options.dataDir, lockName(highest)));
    if (await directory.isHeld(highest)) throw heldError(options.dataDir);
    return highest;
  } finally {
    directory.close();
  }
}

class LockedDirectory {
  private readonly descriptor: number;
  /** A path through /proc, if available, so that socket paths fit in `sun_path`. */
  private readonly shortPath: string;
  private closed = false;

  constructor(private readonly options: DirectoryLockOptions) {
    this.descriptor = openSync(options.dataDir, 'r');
    const short = `/proc/self/fd/${this.descriptor}`;
    this.shortPath = existsSync(short) ? short : options.dataDir;
  }

  /** 0 if there is no lock socket. */
  highest(): number {
    const names = this.options.fileSystem.list(this.options.dataDir);
    return Math.max(0, ...names.map((name) => Number(LOCK_NAME.exec(name)?.[1] ?? 0)));
  }

  /** False only if the kernel reports that there is no listener. */
  isHeld(number: number): Promise<boolean> {
    return new Promise((resolve) => {
      const socket = withSocketPath(this.shortPath, lockName(number), (path) => connect({ path }));
      const done = (held: boolean): void => {
        socket.destroy();
        resolve(held);
      };
      socket.once('connect', () => done(true));
      socket.once('error', (error: NodeJS.ErrnoException) => {
        done(error.code !== 'ECONNREFUSED' && error.code !== 'ENOENT');
      });
    });
  }

  /** Listens under that number. Returns undefined if another process took it first. */
  async claim(number: number): Promise<Server | undefined> {
    const { dataDir, fileSystem, random } = this.options;
    const name = `lock-${Buffer.from(random.bytes(TEMPORARY_BYTES)).toString('hex')}.tmp.sock`;
    const server = await this.listen(name);
    const own = join(dataDir, lockName(number));
    try {
      fileSystem.link(join(dataDir, name), own);
    } catch (error) {
      server.close();
      if (isCode(error, 'EEXIST', 'ENOENT')) return undefined;
      throw lockFailure(dataDir, error);
    }
    this.remove(name);
    if (this.highest() === number) return server;
    // The number was free only because a later holder had removed its old socket.
    this.remove(lockName(number));
    server.close();
    return undefined;
  }

  /** Removes the sockets left by earlier holders and by processes that crashed while claiming. */
  hold(server: Server, number: number): DisposableLock {
    for (const name of this.options.fileSystem.list(this.options.dataDir)) {
      const other = Number(LOCK_NAME.exec(name)?.[1] ?? number);
      if (other < number || TEMPORARY_NAME.test(name)) this.remove(name);
    }
    server.unref();
    const release = (): void => {
      server.close();
      this.close();
    };
    return { release, [Symbol.dispose]: release };
  }

  close(): void {
    if (this.closed) return;
    this.closed = true;
    closeSync(this.descriptor);
  }

  private async listen(name: string): Promise<Server> {
    const server = createServer((socket) => socket.destroy());
    try {
      withSocketPath(this.shortPath, name, (path) => server.listen({ path }));
      await once(server, 'listening');
    } catch (error) {
      throw lockFailure(this.options.dataDir, error);
    }
    giveToFolderOwner(join(this.options.dataDir, name));
    return server;
  }

  private remove(name: string): void {
    try {
      this.options.fileSystem.unlink(join(this.options.dataDir, name));
    } catch (error) {
      if (!isCode(error, 'ENOENT')) throw error;
    }
  }
}

/** Without write permission, a stale socket cannot be distinguished from a live one. */
function requireWritable(socket: string): void {
  try {
    accessSync(socket, constants.W_OK);
  } catch (error) {
    // Ignore other errors, such as that of a copy on a read-only disk.
    if (isCode(error, 'EACCES')) throw error;
  }
}

function lockName(number: number): string {
  return `lock-${number}.sock`;
}

function isCode(error: unknown, ...codes: string[]): boolean {
  return codes.includes((error as NodeJS.ErrnoException).code ?? '');
}

function heldError(dataDir: string): StoreError {
  return new StoreError(
    'directory_held',
    `Another process is using the data directory ${dataDir}.`,
  );
}

function lockFailure(dataDir: string, cause: unknown): StoreError {
  if (isDiskFull(cause)) {
    const message = `The data directory ${dataDir} cannot be locked: its disk has no space left.`;
    return new StoreError('store_unavailable', message, { cause });
  }
  return new StoreError(
    'store_unavailable',
    `The data directory ${dataDir} does not support Unix sockets and hard links, which are ` +
      'needed to lock it; use a file system that does.',
    { cause },
  );
}
