/** The shared table, in a pipe and on terminals of several widths. */
import t from 'tap';
import {
  below,
  type Column,
  hangingLines,
  minor,
  tableText,
  wrappedLines,
} from '#command-line/program/console.js';
import { setTerminalWidth } from '#command-line/program/terminal-width.js';

const column = (heading: string, value: string): Column<number> => ({
  heading,
  value: () => value,
});
const ID = `key_${'1'.repeat(36)}`;
const COLUMNS = [
  column('ID', ID),
  minor(column('OS', 'linux')),
  minor(column('SEEN', 'yesterday')),
  column('EMPTY', ''),
  column('NOTE', 'old secret'),
];

function linesAt(width: number | undefined, columns = COLUMNS): string[] {
  setTerminalWidth(width);
  try {
    return tableText(columns, [1]).trimEnd().split('\n');
  } finally {
    setTerminalWidth(undefined);
  }
}

t.test('a pipe and a wide terminal get every column', async (t) => {
  t.equal(linesAt(undefined)[1], `${ID}  linux  yesterday         old secret`);
  t.strictSame(linesAt(77), linesAt(undefined));
});

t.test('a narrow terminal loses empty columns, and then minor ones, which it names', async (t) => {
  t.strictSame(linesAt(76).slice(1), [`${ID}  linux  yesterday  old secret`]);
  t.strictSame(linesAt(60).slice(1), [
    `${ID}  linux  old secret`,
    '',
    'A wider terminal or a pipe also shows SEEN.',
  ]);
});

t.test('a row that still does not fit becomes a block, with its whole ID', async (t) => {
  t.strictSame(linesAt(30), [`id    ${ID}`, 'os    linux', 'seen  yesterday', 'note  old secret']);
});

t.test('a long host name moves below its row', async (t) => {
  const host = 'h'.repeat(63);
  const columns = [
    column('PROCESS', 'fe6d11f3'),
    below(column('HOST', host)),
    column('STATE', 'not connected'),
  ];
  t.strictSame(linesAt(80, columns), [
    'PROCESS   STATE',
    'fe6d11f3  not connected',
    `  host: ${host}`,
  ]);
});

t.test('only as many columns move as must, and they share a line', async (t) => {
  const columns = [
    column('ID', ID),
    below(column('BY', 'ann')),
    below(column('WHY', 'a leak')),
    minor(column('OS', 'linux')),
  ];
  t.strictSame(linesAt(53, columns)[1], `${ID}  ann  a leak`);
  t.strictSame(linesAt(45, columns).slice(1, 3), [`${ID}  ann`, '  why: a leak']);
  t.strictSame(linesAt(40, columns).slice(1, 3), [ID, '  by: ann  why: a leak']);
});

t.test('wrapping counts terminal cells, and replaces control characters', async (t) => {
  t.strictSame(wrappedLines('日本語 日本語 a\nb', 10), ['日本語', '日本語 a\uFFFDb']);
});

t.test('a long line continues below its indentation, but only on a terminal', async (t) => {
  const line = '  Reason: the unit cannot write';
  t.strictSame(hangingLines(line), [line]);
  t.teardown(() => setTerminalWidth(undefined));
  setTerminalWidth(20);
  t.strictSame(hangingLines(line), ['  Reason: the unit', '    cannot write']);
});
