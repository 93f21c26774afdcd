/**
 * Terminal input and output for all Halos programs: the `Console` that commands write to, and the
 * formatting of tables, name-value lists ("facts") and paragraphs. Text adapts to the width of a
 * terminal, and keeps its full layout in a pipe.
 */

import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { isatty } from 'node:tty';
import type { Command } from 'commander';
import { eastAsianWidth } from 'get-east-asian-width';
import { EXIT_DONE, EXIT_FAILED } from './exit-codes.js';
import { setTerminalWidth, terminalWidth } from './terminal-width.js';

/**
 * A program's environment and output. Results go to `out`, and everything else to `err`. Tests pass
 * their own implementation.
 */
export interface Console {
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** Writes text verbatim, without adding a newline. */
  out(text: string): void;
  err(text: string): void;
  /** Whether `err` is a terminal, the only place where progress is shown. Default: false. */
  readonly isTerminal?: boolean;
  /** The width of `out`. Present only if that is a terminal. */
  readonly columns?: number;
  /** The height of `out`. Present only if that is a terminal. */
  readonly rows?: number;
  /** Prompts the user. Present only at a terminal. */
  readonly confirm?: (question: string) => Promise<boolean>;
  /** Resolves when `out` has drained, or with false if its reader has gone. */
  readonly drained?: () => Promise<boolean>;
}

export interface Column<Row> {
  readonly heading: string;
  readonly value: (row: Row) => string;
  /** A narrow terminal omits it, if each row then fits on one line. */
  readonly isMinor?: boolean;
  /** For a minor column that is omitted: the rows below which its value is still shown. */
  readonly isNeededFor?: (row: Row) => boolean;
  /** A narrow terminal shows it on a line below its row. For wide values in long lists. */
  readonly isBelow?: boolean;
}

/** Write errors of a pipe, terminal or socket whose reader has gone. */
const READER_CLOSED_CODES = new Set(['EPIPE', 'EIO', 'ECONNRESET']);

/**
 * Returns the console of this process. If the reader closes stdout, as `head` does, the command
 * continues and keeps its exit code, which may be all that the caller wants. Any other write error,
 * such as a full disk, is a failure.
 */
export function processConsole(): Console {
  let drained = Promise.resolve(true);
  process.stdout.on('error', ({ code = 'unknown' }: NodeJS.ErrnoException) => {
    if (READER_CLOSED_CODES.has(code)) return;
    process.stderr.write(`Cannot write the output: ${code}.\n`);
    process.once('exit', (exitCode) => {
      if (exitCode === EXIT_DONE) process.exitCode = EXIT_FAILED;
    });
  });
  process.stderr.on('error', () => undefined);
  return {
    environment: process.env,
    out: (text) => {
      drained = new Promise((resolve) => {
        process.stdout.write(text, (error) => resolve(!error));
      });
    },
    err: (text) => void process.stderr.write(text),
    isTerminal: process.stderr.isTTY === true,
    // A terminal without a size reports 0.
    ...(process.stdout.isTTY ? { columns: process.stdout.columns || LINE_WIDTH } : {}),
    ...(process.stdout.rows ? { rows: process.stdout.rows } : {}),
    drained: () => drained,
    ...(isatty(0) && isatty(2) ? { confirm } : {}),
  };
}

/** Asks a question. Anything but "y" or "yes" means no, including end of input. */
async function confirm(question: string): Promise<boolean> {
  process.stderr.write(`${question} [y/N] `);
  // An earlier question has released the input, and the process would exit instead of waiting.
  process.stdin.ref();
  const lines = createInterface({ input: process.stdin, terminal: false });
  const answer = await Promise.race([once(lines, 'line'), once(lines, 'close')]);
  lines.close();
  // Reading from a terminal keeps the process alive.
  process.stdin.unref();
  return /^\s*y(es)?\s*$/i.test(String(answer[0] ?? ''));
}

/** The end of commander's error for too many arguments, which lists them all. */
const EXCESS_ARGUMENTS = /(?<=^error: too many arguments.* but got \d+): [\s\S]*/;

/**
 * Makes the command throw instead of exiting, write to `console` at its width, and keep excess
 * arguments and the credentials of URLs out of its error messages. An argument may be a secret.
 */
export function applyConsole(command: Command, console: Console): Command {
  setTerminalWidth(console.columns);
  return command
    .exitOverride()
    .configureOutput({
      writeOut: (text) => console.out(text),
      writeErr: (text) => console.err(withoutCredentials(text.replace(EXCESS_ARGUMENTS, '.\n'))),
    })
    .configureHelp({ minWidthToWrap: 20, subcommandTerm: commandTerm })
    .showHelpAfterError('(run with --help for usage)');
}

