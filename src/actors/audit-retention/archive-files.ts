/**
 * Writes, publishes and checks the files in an archive directory. An archive is gzipped JSON Lines,
 * and is first written under a temporary name (a draft). The functions reject with system call
 * errors.
 */
import { createHash } from 'node:crypto';
import { createReadStream, createWriteStream, existsSync } from 'node:fs';
import { open, readdir, rename, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';
import { ARCHIVE_NAME_PATTERN } from '#audit/format/format.js';
import { readLines } from '#audit/verifier/chain-files.js';
import { ChainVerifier } from '#audit/verifier/chain-verifier.js';
import { CodedError } from '#runtime/failure.js';
import { fsyncHandle } from '#runtime/files/fsync.js';
import { parseObject } from '#runtime/json.js';
import type { ChainedRecord } from '#storage/evidence-store.js';
import { syncFolder } from '#storage/module-files.js';
import { archiveName, type WrittenArchive } from './state.js';

const DRAFT_NAME = /^\.\d{16}\.jsonl\.gz\.[0-9a-f]+\.part$/;
/** Enough digits of a hash to tell two files of one name apart. */
const SUFFIX_DIGITS = 12;

/**
 * Writes the records to a temporary file, makes it durable and reads it back. Rejects with
 * `damaged` unless it then holds exactly these records, as an unbroken chain.
 */
export async function writeDraft(
  directory: string,
  draft: string,
  pages: AsyncIterable<readonly ChainedRecord[]>,
): Promise<WrittenArchive> {
  const path = join(directory, draft);
  const summary = new Summary();
  async function* texts(): AsyncGenerator<string> {
    for await (const page of pages) yield page.map((record) => summary.add(record)).join('');
  }
  try {
    await pipeline(texts(), createGzip(), createWriteStream(path, { flags: 'wx', mode: 0o600 }));
    const file = await open(path, 'r');
    await fsyncHandle(file).finally(() => file.close());
    await syncFolder(directory);
    const found = summary.finish();
    await requireChain(path, found);
    return { ...found, sha256: await hashFile(path), bytes: (await stat(path)).size, draft };
  } catch (error) {
    await rm(path, { force: true });
    throw error;
  }
}

export function draftName(from: number, randomHex: string): string {
  return `.${archiveName(from)}.${randomHex}.part`;
}

/** Removes the temporary files that a crash left behind. */
export async function removeDrafts(directory: string): Promise<void> {
  const names = (await readdir(directory)).filter((name) => DRAFT_NAME.test(name));
  for (const name of names) await rm(join(directory, name), { force: true });
}

/**
 * Gives a draft its final name, unless that is done. Other archives that start in its range are
 * from before a restore, and would fail verification. They are kept under new names, because they
 * can hold the only copy of lost records.
 */
export async function publishDraft(directory: string, archive: WrittenArchive): Promise<void> {
  const draft = join(directory, archive.draft);
  if (!existsSync(draft)) return;
  for (const name of await readdir(directory)) {
    const from = Number.parseInt(name, 10);
    if (!ARCHIVE_NAME_PATTERN.test(name) || from < archive.from || from > archive.to) continue;
    const path = join(directory, name);
    const other = await hashFile(path);
    if (other === archive.sha256) continue;
    await rename(path, replacedName(path, other));
  }
  await rename(draft, join(directory, archiveName(archive.from)));
}

/** Whether the archive is unchanged, and durable under its final name. */
export async function isIntact(
  directory: string,
  { from, sha256 }: Pick<WrittenArchive, 'from' | 'sha256'>,
): Promise<boolean> {
  const path = join(directory, archiveName(from));
  if (!existsSync(path) || (await hashFile(path)) !== sha256) return false;
  await syncFolder(directory);
  return true;
}

export function replacedName(path: string, sha256: string): string {
  return `${path}.replaced-${sha256.slice(0, SUFFIX_DIGITS)}`;
}

/** Lists the archives. A missing directory, as below a volume that is not mounted, has none. */
export async function archiveNames(directory: string): Promise<Set<string>> {
  const names = await readdir(directory).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT') throw error;
    return [];
  });
  return new Set(names.filter((name) => ARCHIVE_NAME_PATTERN.test(name)));
}

/** Returns a file's size, or undefined if the file cannot be reached. */
export async function sizeOf(directory: string, name: string): Promise<number | undefined> {
  return (await stat(join(directory, name)).catch(() => undefined))?.size;
}

export async function hashFile(path: string): Promise<string> {
  const hash = createHash('sha256');
  for await (const chunk of createReadStream(path)) hash.update(chunk as Buffer);
  return hash.digest('hex');
}

type Range = Pick<WrittenArchive, 'from' | 'to' | 'lastHash'>;

/**
 * Rejects with `damaged` unless the file holds exactly this range, as an unbroken chain. Signatures
 * are left to `halo-verify`: the hashes prove that the copy is exact.
 */
export async function requireChain(path: string, { from, to, lastHash }: Range): Promise<void> {
  const verifier = new ChainVerifier({});
  for await (const { lines } of readLines([{ path, isCompressed: true }])) {
    for (const line of lines) {
      const step = verifier.accept(line);
      if (step === undefined || !('status' in step)) continue;
      const seq = Math.max(step.seq, from);
      throw new CodedError('damaged', `Audit record ${seq} failed the ${step.check} check.`);
    }
  }
  const { records, head } = verifier.finish({ isTorn: false, endsAtHead: true });
  if (records === to - from + 1 && head?.seq === to && head.hash === lastHash) return;
  throw new CodedError('damaged', `The archive of records ${from} to ${to} differs from them.`);
}

/** Collects an archive's range, and its lowest and highest `ref`, while it is written. */
class Summary {
  private first: ChainedRecord | undefined;
  private last: ChainedRecord | undefined;
  private refs: [string, string] = ['~', ''];

  /** Returns the record's line. */
  add(record: ChainedRecord): string {
    this.first ??= record;
    this.last = record;
    if (record.ref < this.refs[0]) this.refs[0] = record.ref;
    if (record.ref > this.refs[1]) this.refs[1] = record.ref;
    return `${record.text}\n`;
  }

  finish(): Range & Pick<WrittenArchive, 'refs' | 'lastAtMs'> {
    const { first, last, refs } = this;
    if (first === undefined || last === undefined) {
      throw new CodedError('damaged', 'The audit records to archive are missing.');
    }
    return {
      from: first.seq,
      to: last.seq,
      lastHash: last.hash,
      refs,
      lastAtMs: chainedAtMs(last),
    };
  }
}

/** Returns when a record was chained. A damaged one counts as old, so that archiving reports it. */
export function chainedAtMs({ text }: ChainedRecord): number {
  return Date.parse(String(parseObject(text)?.['chained_at'])) || 0;
}
