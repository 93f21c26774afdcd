/**
 * Detects whole-file problems: the file is not an audit log, or a program changed its encoding or
 * line endings. Its records cannot be verified then, and "tampered with" would be misleading.
 */

import { open } from 'node:fs/promises';
import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js';
import { RECORD_BYTES_MAX } from '#audit/format/format.js';
import { type ChainFile, findChainFiles } from '#audit/verifier/chain-files.js';
import { isExcerpt } from '#summaries/excerpt.js';

/** The verdict shown instead of "tampered with", and advice on fixing the problem. */
export interface FileFormatProblem {
  readonly verdict: string;
  readonly note: readonly string[];
}

/** Present in every record, and unlikely in other files. */
const RECORD_MARKER = '"prev_hash":"';
/** The start of a record, which identifies one that is only partly written. */
const FIRST_FIELD = '{"at":"';

const EXCERPT_ADVICE = [
  'An excerpt has only the records that matched a filter, so it cannot be verified. Export a',
  'period without other filters.',
];

const RECOPY_ADVICE = [
  'A text-mode transfer, an editor, or `>` in PowerShell can cause this. Copy the original file',
  'again in binary mode. Its records cannot be verified until then.',
];

/**
 * Looks for such a problem after the first record has failed. Returns undefined if the file's
 * format is not the cause.
 */
export async function detectFormatProblem(path: string): Promise<FileFormatProblem | undefined> {
  const [first] = (await findChainFiles(path)).files;
  if (first === undefined || first.isCompressed) return undefined;
  const head = await readHead(first);
  if (isExcerpt(head.toString('utf8', 0, 32))) {
    return { verdict: `${first.path} is an excerpt, not a chain`, note: EXCERPT_ADVICE };
  }
  if (getBOMEncoding(head) !== null || hasCarriageReturn(head)) {
    const verdict = `${first.path} has an encoding or line endings that Halos never writes`;
    return { verdict, note: RECOPY_ADVICE };
  }
  const hasRecord = head.includes(RECORD_MARKER) || head.indexOf(FIRST_FIELD) === 0;
  if (hasRecord || head.length === 0) return undefined;
  const note = ['Expected a UTF-8 file from `halo audit export`, or a directory of segments.'];
  return { verdict: `${first.path} is not an audit log`, note };
}

function hasCarriageReturn(head: Buffer): boolean {
  const lineEnd = head.indexOf('\n');
  const line = lineEnd === -1 ? head : head.subarray(0, lineEnd);
  return line.includes('\r') && line.includes(RECORD_MARKER);
}

/** Reads enough bytes to include the whole first record. */
async function readHead({ path }: ChainFile): Promise<Buffer> {
  await using file = await open(path);
  const { buffer, bytesRead } = await file.read(Buffer.alloc(RECORD_BYTES_MAX + 2));
  return buffer.subarray(0, bytesRead);
}
