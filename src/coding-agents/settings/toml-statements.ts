/**
 * Splits valid TOML into statements, and writes values on one line, so that `toml-patch.ts` can
 * change single statements of a file.
 */
import { parse, stringify } from 'smol-toml';
import { isTable, type Table } from './table.js';

export type Path = readonly string[];

/** A table header or a key with its value. Blank lines and comments have no `path`. */
export interface Statement {
  readonly text: string;
  readonly path?: Path;
  readonly isHeader?: boolean;
}

export const KEY = /^(?:"(?:[^"\\]|\\.)*"|'[^']*'|[^="'])+/;
/**
 * Matches brackets, braces and line breaks. Strings and comments are matched whole, so that such
 * characters inside them are skipped.
 */
const TOKEN =
  /"""(?:[^\\]|\\.)*?"{3,5}|'{3}.*?'{3,5}|"(?:[^"\\]|\\.)*"|'[^']*'|[ \t]?#[^\n]*|[[\]{}\n]/gs;

export function parseToml(text: string): Table {
  return parse(text, { integersAsBigInt: 'asNeeded' });
}

/**
 * Splits the text so that the statements together reproduce it. `text` must end with a line break.
 */
export function statementsOf(text: string): Statement[] {
  const all: Statement[] = [];
  let start: number = 0;
  let depth: number = 0;
  let table: Path = [];
  for (const { 0: token, index } of text.matchAll(TOKEN)) {
    if (token === '[' || token === '{') depth += 1;
    if (token === ']' || token === '}') depth -= 1;
    if (token !== '\n' || depth > 0) continue;
    const line = text.slice(start, index + 1);
    start = index + 1;
    if (/^\s*(#|$)/.test(line)) all.push({ text: line });
    else if (/^\s*\[/.test(line)) {
      table = onlyPath(parseToml(line));
      all.push({ text: line, path: table, isHeader: true });
    } else {
      all.push({ text: line, path: [...table, ...onlyPath(parseToml(`${KEY.exec(line)}=0`))] });
    }
  }
  return all;
}

/** Each comment in a statement, from its `#`. */
export function commentsOf({ text }: Statement): string[] {
  const tokens = [...text.matchAll(TOKEN)].map(([token]) => token.trimStart());
  return tokens.filter((token) => token.startsWith('#'));
}

export function dottedKey(path: Path): string {
  return path.map((key) => (/^[\w-]+$/.test(key) ? key : inline(key))).join('.');
}

export function inline(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(inline).join(', ')}]`;
  if (!isTable(value)) return stringify({ key: value }).trim().slice('key = '.length);
  const pairs = Object.entries(value).map(([key, one]) => `${dottedKey([key])} = ${inline(one)}`);
  return `{${pairs.join(', ')}}`;
}

/** The keys of a table that has one key at each level. */
function onlyPath(value: unknown): string[] {
  const [entry] = isTable(value) ? Object.entries(value) : [];
  return entry === undefined ? [] : [entry[0], ...onlyPath(entry[1])];
}
