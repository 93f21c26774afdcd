/**
 * Reads and writes the mark: a line in a settings file that lists the entries that a profile has
 * added. They look like the user's own, so without the mark no rollback could remove them from a
 * copied file, or once the state directory is gone.
 */
import { parseSettings, readSettings } from '#coding-agents/settings/read-settings.js';
import type { Table } from '#coding-agents/settings/table.js';
import { parseJson } from '#runtime/json.js';
import { entriesIn } from '../setup/record.js';
import { render } from '../setup/settings-file.js';
import type { Applied } from '../setup/table-edits.js';

/** The mark's name. It is a comment in TOML, and in JSON a key, which clients ignore as unknown. */
const KEY = 'halosProfile';
const COMMENT = `# ${KEY}: `;
const COMMENT_LINE = new RegExp(`^${COMMENT}([^\\n]*)\\n?`, 'm');

/** A settings file, with its mark separated from its settings. */
export interface Marked {
  /** The file's text, in TOML without the mark. It has LF line endings, whatever `newline` is. */
  readonly text: string;
  readonly newline: string;
  /** The parsed settings, without the mark. */
  readonly table: Table;
  readonly mark: string | undefined;
}

export async function readMarked(file: string): Promise<Marked> {
  const { text, table: whole, newline } = await readSettings(file);
  if (!file.endsWith('.toml')) {
    const { [KEY]: mark, ...table } = whole;
    return { text, newline, table, mark: mark === undefined ? undefined : String(mark) };
  }
  const plain = text.replace(COMMENT_LINE, '');
  const mark = COMMENT_LINE.exec(text)?.[1];
  return { text: plain, newline, table: parseSettings(file, plain), mark };
}

/** Returns the entries that the mark lists, or undefined if it is missing or damaged. */
export function markedEntries(file: string, { mark }: Marked): Applied[] | undefined {
  const list = parseJson(mark ?? '');
  return Array.isArray(list) ? entriesIn(list).map((one) => ({ ...one, file })) : undefined;
}

export function markOf(applied: readonly Applied[]): string | undefined {
  if (applied.length === 0) return undefined;
  return JSON.stringify(applied.map(({ file: _, ...entry }) => entry));
}

/** The file's new content. `marked` has its new table and mark, and still the old text. */
export function renderMarked(file: string, marked: Marked, touched: readonly Applied[]): string {
  const { text, newline, table, mark } = marked;
  const isToml = file.endsWith('.toml');
  const body = render(file, text, isToml ? table : { ...table, [KEY]: mark }, touched);
  const comment = isToml && mark !== undefined ? `${COMMENT}${mark}\n` : '';
  return (body + comment).replaceAll('\n', newline);
}
