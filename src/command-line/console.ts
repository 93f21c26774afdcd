/** Command output: its destination and its human-readable layout. */
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { isatty } from 'node:tty';
import type { Command } from 'commander';
import { eastAsianWidth } from 'get-east-asian-width';
import { EXIT_DONE, EXIT_FAILED } from './exit-codes.js';

/** Where a command's words go: results to `out`, everything else to `err`. Tests pass their own. */
export interface Console {
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** Writes text as it is, line ends included. */
  out(text: string): void;
  err(text: string): void;
  /** Whether `err` is a terminal: progress is shown nowhere else. Default: it is not. */
  readonly isTerminal?: boolean;
  /** Asks a person; there only where one can answer, at a terminal. */
  readonly confirm?: (question: string) => Promise<boolean>;
  /** Resolves when more may be written to `out`: with false when nobody reads it any more. */
  readonly taken?: () => Promise<boolean>;
}

/** A column of a table: its heading, and what stands in it. */
export interface Column<Row> {
  readonly heading: string;
  readonly value: (row: Row) => string;
}

/** What a write meets whose reader has left: a pipe's, a terminal's, a socket's. */
const READER_LEFT = new Set(['EPIPE', 'EIO', 'ECONNRESET']);

/**
 * The console of this process. Readers may leave, as `head` does: the command goes on and ends with
 * its own exit code, which may be all that is asked of it. Results that are lost in another way,
 * as on a full disk, are a failure.
 */
export function processConsole(): Console {
  let taken = Promise.resolve(true);
  process.stdout.on('error', ({ code = 'unknown' }: NodeJS.ErrnoException) => {
    if (READER_LEFT.has(code)) return;
    process.stderr.write(`Cannot write the output: ${code}.\n`);
    process.once('exit', (exitCode) => {
      if (exitCode === EXIT_DONE) process.exitCode = EXIT_FAILED;
    });
  });
  process.stderr.on('error', () => undefined);
  return {
    environment: process.env,
    out: (text) => {
      taken = new Promise((resolve) => {
        process.stdout.write(text, (error) => resolve(!error));
      });
    },
    err: (text) => void process.stderr.write(text),
    isTerminal: process.stderr.isTTY === true,
    taken: () => taken,
    ...(isatty(0) && isatty(2) ? { confirm } : {}),
  };
}

/** Whatever is no yes is a no, the end of the input included. */
async function confirm(question: string): Promise<boolean> {
  process.stderr.write(`${question} [y/N] `);
  const lines = createInterface({ input: process.stdin, terminal: false });
  const answer = await Promise.race([once(lines, 'line'), once(lines, 'close')]);
  lines.close();
  // A terminal that is read keeps the process alive.
  process.stdin.unref();
  return /^\s*y(es)?\s*$/i.test(String(answer[0] ?? ''));
}

/**
 * Settings of every command: it ends by an exception instead of the process, writes to `console`,
 * and never repeats the user and password of a URL that was given where none belongs.
 */
export function applyConsole(command: Command, console: Console): Command {
  return command
    .exitOverride()
    .configureOutput({
      writeOut: (text) => console.out(text),
      writeErr: (text) => console.err(withoutCredentials(text)),
    })
    .showHelpAfterError('(run with --help for usage)');
}

/** Text in which no URL has a user or a password. */
export function withoutCredentials(text: string): string {
  return text.replaceAll(/:\/\/[^\s/]*@/g, '://…@');
}

const GAP = '  ';

/** A table for people: headings, then a line per row, columns as wide as their widest value. */
export function tableText<Row>(columns: ReadonlyArray<Column<Row>>, rows: readonly Row[]): string {
  const lines = [
    columns.map((column) => column.heading),
    ...rows.map((row) => columns.map((column) => printable(column.value(row)))),
  ];
  const widths = columns.map((_, index) => Math.max(...lines.map((line) => width(line[index]))));
  return lines.map((line) => `${alignLine(line, widths)}\n`).join('');
}

/** Names and values in two columns, for one thing. */
export function factsText(facts: ReadonlyArray<readonly [name: string, value: string]>): string {
  const widest = Math.max(...facts.map(([name]) => width(name)));
  return facts
    .map(([name, value]) => `${alignLine([name, printable(value)], [widest])}\n`)
    .join('');
}

/** Text of a server without what could steer a terminal. */
export function printable(text: string): string {
  return text.replaceAll(/[\p{Cc}\p{Cf}]/gu, '\uFFFD');
}

function alignLine(cells: readonly string[], widths: readonly number[]): string {
  return cells
    .map((cell, index) => cell + ' '.repeat(Math.max(0, (widths[index] ?? 0) - width(cell))))
    .join(GAP)
    .trimEnd();
}

/** An accent that stands on the letter before it takes no cell of its own. */
const COMBINING = /\p{M}/u;

/** Cells that a terminal takes for it: two for each Chinese character, and for an emoji. */
function width(text: string | undefined): number {
  let cells = 0;
  for (const character of text ?? '') {
    if (!COMBINING.test(character)) cells += eastAsianWidth(character.codePointAt(0) ?? 0);
  }
  return cells;
}

/** A column of minutes, from times of RFC 3339 in UTC, as the API has them. */
export function timeColumn<Row>(
  heading: string,
  timeOf: (row: Row) => string | undefined,
): Column<Row> {
  const value = (row: Row): string => timeOf(row)?.slice(0, 16).replace('T', ' ') ?? 'never';
  return { heading: `${heading} (UTC)`, value };
}
