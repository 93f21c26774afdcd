/** Joins the archives of an audit log and the records that are still live. */
import { findArchives, readLines } from './chain-files.js';
import type { LineChunk } from './verify-lines.js';

export interface LiveLog {
  /** The sequence number that it now starts with. Retention can raise it at any time. */
  firstSeq(): Promise<number>;
  lines(): AsyncIterable<LineChunk>;
}

/**
 * Yields the archived records that precede the live log, and then the live log. An archive whose
 * records are still live is not read, so a change to those is detected. Archives that end before
 * `fromSeq` are skipped.
 */
export async function* withArchives(
  directory: string,
  live: LiveLog,
  fromSeq = 0,
): AsyncGenerator<LineChunk> {
  // Reading takes long enough for more records to be archived.
  for (let lastRead = -1; ; ) {
    const liveFrom = await live.firstSeq();
    const all = liveFrom <= fromSeq ? [] : await findArchives(directory);
    const files = all.filter(({ segmentSeq }, at) => {
      const nextSeq = all[at + 1]?.segmentSeq ?? liveFrom;
      return segmentSeq > lastRead && segmentSeq < liveFrom && nextSeq > fromSeq;
    });
    const last = files.at(-1);
    if (last === undefined) break;
    // Progress measures the live log.
    for await (const chunk of readLines(files)) yield { ...chunk, bytesRead: 0 };
    lastRead = last.segmentSeq;
  }
  yield* live.lines();
}