/** Formats a command for the help. `[options]`, which all have, is omitted to save space. */
function commandTerm(command: Command): string {
  const words = command.registeredArguments.map((one) => {
    const name = one.name() + (one.variadic ? '...' : '');
    return one.required ? `<${name}>` : `[${name}]`;
  });
  return [command.name(), ...words].join(' ');
}

export function withoutCredentials(text: string): string {
  return text.replaceAll(/:\/\/[^\s/]*@/g, '://…@');
}

const GAP = '  ';

export function below<Row>(column: Column<Row>): Column<Row> {
  return { ...column, isBelow: true };
}

export function minor<Row>(column: Column<Row>): Column<Row> {
  return { ...column, isMinor: true };
}

/**
 * Formats a table. On a terminal that is too narrow, it omits empty columns and then minor ones,
 * from the right. If that is not enough, the `below` columns move under their row, widest first. As
 * a last resort, each row becomes a block with all of its values. No value is ever cut.
 */
export function tableText<Row>(columns: ReadonlyArray<Column<Row>>, rows: readonly Row[]): string {
  const widthMax = terminalWidth();
  if (widthMax === undefined || rows.length === 0 || tableWidth(columns, rows) <= widthMax) {
    return gridText(columns, rows);
  }
  const filled = columns.filter(({ value }) => rows.some((row) => value(row) !== ''));
  const movable = filled
    .filter(({ isBelow }) => isBelow)
    .sort((one, other) => columnWidth(other, rows) - columnWidth(one, rows));
  for (let count = 0; count <= movable.length; count += 1) {
    const moved = movable.slice(0, count);
    const shown = filled.filter((column) => !moved.includes(column));
    while (tableWidth(shown, rows) > widthMax && shown.some(({ isMinor }) => isMinor)) {
      shown.splice(
        shown.findLastIndex(({ isMinor }) => isMinor),
        1,
      );
    }
    if (tableWidth(shown, rows) <= widthMax)
      return narrowText({ filled, shown, moved }, rows, widthMax);
  }
  return rows.map((row) => blockText(factsOfRow(filled, row))).join('\n');
}

/**
 * The columns of a narrow table: all that have values, those in the grid, and those below a row.
 */
type Layout<Row> = Readonly<Record<'filled' | 'shown' | 'moved', ReadonlyArray<Column<Row>>>>;

function narrowText<Row>(
  { filled, shown, moved }: Layout<Row>,
  rows: readonly Row[],
  widthMax: number,
): string {
  const others = filled.filter((column) => !shown.includes(column));
  const [headings, ...lines] = gridText(shown, rows).split('\n');
  const body = rows.map((row, at) => {
    const needed = others.filter((one) => moved.includes(one) || one.isNeededFor?.(row));
    return `${lines[at]}\n${packedText(factsOfRow(needed, row), widthMax)}`;
  });
  const omitted = others.filter((one) => !moved.includes(one)).map(({ heading }) => heading);
  const note = `A wider terminal or a pipe also shows ${omitted.join(', ')}.`;
  return `${headings}\n${body.join('')}${omitted.length === 0 ? '' : `\n${paragraphText(note)}`}`;
}

/** Indented facts, with as many on each line as fit. */
function packedText(facts: Facts, widthMax: number): string {
  const lines: string[] = [];
  for (const [name, value] of facts) {
    if (value === '') continue;
    const fact = printable(`${GAP}${name}: ${value}`);
    if (lines.length > 0 && width(lines.at(-1)) + width(fact) <= widthMax) {
      lines[lines.length - 1] += fact;
    } else lines.push(...hangingLines(fact));
  }
  return lines.map((line) => `${line}\n`).join('');
}

/** Returns a column's width, including the gap that follows it. */
function columnWidth<Row>({ heading, value }: Column<Row>, rows: readonly Row[]): number {
  return (
    GAP.length +
    rows.reduce((widthMax, row) => Math.max(widthMax, width(value(row))), width(heading))
  );
}

function tableWidth<Row>(columns: ReadonlyArray<Column<Row>>, rows: readonly Row[]): number {
  return columns.reduce((sum, column) => sum + columnWidth(column, rows), -GAP.length);
}

function gridText<Row>(columns: ReadonlyArray<Column<Row>>, rows: readonly Row[]): string {
  const lines = [
    columns.map((column) => column.heading),
    ...rows.map((row) => columns.map((column) => printable(column.value(row)))),
  ];
  const widths = columns.map((_, index) => Math.max(...lines.map((line) => width(line[index]))));
  return lines.map((line) => `${alignLine(line, widths)}\n`).join('');
}

type Facts = ReadonlyArray<readonly [name: string, value: string]>;

