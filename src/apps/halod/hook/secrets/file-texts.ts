/** Reads the files that one tool call would change, within bounds that keep the hook fast. */
import { closeSync, constants, openSync, readSync, statSync } from 'node:fs';
import { legacyHookDecode } from '@exodus/bytes/encoding-lite.js';
import { look } from '../denied-reads.js';

/** How much of one file is read. Settings are far smaller, and so is most state of Terraform. */
export const FILE_BYTES_MAX = 4 * 1024 * 1024;
/** How much one call reads in all, which takes a few tenths of a second to search. */
const CALL_BYTES_MAX = 4 * FILE_BYTES_MAX;
/** Opening a file costs about as much as searching this many bytes, so each counts as that many. */
const FILE_BYTES_MIN = 4 * 1024;

export class FileTexts {
  private bytesLeft = CALL_BYTES_MAX;
  private readonly texts = new Map<string, string>();

  /**
   * Returns the start of a file, with line feeds as line ends. It is empty for a binary or
   * irregular file, and once the call's bound is reached.
   */
  of(path: string): string {
    return this.texts.getOrInsertComputed(path, () => look(() => this.read(path)) ?? '');
  }

  private read(path: string): string {
    const stats = statSync(path, { throwIfNoEntry: false });
    if (!stats?.isFile() || this.bytesLeft <= 0) return '';
    // The path can have become a pipe in the meantime, which must not block the hook.
    const descriptor = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
    try {
      const head = bytesOf(descriptor, Math.min(stats.size, FILE_BYTES_MIN));
      const encoding = encodingOf(head);
      const length = encoding === undefined ? 0 : Math.min(stats.size, FILE_BYTES_MAX);
      this.bytesLeft -= Math.max(length, FILE_BYTES_MIN);
      if (encoding === undefined) return '';
      const bytes = length > head.length ? bytesOf(descriptor, length) : head;
      return legacyHookDecode(bytes, encoding).replaceAll('\r\n', '\n');
    } finally {
      closeSync(descriptor);
    }
  }
}

function bytesOf(descriptor: number, length: number): Buffer {
  const bytes = Buffer.allocUnsafe(length);
  return bytes.subarray(0, readSync(descriptor, bytes, 0, length, 0));
}

/** Undefined for a binary file. Windows PowerShell writes UTF-16, nearly always with its mark. */
function encodingOf(head: Buffer): 'utf-8' | 'utf-16le' | 'utf-16be' | undefined {
  if (!head.includes(0)) return 'utf-8';
  const start = head.toString('latin1', 0, 8);
  if (/^(?:\xff\xfe|(?:[ -~\s]\0){4})/.test(start)) return 'utf-16le';
  return /^(?:\xfe\xff|(?:\0[ -~\s]){4})/.test(start) ? 'utf-16be' : undefined;
}
