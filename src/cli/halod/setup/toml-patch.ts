/** Changes values in a TOML file, and keeps every other line as it is, including comments. */
import { parse, stringify } from 'smol-toml';
import { isSame, isTable, type Table, valueAt } from './table.js';

type Path = readonly string[];

/** A table header or a key with its value. Blank lines and comments have no `path`. */
interface Statement {
  readonly text: string;
  readonly path?: Path;
  readonly isHeader?: boolean;
}

const KEY = /^(?:"(?:[^"\\]|\\.)*"|'[^']*'|[^="'])+/;
/**
 * Matches brackets, braces and line breaks. Strings and comments are matched whole, so that such
 * characters inside them are skipped.
 */
const TOKEN =
  /"""(?:[^\\]|\\.)*?"{3,5}|'{3}.*?'{3,5}|"(?:[^"\\]|\\.)*"|'[^']*'|#[^\n]*|[[\]{}\n]/gs;

export function parseToml(text: string): Table {
  return parse(text, { integersAsBigInt: 'asNeeded' });
}

/** Rewrites `paths` in valid TOML. Undefined if the result would not be `wanted`. */
export function patchToml(text: string, wanted: Table, paths: readonly Path[]): string | undefined {
  let result = text === '' || text.endsWith('\n') ? text : `${text}\n`;
  try {
    for (const path of paths) {
      const value = valueAt(wanted, path);
      if (!isSame(value, valueAt(parseToml(result), path))) result = replace(result, path, value);
    }
    return isSame(parseToml(result), wanted) ? result : undefined;
  } catch {
    return undefined;
  }
}

function replace(text: string, path: Path, value: unknown): string {
  const all = statements(text);
  const isReplaced = (one?: Statement) => path.every((key, at) => one?.path?.[at] === key);
  const kept = all.map((one, at) => {
    const isGap = one.text === '\n' && all[at + 1]?.isHeader && isReplaced(all[at + 1]);
    return isGap || isReplaced(one) ? '' : one.text;
  });
  if (value === undefined) return kept.join('');
  const nested = path.reduceRight((inner, key) => ({ [key]: inner }), value);
  const added = `${stringify(nested).trim()}\n`;
  if (added.startsWith('[')) {
    const before = kept.join('');
    return before === '' ? added : `${before}\n${added}`;
  }
  // A root key must precede the first header.
  const old = all.findIndex((one) => isReplaced(one) && !one.isHeader);
  const header = all.findIndex(({ isHeader }) => isHeader);
  const root = header < 0 ? all : all.slice(0, header);
  const end = root.findLastIndex((one) => one.path !== undefined) + 1;
  return kept.toSpliced(old >= 0 && old < end ? old : end, 0, added).join('');
}

function statements(text: string): Statement[] {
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

/** The keys of a table that has one key at each level. */
function onlyPath(value: unknown): string[] {
  const [entry] = isTable(value) ? Object.entries(value) : [];
  return entry === undefined ? [] : [entry[0], ...onlyPath(entry[1])];
}
