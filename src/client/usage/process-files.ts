/**
 * Detects gateway processes that have exited, so that `ProcessClient` can tell the server to stop
 * waiting for their acknowledgment of kills. Each process leaves an empty file with its ID in the
 * spool directory. The process that adopts the file has the kernel's proof that its owner has
 * exited (`spool-folder.ts`).
 */
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Random } from '../../runtime/random.js';
import { PROCESS_ID, PROCESSES_MAX } from '../process/process-header.js';
import { SpoolFolder } from './spool-folder.js';

/**
 * How many reported IDs are kept and reported again, because a restored backup still lists them.
 */
const REPORTED_KEPT_MAX = 8;

/** No method throws: without its file, a process that crashes is only awaited for longer. */
export class ProcessFiles {
  /** The IDs of the processes that have exited. */
  readonly ended = new Set<string>();
  private folder: SpoolFolder | undefined;

  constructor(
    private readonly usageDir: string,
    private readonly id: string,
    private readonly random: Random,
  ) {}

  /** Adopts the files of dead processes, and writes this process's own file if it is missing. */
  async takeOver(): Promise<void> {
    try {
      if (this.folder?.isIntact === false) this.close();
      this.folder ??= new SpoolFolder(join(this.usageDir, 'processes'), this.random);
      writeFileSync(join(this.folder.own, this.id), '', { flag: 'a', mode: 0o600 });
      // A report also needs a place for this process's own ID.
      const hasRoom = (): boolean =>
        this.folder !== undefined && this.ended.size < PROCESSES_MAX - 1;
      for await (const name of this.folder.takeOver(hasRoom)) {
        if (name !== this.id && PROCESS_ID.test(name)) this.ended.add(name);
      }
    } catch {
      // The next attempt, or the next process, adopts them.
    }
  }

  /**
   * Forgets IDs that a server has stored, except for the newest. IDs sort by their creation time.
   */
  prune(reported: readonly string[]): void {
    for (const id of reported.toSorted().slice(0, -REPORTED_KEPT_MAX)) {
      this.ended.delete(id);
      try {
        if (this.folder !== undefined) rmSync(join(this.folder.own, id), { force: true });
      } catch {
        // The next process reports it again, which is harmless.
      }
    }
  }

  close(): void {
    try {
      this.folder?.close();
    } catch {
      // The next process removes the directory.
    }
    this.folder = undefined;
  }
}