/** Formats names and values as two aligned columns. */
export function factsText(facts: Facts): string {
  const widest = Math.max(...facts.map(([name]) => width(name)));
  return facts
    .map(([name, value]) => `${alignLine([name, printable(value)], [widest])}\n`)
    .join('');
}

/** The width of a terminal that output is laid out for. */
export const LINE_WIDTH = 80;

/** Breaks text at spaces. A word that is longer than `widthMax`, such as a URL, stays whole. */
export function wrappedLines(text: string, widthMax = LINE_WIDTH): string[] {
  const lines: string[] = [];
  let free = 0;
  for (const spaced of printable(text)
    .trim()
    .match(/ *[^ ]+/g) ?? []) {
    free -= width(spaced);
    if (lines.length > 0 && free >= 0) {
      lines[lines.length - 1] += spaced;
    } else {
      const word = spaced.trimStart();
      lines.push(word);
      free = widthMax - width(word);
    }
  }
  return lines;
}

/** Like `factsText`, but a long value continues on the next lines. */
export function wrappedFactsText(facts: Facts, lineWidth = LINE_WIDTH): string {
  const widthMax = lineWidth - GAP.length - Math.max(...facts.map(([name]) => width(name)));
  return factsText(
    facts.flatMap(([name, value]) =>
      wrappedLines(value, widthMax).map((line, at) => [at === 0 ? name : '', line] as const),
    ),
  );
}

/** Like `factsText`, but a terminal gets wrapped values. Not for commands that users copy. */
export function blockText(facts: Facts): string {
  const widthMax = terminalWidth();
  return widthMax === undefined ? factsText(facts) : wrappedFactsText(facts, widthMax);
}

/** One line, which is wrapped on a terminal. */
export function paragraphText(text: string): string {
  return `${wrappedLines(text, terminalWidth() ?? Number.POSITIVE_INFINITY).join('\n')}\n`;
}

/** Wraps a line on a terminal, and indents its continuation. Not for text that users copy. */
export function hangingLines(line: string): string[] {
  const widthMax = terminalWidth();
  if (widthMax === undefined || width(line) <= widthMax) return [line];
  const indent = ' '.repeat(line.length - line.trimStart().length);
  return wrappedLines(line, widthMax - indent.length - GAP.length).map(
    (part, at) => indent + (at === 0 ? '' : GAP) + part,
  );
}

/**
 * A table that fits a terminal without cutting a value. Columns that do not fit continue in a
 * further table, which repeats the `keys`. If even those are too wide, each row becomes a list.
 */
export function fittedTableText<Row>(
  keys: ReadonlyArray<Column<Row>>,
  columns: ReadonlyArray<Column<Row>>,
  rows: readonly Row[],
): string {
  const free = keys.reduce((left, key) => left - columnWidth(key, rows), LINE_WIDTH + GAP.length);
  const parts: Column<Row>[][] = [];
  let left = 0;
  for (const column of columns) {
    const needed = columnWidth(column, rows);
    if (needed > free) {
      return rows.map((row) => blockText(factsOfRow([...keys, ...columns], row))).join('\n');
    }
    if (needed > left) {
      parts.push([...keys]);
      left = free;
    }
    parts.at(-1)?.push(column);
    left -= needed;
  }
  return parts.map((part) => tableText(part, rows)).join('\n');
}

export function factsOfRow<Row>(columns: ReadonlyArray<Column<Row>>, row: Row): Facts {
  return columns.map(({ heading, value }) => [
    heading.toLowerCase().replace('(utc)', '(UTC)'),
    value(row),
  ]);
}

/** Replaces control and format characters, so that server text cannot control the terminal. */
export function printable(text: string): string {
  return text.replaceAll(/[\p{Cc}\p{Cf}]/gu, '\uFFFD');
}

function alignLine(cells: readonly string[], widths: readonly number[]): string {
  return cells
    .map((cell, index) => cell + ' '.repeat(Math.max(0, (widths[index] ?? 0) - width(cell))))
    .join(GAP)
    .trimEnd();
}

/** Combining marks occupy no terminal cell. */
const COMBINING = /\p{M}/u;

/** Width in terminal cells. CJK characters and emoji take two. */
function width(text: string | undefined): number {
  let cells = 0;
  for (const character of text ?? '') {
    if (!COMBINING.test(character)) cells += eastAsianWidth(character.codePointAt(0) ?? 0);
  }
  return cells;
}

/** Shows the API's RFC 3339 UTC timestamps to the minute. */
export function timeColumn<Row>(
  heading: string,
  timeOf: (row: Row) => string | undefined,
): Column<Row> {
  const value = (row: Row): string => timeOf(row)?.slice(0, 16).replace('T', ' ') ?? 'never';
  return { heading: `${heading} (UTC)`, value };
}
