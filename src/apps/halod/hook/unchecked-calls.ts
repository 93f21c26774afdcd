/**
 * Counts the tool calls that a device has allowed without a decision while the policy was enforced.
 *
 * Each call appends its time to a file, as a line of fixed length, so concurrent hooks need no lock
 * and the file's size gives the count. Nothing is ever subtracted: reports carry the total, so a
 * lost or repeated report changes nothing.
 */
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import type { UncheckedCalls } from '#coding-agents/unchecked-calls.js';
import { attempt } from '../attempt.js';
import { checksum } from '../file-names.js';
import type { Identity, StateDirectory } from '../state.js';
import { logSize, readInto } from './call-log.js';

const TIME_DIGITS = 15;
const LINE_BYTES = TIME_DIGITS + 1;
/** An intact line. Its leading zero keeps the time within the range that the server accepts. */
const LINE = /^0\d+\n$/;

export class UncheckedCallLog {
  private readonly file: string;

  /** Each enrollment has its own file, so that a new device does not report the old one's calls. */
  constructor(state: StateDirectory, { id }: Pick<Identity, 'id'>) {
    this.file = join(state.path, `hook-unchecked-${checksum(id)}`);
  }

  /** Never throws, because a full disk must not block a call that the policy allows. */
  add(atMs: number): void {
    const line = `${String(Math.floor(atMs)).padStart(TIME_DIGITS, '0')}\n`;
    attempt(() => appendFileSync(this.file, line, { mode: 0o600 }));
  }

  /** Undefined if no call has run unchecked. */
  total(): UncheckedCalls | undefined {
    const size = logSize(this.file);
    if (size === 0) return undefined;
    // A full disk can cut a line short. It still counts, and the last line is found from the end.
    const calls = Math.ceil(size / LINE_BYTES);
    const lastAtMs = this.timeAt(Math.max(size - LINE_BYTES, 0));
    return { calls, firstAtMs: this.timeAt(0), lastAtMs };
  }

  /** Returns 0 for a damaged line, because the server ignores a report with an invalid time. */
  private timeAt(position: number): number {
    const bytes = Buffer.alloc(LINE_BYTES);
    readInto(bytes, this.file, position);
    const line = bytes.toString();
    return LINE.test(line) ? Number(line) : 0;
  }
}
