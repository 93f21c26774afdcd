/** Reads what happened after a backup from an audit log that continues it. */
import { existsSync } from 'node:fs';
import { latestRedos, redoOf } from '../../actors/audit/chain/redo.js';
import { parseFields } from '../../actors/audit/chain/source.js';
import { ownPins } from '../../actors/audit/chain/verified-prefix.js';
import type { Keyring } from '../../audit-format/keyring.js';
import { systemClock } from '../../runtime/time/clock.js';
import { AUDIT_EVENT_KINDS } from '../../server/modules.js';
import type { ChainTail } from '../../storage/evidence-store.js';
import { chainDirectory } from '../../storage/file/chain/chain-files.js';
import { StoppedStore } from '../../storage/file/directory/stopped-store.js';
import type { LineChunk } from '../../verify/verify-lines.js';
import { type LiveLog, withArchives } from '../../verify/with-archives.js';
import type { Redo } from '../../writes/redo.js';
import { fileSource, withWorkers } from '../halo-verify/verify-chain.js';
import type { Setup } from './setup.js';

export interface LaterChanges {
  readonly redos: readonly Redo[];
  /** The time of the last record that was verified. */
  readonly until: string | undefined;
  /** Why changes may be missing. Undefined if the log was verified to its end. */
  readonly doubt: string | undefined;
}

/** Never rejects because of the log: a restore often follows damage. */
export async function readLaterChanges(
  setup: Setup,
  auditLog: string | undefined,
  backupHead: ChainTail,
  keyring: Keyring,
): Promise<LaterChanges> {
  const name = auditLog ?? `the audit log in ${setup.dataDir}`;
  const reader = new LaterReader(backupHead);
  try {
    const live = await (auditLog ? fileSource(auditLog, true) : replacedLog(setup.dataDir));
    const { archiveDir } = setup;
    const lines = existsSync(archiveDir)
      ? withArchives(archiveDir, live, backupHead.seq)
      : live.lines();
    const options = { pins: ownPins(keyring, backupHead.record), endsAtHead: true };
    const result = await withWorkers(reader.lines(lines), options, undefined, 0);
    if (!reader.isContinued) {
      const gap = (await live.firstSeq()) > backupHead.seq + 1;
      const why = gap
        ? `starts after the backup's end, and ${archiveDir} lacks the archives in between`
        : 'does not continue this backup';
      return reader.changes(0, `${name} ${why}`);
    }
    const isSigned = result.unchecked === undefined;
    if (isSigned && result.finding?.status !== 'tampered') return reader.changes(result.records);
    const doubt = `${name} fails verification at record ${backupHead.seq + result.records}`;
    return reader.changes(isSigned ? result.records : 0, doubt);
  } catch (error) {
    const { code = (error as Error).message } = error as NodeJS.ErrnoException;
    return reader.changes(0, `${name} cannot be read (${code})`);
  }
}

/** If the directory no longer loads, its segments still have all but the last moment. */
async function replacedLog(dataDir: string): Promise<LiveLog> {
  const segments = await fileSource(chainDirectory(dataDir), true);
  const store = await StoppedStore.open({ dataDir }).catch(() => undefined);
  if (store === undefined) return segments;
  return {
    firstSeq: segments.firstSeq,
    async *lines() {
      for (const { texts } of store.chain()) yield { lines: texts, bytesRead: 0, isTorn: false };
    },
  };
}

/** Passes on the backup's last record and the ones after it, and notes their changes. */
class LaterReader {
  /** Whether the log has the backup's last record, or the one that follows it. */
  isContinued = false;
  private readonly found: { readonly seq: number; readonly redo: Redo }[] = [];
  private lastSeq: number;
  private lastAt: string | undefined;

  constructor(private readonly head: ChainTail) {
    this.lastSeq = head.seq;
  }

  async *lines(chunks: AsyncIterable<LineChunk>): AsyncGenerator<LineChunk> {
    const chunkOf = (lines: LineChunk['lines']) => ({ lines, bytesRead: 0, isTorn: false });
    yield chunkOf([this.head.record]);
    for await (const { lines } of chunks) yield chunkOf(lines.filter((line) => this.take(line)));
  }

  /** `records` counts the verified ones, starting with the backup's last. */
  changes(records: number, doubt?: string): LaterChanges {
    const verified = this.found.filter(({ seq }) => seq < this.head.seq + records);
    const until = doubt === undefined ? this.lastAt : undefined;
    return { redos: latestRedos(verified.map(({ redo }) => redo)), until, doubt };
  }

  private take(line: string | undefined): boolean {
    const record = parseFields(line ?? '');
    const { seq, hash, prev_hash: before } = record;
    // Damage before the backup's end does not matter. After it, the verifier must see it.
    if (typeof seq !== 'number') return this.isContinued;
    const { head } = this;
    if (seq === head.seq) this.isContinued ||= hash === head.hash;
    if (seq === head.seq + 1) this.isContinued ||= before === head.hash;
    // A sink can receive a record twice.
    if (seq <= this.lastSeq) return false;
    this.lastSeq = seq;
    this.lastAt = String(record['at']);
    const redo = redoOf(record, AUDIT_EVENT_KINDS, systemClock.wallMs());
    if (redo !== undefined) this.found.push({ seq, redo });
    return true;
  }
}
