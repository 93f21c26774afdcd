/**
 * Detects whole-file problems: the file is not an audit log, or a program changed its encoding or
 * line endings. Its records cannot be verified then, and "tampered with" would be misleading.
 */
import { open } from 'node:fs/promises';
import { RECORD_BYTES_MAX } from '../../audit-format/format.js';
import { type ChainFile, findChainFiles } from '../../verify/chain-files.js';

/** What people are told instead of "tampered with", and what to do about it. */
export interface FileFormatProblem {
  readonly verdict: string;
  readonly note: readonly string[];
}

/** Each record has it, and hardly anything else. */
const FIELD_OF_RECORDS = '"prev_hash":"';
/** How a record begins that a server has just begun to write. */
const FIRST_FIELD = '{"at":"';

const GET_AGAIN = [
  'A text-mode transfer, an editor, or `>` in PowerShell can cause this. Copy the original file',
  'again in binary mode. Its records cannot be verified until then.',
];

/**
 * Of a file, or a directory of segments, whose first record is no good. Undefined where that is the
 * fault of this record.
 */
export async function detectFormatProblem(path: string): Promise<FileFormatProblem | undefined> {
  const [first] = (await findChainFiles(path)).files;
  if (first === undefined) return undefined;
  const head = await headOf(first);
  const change = changeOf(head);
  if (change !== undefined) return { verdict: `${first.path} ${change}`, note: GET_AGAIN };
  const hasRecord = head.includes(FIELD_OF_RECORDS) || head.indexOf(FIRST_FIELD) === 0;
  if (hasRecord || head.length === 0) return undefined;
  const note = ['Expected a file written by `halo audit export`, or a directory of segments.'];
  return { verdict: `${first.path} is not an audit log`, note };
}

/** What no server writes: see `docs/reference/audit-format.md`. */
function changeOf(head: Buffer): string | undefined {
  const [first, second, third] = head;
  const isUtf16 = (first === 0xff && second === 0xfe) || (first === 0xfe && second === 0xff);
  if (isUtf16 || first === 0 || second === 0) return 'is encoded as UTF-16 instead of UTF-8';
  if (first === 0xef && second === 0xbb && third === 0xbf) {
    return 'begins with a byte order mark, which Halos never writes';
  }
  const lineEnd = head.indexOf('\n');
  const line = lineEnd === -1 ? head : head.subarray(0, lineEnd);
  return line.includes('\r') && line.includes(FIELD_OF_RECORDS)
    ? 'has Windows line endings (carriage returns), which Halos never writes'
    : undefined;
}

/** The first record, at least: no line is longer. */
async function headOf({ path }: ChainFile): Promise<Buffer> {
  const file = await open(path);
  try {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(RECORD_BYTES_MAX + 2));
    return buffer.subarray(0, bytesRead);
  } finally {
    await file.close();
  }
}
