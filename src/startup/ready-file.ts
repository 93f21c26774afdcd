/** The ready file: written atomically when a server is ready, and removed at exit. */
import { constants } from 'node:fs';
import { removeReplaced, replaceFile } from '#runtime/files/atomic-file.js';

export interface ReadyFacts {
  readonly pid: number;
  readonly url: string;
  readonly metricsUrl: string;
  /** Absent for a program without storage. */
  readonly backend?: 'file' | 'postgres';
}

/** Writes the file atomically. A FIFO without a reader does not block. */
export async function writeReadyFile(path: string, facts: ReadyFacts): Promise<void> {
  const file = await replaceFile(path, 0o666, constants.O_NONBLOCK);
  try {
    await file.write(`${JSON.stringify(facts)}\n`);
    await file.keep();
  } catch (error) {
    await file.drop();
    throw error;
  }
}

/** Removes the file. A failure, such as for a missing file, is ignored. */
export async function removeReadyFile(path: string): Promise<void> {
  await removeReplaced(path).catch(() => undefined);
}
