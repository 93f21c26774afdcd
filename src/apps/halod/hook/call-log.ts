/**
 * Reads the records that a coding agent has appended to its session log since a given offset.
 * `session-activity.ts` uses them to learn when a tool call ended.
 */
import { closeSync, openSync, readSync, statSync } from 'node:fs';
import type { Table } from '#coding-agents/settings/table.js';
import { parseObject } from '#runtime/json.js';
import { attempt } from '../attempt.js';

/** The most that one hook reads, which takes a few milliseconds. The next hook reads the rest. */
const READ_BYTES_MAX = 4 * 1024 * 1024;

export interface LogExcerpt {
  readonly records: readonly Table[];
  /** Where the next read begins. */
  readonly offset: number;
}

/**
 * Returns the log's size, or zero unless it is a regular file: opening a pipe could block the hook.
 */
export function logSize(path: string): number {
  const stats = attempt(() => statSync(path));
  return stats?.isFile() ? stats.size : 0;
}

/** Returns the whole lines that match `marks`. A log that has shrunk is read from its start. */
export function readLog(path: string, offset: number, marks: RegExp): LogExcerpt {
  const size = logSize(path);
  const from = size < offset ? 0 : offset;
  const bytes = Buffer.alloc(Math.min(size - from, READ_BYTES_MAX));
  if (bytes.length > 0) attempt(() => readInto(bytes, path, from));
  const whole = bytes.lastIndexOf('\n') + 1;
  const lines = bytes.toString('utf8', 0, whole).split('\n');
  const isOverlong = whole === 0 && bytes.length === READ_BYTES_MAX;
  return {
    records: lines.filter((line) => marks.test(line)).map((line) => parseObject(line) ?? {}),
    offset: from + (isOverlong ? bytes.length : whole),
  };
}

export function readInto(bytes: Buffer, path: string, position: number): void {
  const file = openSync(path, 'r');
  try {
    readSync(file, bytes, 0, bytes.length, position);
  } finally {
    closeSync(file);
  }
}
