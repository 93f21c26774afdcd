/**
 * Detects gateway processes on this host that have exited. The server waits for every known process
 * to acknowledge a kill, so `ProcessClient` tells it which ones are gone. The cycle:
 *
 * 1. Each process writes an empty file, named by its ID, into its own subdirectory of a shared
 *    directory. It also listens on a Unix socket there (`spool-folder.ts`).
 * 2. The kernel closes that socket when the process exits, even in a crash. A refused connection
 *    therefore proves that the owner has exited.
 * 3. Another process then adopts the file: it moves the file into its own subdirectory, and adds
 *    the ID to `ended` (`takeOver`).
 * 4. Once the server has stored the ID, the file is deleted (`prune`).
 */
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Random } from '../../runtime/random.js';
import { PROCESS_ID, PROCESSES_MAX } from '../process/process-header.js';
import { SpoolFolder } from './spool-folder.js';

/**
 * How many IDs are kept after the server has stored them. They are reported again, because a server
 * that is restored from a backup would wait for those processes again.
 */
const REPORTED_KEPT_MAX = 8;

/** No method throws. If a process has no file and crashes, the server only waits longer for it. */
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
      // If the socket file was deleted, others take this process for dead, so it starts a new
      // subdirectory.
      if (this.folder?.isIntact === false) this.close();
      this.folder ??= new SpoolFolder(join(this.usageDir, 'processes'), this.random);
      writeFileSync(join(this.folder.own, this.id), '', { flag: 'a', mode: 0o600 });
      // A report to the server has at most `PROCESSES_MAX` IDs, and the last one adds this
      // process's own.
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
