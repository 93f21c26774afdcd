/**
 * Builds a search index (`archive-index.ts`) for each archive that has none, including those of an
 * earlier release. It runs on the replica that holds the archiver's lease.
 */
import { untilAborted } from '#runtime/leases/term-waiting.js';
import type { ActiveTerm } from '#runtime/leases/thread-terms.js';
import type { Log } from '#runtime/log/log.js';
import { programFile } from '#runtime/program-file.js';
import { type CpuPool, openCpuPool } from '#runtime/threads/cpu-pool.js';
import type { Clock } from '#runtime/time/clock.js';
import type { Store } from '#storage/store.js';
import { indexKey, putDocument, storedArchives } from '../state.js';
import type { ArchiveIndex } from './archive-index.js';
import type { Unreadable } from './cpu-tasks.js';
import { readIndexes, spanOf } from './spans.js';

/** A smaller archive gets no index, because it is searched in a few milliseconds. */
const INDEXED_RECORDS_MIN = 1_000;
/** The delay of the first pass, so that it does not compete with startup. */
const FIRST_PASS_MS = 5_000;
/** The pause between passes. Few archives are written meanwhile, and a search just reads those. */
const PASS_PERIOD_MS = 10 * 60_000;

export class ArchiveIndexer {
  /** The hashes of the files that are known to have an index. */
  private readonly indexed = new Set<string>();

  constructor(
    private readonly store: Store,
    private readonly directory: string,
    private readonly pool: CpuPool = openCpuPool(
      programFile('actors/audit-retention/reading/cpu-tasks.js'),
      1,
    ),
  ) {}

  /** Runs until the term ends. Never rejects. */
  async run({ signal }: ActiveTerm, clock: Clock, log: Log): Promise<void> {
    await untilAborted(clock, FIRST_PASS_MS, signal);
    while (!signal.aborted) {
      try {
        const archives = await this.indexAll(signal);
        if (archives > 0) log.info({ archives }, 'Indexed audit archives.');
      } catch (error) {
        if (!signal.aborted) log.warn({ error: String(error) }, 'Failed to index audit archives.');
      }
      await untilAborted(clock, PASS_PERIOD_MS, signal);
    }
    await this.pool.close();
  }

  /**
   * Returns how many indexes it built. An index names its file's hash, so its write needs no fence.
   */
  async indexAll(signal: AbortSignal): Promise<number> {
    let built = 0;
    const { store, indexed } = this;
    for await (const archive of storedArchives(store)) {
      if (signal.aborted) break;
      const { from, to, sha256, isDeleted, isMoved } = archive;
      const isWanted = !isDeleted && !isMoved && to + 1 - from >= INDEXED_RECORDS_MIN;
      if (!isWanted || indexed.has(sha256)) continue;
      if ((await readIndexes(store, [from]))[0]?.sha256 !== sha256) {
        const file = spanOf(archive, this.directory);
        const index = await this.pool.run<ArchiveIndex | Unreadable>('indexArchive', file, signal);
        if (typeof index === 'string') continue;
        const work = { streams: [], position: await store.position() };
        await store.commit(work, () => ({ documents: [putDocument(indexKey(from), index)] }));
        built += 1;
      }
      indexed.add(sha256);
    }
    return built;
  }
}
