/**
 * Reads files one chunk at a time for a busy thread, however many callers there are. Each chunk is
 * processed before the next is read, and other work runs in between.
 */
import type { FileSystem } from '#runtime/files/file-system.js';

/** One per thread. Rejects with system call errors. */
export class SerialReader {
  private last: Promise<unknown> = Promise.resolve();

  constructor(private readonly fileSystem: FileSystem) {}

  size(path: string): number {
    const descriptor = this.fileSystem.openToRead(path);
    try {
      return this.fileSystem.sizeBytes(descriptor);
    } finally {
      this.fileSystem.close(descriptor);
    }
  }

  /** Rejects with a `RangeError` if the file ends before `to`. */
  read(path: string, from: number, to: number): Promise<Buffer> {
    const reading = this.last.then(() => this.readNow(path, from, to));
    this.last = reading.catch(() => undefined);
    return reading;
  }

  private async readNow(path: string, from: number, to: number): Promise<Buffer> {
    const bytes = Buffer.allocUnsafeSlow(to - from);
    const descriptor = this.fileSystem.openToRead(path);
    try {
      for (let filled = 0; filled < bytes.length; ) {
        const read = await this.fileSystem.readLater(descriptor, bytes, filled, from + filled);
        if (read === 0) throw new RangeError('An audit log file was truncated.');
        filled += read;
      }
    } finally {
      this.fileSystem.close(descriptor);
    }
    return bytes;
  }
}
