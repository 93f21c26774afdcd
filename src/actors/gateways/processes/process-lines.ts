/**
 * How HTTP threads report processes: one line per connection, with its acknowledged version and its
 * header. Text is cheap to send between threads and to compare, and is parsed only if it changes.
 */
import { parseProcessHeader } from '#client/process/process-header.js';
import type { ConnectedProcess } from './roster.js';

export function processLine(ackVersion: number, header: string): string {
  return `${ackVersion} ${header}\n`;
}

export function countLines(lines: string): number {
  return lines.split('\n').length - 1;
}

/** Parses the lines, and skips those with an invalid header. */
export function parseProcessLines(lines: string): ConnectedProcess[] {
  return lines.split('\n').flatMap((line) => {
    const identity = parseProcessHeader(line.slice(line.indexOf(' ') + 1));
    return identity ? { ackVersion: Number.parseInt(line, 10), ...identity } : [];
  });
}
