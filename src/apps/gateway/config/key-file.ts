/** Reloads key files while the gateway runs, so that a key can be rotated without a restart. */
import { readGoogleCredentials } from '#command-line/files/google-credentials.js';
import { describe } from '#runtime/failure.js';
import { FaultSeries } from '#runtime/log/fault-series.js';
import type { Log } from '#runtime/log/log.js';
import { type Clock, repeat, type Timer } from '#runtime/time/clock.js';

const RELOAD_EVERY_MS = 1_000;

export interface KeyFile {
  readonly path: string;
  key: string;
  /**
   * Reads the current key. Rejects if there is no valid one, with a message that contains no key.
   */
  read(): Promise<string>;
}

/**
 * Opens Google's credentials file, only to report its changes and faults. Google's library reads
 * the file itself for each new token, so it may be missing at startup.
 */
export async function googleCredentialsFile(path: string): Promise<KeyFile> {
  const read = (): Promise<string> => readGoogleCredentials(path);
  return { path, key: await read().catch(() => ''), read };
}

/** Polls the files, so that calls never wait for the disk. An unusable file keeps its last key. */
export function watchKeyFiles(
  files: () => readonly KeyFile[],
  clock: Clock,
  log: Log,
  onPolled?: (rejections: readonly string[]) => void,
): Timer {
  const series = new WeakMap<KeyFile, FaultSeries>();
  return repeat(clock, RELOAD_EVERY_MS, async () => {
    const rejections = new Set<string>();
    for (const file of files()) {
      const faults = series.getOrInsertComputed(
        file,
        () => new FaultSeries(log, clock, { path: file.path }),
      );
      try {
        const key = await file.read();
        if (key !== file.key) log.info({ path: file.path }, 'Loaded a new key.');
        file.key = key;
        faults.succeeded();
      } catch (error) {
        faults.failed({ reason: describe(error) }, 'Cannot reload a key; using the previous one.');
        rejections.add((error as Error).message.replace(/\.$/, ''));
      }
    }
    onPolled?.([...rejections]);
  });
}
