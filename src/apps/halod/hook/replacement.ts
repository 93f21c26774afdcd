/**
 * Detects whether a tool call that would overwrite a file has really done so. Once it has, the file
 * is the session's own, and needs no further confirmation.
 *
 * The hook runs before the replacement, and never learns whether the user agreed to it. So it keeps
 * hashes of a few lines, by which it can later tell the replacement from any other change.
 */
import { hash } from 'node:crypto';
import type { Stats } from 'node:fs';
import { textOf } from './project.js';

/** New content that has this share of a file's lines is an edit of it. */
const KEPT_SHARE = 0.75;
/** The most text that is compared. It is more than a model writes in one call. */
const COMPARED_BYTES_MAX = 1024 * 1024;
const SAMPLE_LINES = 32;

export interface Replacement {
  readonly mtimeMs: number;
  /** Lines that would disappear. If the new content is unknown, any of the file's lines. */
  readonly dropped: readonly string[];
  /** Lines that would appear, if the new content is known. */
  readonly added?: readonly string[];
  /** The file has changed since an earlier request, but has kept most of its lines. */
  readonly isRepeated: boolean;
}

/** Samples the lines that replacing the file with `content` would remove and add. */
export function replacementOf(
  path: string,
  { mtimeMs }: Stats,
  content: string | undefined,
  earlier: Replacement | undefined,
): Replacement {
  const old = lineKeysOf(textOf(path, COMPARED_BYTES_MAX));
  const next = lineKeysOf(content?.slice(0, COMPARED_BYTES_MAX));
  const isRepeated = earlier !== undefined && (earlier.isRepeated || earlier.mtimeMs !== mtimeMs);
  const added = content === undefined ? {} : { added: sampleOf(next, old) };
  return { mtimeMs, dropped: sampleOf(old, next), ...added, isRepeated };
}

/** Whether the file's current lines show that the replacement took place. */
export function hasHappened(replacement: Replacement, path: string, stats: Stats): boolean {
  const { mtimeMs, dropped, added, isRepeated } = replacement;
  if (stats.mtimeMs === mtimeMs) return false;
  // A command that writes similar output on every run must not ask every time.
  if (added === undefined && isRepeated) return true;
  const lines = new Set(lineKeysOf(textOf(path, COMPARED_BYTES_MAX)).values().map(digestOf));
  const isPresent = (line: string): boolean => lines.has(line);
  if (added === undefined) return dropped.filter(isPresent).length < KEPT_SHARE * dropped.length;
  return !dropped.some(isPresent) && (added.length === 0 || added.some(isPresent));
}

/** Whether `content` keeps enough of the file's lines to count as an edit. */
export function keepsMost(path: string, content: string): boolean {
  const linesOf = (text: string): string[] => text.split('\n').map((line) => line.trim());
  const sizeOf = (lines: readonly string[]): number => lines.join('').length;
  const old = textOf(path, COMPARED_BYTES_MAX);
  if (old === undefined) return false;
  const kept = new Set(linesOf(content));
  const lines = linesOf(old);
  return sizeOf(lines.filter((line) => kept.has(line))) >= KEPT_SHARE * sizeOf(lines);
}

/** Reduces each line to its letters and digits, which a formatter leaves alone. */
function lineKeysOf(text = ''): Set<string> {
  const lines = text.replace(/[^\p{L}\p{N}\n]+/gu, '').split('\n');
  return new Set(lines.filter(Boolean));
}

function sampleOf(lines: ReadonlySet<string>, excluded: ReadonlySet<string>): string[] {
  const own = [...lines].filter((line) => !excluded.has(line));
  const step = Math.ceil(own.length / SAMPLE_LINES);
  return own.filter((_, index) => index % step === 0).map(digestOf);
}

function digestOf(line: string): string {
  return hash('sha256', line).slice(0, 8);
}
