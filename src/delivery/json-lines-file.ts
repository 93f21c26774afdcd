/**
 * An append-only JSON Lines file; each batch is durable before it is acknowledged. Opening the file
 * recovers from a crash: a partial last line is truncated, and lines of a batch that are already
 * present are not written again. Anything but a regular file is rejected.
 */
import { type FileHandle, open, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { CodedError } from '#runtime/failure.js';
import { fsyncHandle } from '#runtime/files/fsync.js';

/** A line without its newline, and its deduplication key. */
export interface JsonLine {
  readonly key: string;
  readonly text: string;
}

const FILE_MODE = 0o600;
const LINE_FEED = 0x0a;
/**
 * How much of the file's tail is scanned for duplicates: several maximum-size batches. A crash
 * affects only the last batch.
 */
const TAIL_BYTES_MAX = 4 * 1024 * 1024;

interface OpenFile {
  readonly handle: FileHandle;
  readonly device: number;
  readonly inode: number;
  /** Keys of the lines in the file's tail after opening; then only those of the last batch. */
  keys: Set<string>;
}

/** Supports one writer at a time. Rejects with file system errors or `sink_no_file`. */
export class JsonLinesFile {
  private opened: OpenFile | undefined;

  constructor(
    private readonly path: string,
    private readonly keyOf: (text: string) => string | undefined,
  ) {}

  /** Resolves once all lines are durable. Skips lines in `keys`, so a retry writes none twice. */
  async append(lines: readonly JsonLine[]): Promise<void> {
    try {
      const file = await this.current();
      const fresh = lines.filter(({ key }) => !file.keys.has(key));
      if (fresh.length > 0) {
        await file.handle.appendFile(fresh.map(({ text }) => `${text}\n`).join(''));
      }
      await fsyncHandle(file.handle);
      file.keys = new Set(lines.map(({ key }) => key));
    } catch (error) {
      // After a failed write or fsync the contents are unknown, so the next append rescans the
      // file.
      await this.close();
      throw error;
    }
  }

  /** Closes the file. It is idempotent, and the next append reopens it. */
  async close(): Promise<void> {
    const { opened } = this;
    this.opened = undefined;
    await opened?.handle.close().catch(() => undefined);
  }

  /** Reopens the path if the file was renamed or removed, as by log rotation. */
  private async current(): Promise<OpenFile> {
    const { opened } = this;
    if (opened !== undefined) {
      const stats = await stat(this.path).catch(() => undefined);
      if (stats?.ino === opened.inode && stats.dev === opened.device) return opened;
      await this.close();
    }
    this.opened = await this.open();
    return this.opened;
  }

  private async open(): Promise<OpenFile> {
    const handle = await open(this.path, 'a+', FILE_MODE);
    try {
      const stats = await handle.stat();
      if (!stats.isFile()) throw new CodedError('sink_no_file', 'the path is not a regular file');
      const { dev: device, ino: inode, size } = stats;
      if (size === 0) await syncFolder(this.path);
      const keys = await this.repairTail(handle, size);
      return { handle, device, inode, keys };
    } catch (error) {
      await handle.close().catch(() => undefined);
      throw error;
    }
  }

  /** Truncates a torn last line or terminates a complete one. Returns the keys of the tail. */
  private async repairTail(handle: FileHandle, size: number): Promise<Set<string>> {
    const from = Math.max(0, size - TAIL_BYTES_MAX);
    const tail = Buffer.alloc(size - from);
    for (let filled = 0; filled < tail.length;) {
      const { bytesRead } = await handle.read(tail, filled, tail.length - filled, from + filled);
      if (bytesRead === 0) break;
      filled += bytesRead;
    }
    const end = tail.lastIndexOf(LINE_FEED) + 1;
    const last = tail.toString('utf8', end);
    // A line is torn if it starts like a JSON object but has no readable key. Any other is kept.
    const isTorn = last.startsWith('{') && this.keyOf(last) === undefined;
    if (isTorn) await handle.truncate(from + end);
    else if (last !== '') await handle.appendFile('\n');
    const lines = tail.toString('utf8', 0, isTorn ? end : tail.length).split('\n');
    // The read may have started in the middle of the first line.
    const whole = from === 0 ? lines : lines.slice(1);
    return new Set(whole.map((line) => this.keyOf(line)).filter((key) => key !== undefined));
  }
}

/** Makes a new file's directory entry durable. */
async function syncFolder(path: string): Promise<void> {
  await using folder = await open(dirname(path), 'r');
  await fsyncHandle(folder);
}
