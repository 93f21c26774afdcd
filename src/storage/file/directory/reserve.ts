/**
 * Disk space that is held back for the writes that must work on a full disk.
 *
 * `reserve/space` holds the blocks, and `reserve/inode-N` a few inodes. They are released only when
 * a permitted write has failed for lack of space, only as many as it needs, and what it leaves is
 * taken back in the same synchronous step. So other programs on the disk have little time to take
 * them. Storage rejects ordinary writes until the reserve has been repaid.
 */
import { join } from 'node:path';
import { isDiskFull } from '#runtime/files/disk-full.js';
import { type FileSystem, writeAll } from '#runtime/files/file-system.js';
import type { Log } from '#runtime/log/log.js';
import type { Random } from '#runtime/random.js';
import type { ReserveStatus } from '../../disk-reserve.js';
import { guardedFileSystem } from './guarded-file-system.js';

/** Several thousand kills, or the draft of a large archive and half as many. */
export const RESERVE_BYTES = 16 * 1024 * 1024;
/** More than a block and its metadata on common file systems. */
const STEP_BYTES = 128 * 1024;
/** Ordinary writes resume with this much free, so that readiness does not flap. */
const MARGIN_BYTES = 2 * STEP_BYTES;
/** A restart takes two for the lock, and one for each new file. */
const SPARE_INODES = 16;
const INODES_PER_LOAN = 2;
/** For one system call. More would only hand the reserve to a program that is filling the disk. */
const DRAWS_MAX = 8;
/** Another program can take what is lent, so loans leave this part of the reserve for kills. */
const UNLENT_PART = 0.25;

const FULL = 'The disk is full; only kills, revocations and retention are written.';
const INCOMPLETE = 'The disk reserve is incomplete, so a kill may fail on a full disk.';

export interface ReserveOptions {
  readonly dataDir: string;
  readonly fileSystem: FileSystem;
  readonly random: Pick<Random, 'bytes'>;
  readonly log: Log;
  /** The size to hold back. Default: 0, which still uses and repays an existing reserve. */
  readonly reserveBytes?: number | undefined;
}

/** Used only by the storage thread. Only `using` throws, with the error of its callback. */
export class Reserve {
  /** Draws on the reserve inside `using`, and notices a full disk anywhere. */
  readonly fileSystem: FileSystem;
  private readonly path: string;
  /** Undefined if the file does not exist. */
  private bytes: number | undefined;
  /** The size before anything was drawn. */
  private levelBytes = 0;
  private isFull = false;
  private isPermitted = false;
  private hasDrawn = false;
  private loans = 0;
  private fault: string | undefined;
  private reported = '';

  constructor(private readonly options: ReserveOptions) {
    const { fileSystem: plain, dataDir } = options;
    this.path = join(reserveFolder(dataDir), 'space');
    this.fileSystem = guardedFileSystem(plain, (...given) => this.retrying(...given));
    this.measure();
    // The previous process may have left the disk full.
    this.isFull = this.bytes !== undefined && this.freeBytes() < MARGIN_BYTES;
  }

  get status(): ReserveStatus {
    const { bytes = 0, isFull, fault } = this;
    const wantedBytes = this.options.reserveBytes ?? 0;
    return { bytes, wantedBytes, isDiskFull: isFull, ...(fault !== undefined && { fault }) };
  }

  /** Runs synchronous work whose writes may use the reserve. */
  using<Result>(work: () => Result): Result {
    if (this.isPermitted) return work();
    this.isPermitted = true;
    try {
      return work();
    } finally {
      this.isPermitted = false;
      if (this.hasDrawn) this.repay();
    }
  }

  /** Whether ordinary writes may proceed. Costs nothing unless the disk was full. */
  hasRoom(): boolean {
    if (!this.isFull || this.loans > 0) return !this.isFull;
    this.measure();
    this.isFull = this.bytes !== undefined && !this.growTo(this.levelBytes + MARGIN_BYTES);
    this.shrinkTo(this.levelBytes);
    if (!this.isFull) this.addInodes();
    return !this.isFull;
  }

  /** Creates or completes the reserve, and reports changes. Call it periodically. */
  maintain(): void {
    const { reserveBytes = 0 } = this.options;
    if (reserveBytes === 0) return;
    if (this.hasRoom()) {
      this.measure();
      if (this.bytes === undefined || this.isShared()) this.create();
      const { bytes = reserveBytes } = this;
      if (bytes < reserveBytes) this.extend(bytes, reserveBytes);
    }
    this.report();
  }

  /** Releases space for a file that another thread writes. Call `endLoan` afterward. */
  lend(bytes: number): void {
    this.loans += 1;
    this.measure();
    if (this.bytes === undefined) return;
    this.isFull = true;
    this.shrinkTo(Math.max(this.bytes - bytes, Math.ceil(this.levelBytes * UNLENT_PART)));
    releaseInodes(this.options, INODES_PER_LOAN);
  }

  endLoan(): void {
    this.loans -= 1;
    this.repay();
  }

  private retrying<Result>(bytes: number, inodes: number, call: () => Result): Result {
    for (let attempt = 1; ; attempt += 1) {
      try {
        return call();
      } catch (error) {
        if (!isDiskFull(error) || this.bytes === undefined) throw error;
        this.isFull = true;
        if (!this.isPermitted || attempt > DRAWS_MAX) throw error;
        this.hasDrawn = true;
        this.shrinkTo(Math.max(0, this.bytes - bytes - STEP_BYTES));
        releaseInodes(this.options, inodes);
      }
    }
  }

