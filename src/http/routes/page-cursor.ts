/**
 * Opaque list cursors: base64url of `<epoch>.<n>` or `<epoch>.<n>.<id>`. The epoch lets the server
 * detect a cursor from before a restore.
 */
import { HttpProblem } from '../problems/problem-details.js';
import { httpProblems } from '../problems/problems.js';

/** An epoch, the largest safe integer and an ID take up to 82 characters, or 110 in base64url. */
export const CURSOR_LENGTH_MAX = 128;
const CURSOR_PATTERN = /^([0-9a-f]{16})\.([1-9]\d{0,15})(?:\.([\w-]{1,48}))?$/;

/** A position within one storage epoch. */
export interface Cursor {
  readonly epoch: string;
  /** The ordinal or time after which to continue. */
  readonly after: number;
  /** Breaks ties between items with the same `after`. */
  readonly id?: string;
}

export function cursorText({ epoch, after, id }: Cursor): string {
  const decoded = id === undefined ? `${epoch}.${after}` : `${epoch}.${after}.${id}`;
  return Buffer.from(decoded, 'latin1').toString('base64url');
}

export function parseCursor(text: string): Cursor {
  const decoded = Buffer.from(text, 'base64url').toString('latin1');
  const [, epoch, digits, id] = CURSOR_PATTERN.exec(decoded) ?? [];
  if (epoch === undefined || digits === undefined)
    throw new HttpProblem(httpProblems.cursor_invalid);
  const cursor = { epoch, after: Number(digits), ...(id === undefined ? {} : { id }) };
  if (!Number.isSafeInteger(cursor.after) || cursorText(cursor) !== text) {
    throw new HttpProblem(httpProblems.cursor_invalid);
  }
  return cursor;
}
