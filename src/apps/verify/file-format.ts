/**
 * Detects whole-file problems: the file is not an audit log, or a program changed its encoding or
 * line endings. Its records cannot be verified then, and "tampered with" would be misleading.
 */
import { open } from 'node:fs/promises';
import { RECORD_BYTES_MAX } from '#audit/format/format.js';
import { type ChainFile, findChainFiles } from '#audit/verifier/chain-files.js';

/** The verdict shown instead of "tampered with", and advice on fixing the problem. */
export interface FileFormatProblem {
  readonly verdict: string;
  readonly note: readonly string[];
}

/** Present in every record, and unlikely in other files. */
const RECORD_MARKER = '"prev_hash":"';
/** The start of a record, which identifies one that is only partly written. */
const FIRST_FIELD = '{"at":"';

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
  const change = detectEncodingChange(head);
  if (change !== undefined) return { verdict: `${first.path} ${change}`, note: RECOPY_ADVICE };
  const hasRecord = head.includes(RECORD_MARKER) || head.indexOf(FIRST_FIELD) === 0;
  if (hasRecord || head.length === 0) return undefined;
  const note = ['Expected a file written by `halo audit export`, or a directory of segments.'];
  return { verdict: `${first.path} is not an audit log`, note };
}

/** Detects encodings and line endings that `docs/reference/audit-format.md` rules out. */
function detectEncodingChange(head: Buffer): string | undefined {
  const [first, second, third] = head;
  const isUtf16 = (first === 0xff && second === 0xfe) || (first === 0xfe && second === 0xff);
  if (isUtf16 || first === 0 || second === 0) return 'is encoded as UTF-16 instead of UTF-8';
  if (first === 0xef && second === 0xbb && third === 0xbf) {
    return 'begins with a byte order mark, which Halos never writes';
  }
  const lineEnd = head.indexOf('\n');
  const line = lineEnd === -1 ? head : head.subarray(0, lineEnd);
  return line.includes('\r') && line.includes(RECORD_MARKER)
    ? 'has Windows line endings (carriage returns), which Halos never writes'
    : undefined;
}

/** Reads enough bytes to include the whole first record. */
async function readHead({ path }: ChainFile): Promise<Buffer> {
  const file = await open(path);
  try {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(RECORD_BYTES_MAX + 2));
    return buffer.subarray(0, bytesRead);
  } finally {
    await file.close();
  }
}