  private repay(): void {
    if (this.loans > 0) return;
    this.hasDrawn = false;
    this.growTo(this.levelBytes);
    this.addInodes();
  }

  /** On a small disk, the reserve takes no more than it leaves for ordinary writes. */
  private extend(bytes: number, wantedBytes: number): void {
    const target = Math.min(wantedBytes, Math.floor((bytes + this.freeBytes()) / 2));
    if (target < Math.min(wantedBytes, bytes + STEP_BYTES)) return;
    // A quota ends the space sooner than the file system reports.
    if (!this.growTo(target)) this.shrinkTo(Math.max(bytes, Math.floor((this.bytes ?? 0) / 2)));
    this.levelBytes = this.bytes ?? 0;
  }

  private create(): void {
    const { fileSystem, dataDir } = this.options;
    this.attempt(() => {
      fileSystem.makeDirectory(reserveFolder(dataDir));
      fileSystem.close(fileSystem.create(this.path));
      this.bytes = 0;
      this.levelBytes = 0;
    });
    this.addInodes();
  }

  /** An operator may delete the file to make space, and it is then not owed. */
  private measure(): void {
    const { fileSystem } = this.options;
    let found: number | undefined;
    try {
      found = this.withFile((descriptor) => fileSystem.sizeBytes(descriptor));
    } catch {
      // `create` reports the cause.
    }
    if (found !== this.bytes) this.levelBytes = found ?? 0;
    this.bytes = found;
  }

  /** Returns false if the disk lacks the space. Random bytes defeat compression. */
  private growTo(targetBytes: number): boolean {
    const { fileSystem, random } = this.options;
    if (this.bytes === undefined || this.bytes >= targetBytes) return true;
    const error = this.attempt(() =>
      this.withFile((descriptor) => {
        try {
          for (let at = fileSystem.sizeBytes(descriptor); at < targetBytes; at += STEP_BYTES) {
            const step = random.bytes(Math.min(STEP_BYTES, targetBytes - at));
            writeAll(fileSystem, descriptor, step, at);
          }
        } finally {
          this.bytes = fileSystem.sizeBytes(descriptor);
        }
      }),
    );
    return !isDiskFull(error);
  }

  private shrinkTo(targetBytes: number): void {
    if (this.bytes === undefined || this.bytes <= targetBytes) return;
    this.attempt(() =>
      this.withFile((descriptor) => {
        this.options.fileSystem.truncate(descriptor, targetBytes);
        this.bytes = targetBytes;
        // A journaling file system reuses blocks only once their release is durable.
        this.options.fileSystem.sync(descriptor);
      }),
    );
  }

  private addInodes(): void {
    const { fileSystem, dataDir } = this.options;
    if (this.bytes === undefined) return;
    this.attempt(() => {
      const names = new Set(fileSystem.list(reserveFolder(dataDir)));
      for (let number = 1; number <= SPARE_INODES; number += 1) {
        const name = `inode-${number}`;
        if (names.has(name)) continue;
        fileSystem.close(fileSystem.create(join(reserveFolder(dataDir), name)));
      }
    });
  }

  /** A copy of the directory that is made of links must not share this server's reserve. */
  private isShared(): boolean {
    try {
      return this.options.fileSystem.isShared(this.path);
    } catch {
      return false;
    }
  }

  private freeBytes(): number {
    try {
      return this.options.fileSystem.freeBytes(this.options.dataDir);
    } catch {
      return Infinity;
    }
  }

  /** The file is not kept open, or deleting it would free nothing. */
  private withFile<Result>(use: (descriptor: number) => Result): Result {
    const descriptor = this.options.fileSystem.openToWrite(this.path);
    try {
      return use(descriptor);
    } finally {
      this.options.fileSystem.close(descriptor);
    }
  }

  /** Returns the error, if any. */
  private attempt(work: () => void): unknown {
    try {
      work();
      this.fault = undefined;
      return undefined;
    } catch (error) {
      this.fault = (error as NodeJS.ErrnoException).code ?? 'unknown';
      return error;
    }
  }

  private report(): void {
    const { bytes, wantedBytes, isDiskFull: isFull, fault } = this.status;
    const incomplete = bytes < wantedBytes ? INCOMPLETE : '';
    const message = isFull ? FULL : incomplete;
    if (message === this.reported) return;
    this.reported = message;
    const fields = { file: this.path, bytes, wantedBytes };
    if (message === '') this.options.log.info(fields, 'The disk reserve is complete again.');
    else this.options.log.warn({ ...fields, error: fault }, message);
  }
}

/** Frees up to `count` inodes. It needs no lock, so that the lock itself can be created. */
export function releaseInodes(
  { fileSystem, dataDir }: Pick<ReserveOptions, 'fileSystem' | 'dataDir'>,
  count: number,
): void {
  if (count === 0) return;
  const folder = reserveFolder(dataDir);
  try {
    const spare = fileSystem.list(folder).filter((name) => /^inode-\d+$/.test(name));
    for (const name of spare.slice(0, count)) fileSystem.unlink(join(folder, name));
  } catch {
    // The write that needs them reports the full disk.
  }
}

function reserveFolder(dataDir: string): string {
  return join(dataDir, 'reserve');
}
