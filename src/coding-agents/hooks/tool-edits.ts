/** Works out what a file tool's edit or a patch leaves of a file's text. */
import type { JsonObject } from '#audit/format/canonical-json.js';
import { isRecord, parseObject } from '#runtime/json.js';
import { type TextEdit, UNKNOWN_EDIT } from './file-changes.js';

/** The clients and MCP servers spell these fields differently, such as `old_str` and `oldText`. */
const OLD_KEY = /^old_?(?:str|string|text)$/i;
const NEW_KEY = /^new_?(?:str|string|text)$/i;
const ALL_KEY = /^(?:replace_?all|expected_replacements)$/i;
const LOOSE_KEY = /regex|ignore_?case|insensitive/i;
/** A client can match a block of this many lines by its first and last line alone. */
const ANCHORED_LINES_MIN = 3;

/** Returns the edit that a tool's input describes. An input of an unknown form loses everything. */
export function editOf(input: JsonObject): TextEdit {
  const { edits } = input;
  if (Array.isArray(edits)) {
    const steps = edits.map((one) =>
      isRecord(one) ? replacementOf(one as JsonObject) : undefined,
    );
    return (text) => steps.reduce((result, edit = UNKNOWN_EDIT) => edit(result), text);
  }
  if ('notebook_path' in input) return cellEditOf(input);
  if ('insert_line' in input) return (text) => text;
  return replacementOf(input) ?? UNKNOWN_EDIT;
}

/** Returns the edit of one `Update File` section. The order of the resulting lines is not kept. */
export function patchEditOf(section: string): TextEdit {
  return (text) => {
    const lines = section.split('\n');
    const marked = (mark: string): string[] =>
      lines.filter((line) => line.startsWith(mark)).map((line) => line.slice(1));
    // A patch also applies if its whitespace differs from the file's.
    const removed = Map.groupBy(marked('-'), (line) => line.trim());
    const kept = text.split('\n').filter((line) => removed.get(line.trim())?.pop() === undefined);
    return [...kept, ...marked('+')].join('\n');
  };
}

/** A tool with these fields usually replaces every match, and some take a regular expression. */
function searchEditOf(input: JsonObject): TextEdit | undefined {
  const searched = input['search'] ?? input['find'];
  const replacement = input['replace'] ?? input['replacement'];
  const isLoose = Object.entries(input).some(([key, value]) => LOOSE_KEY.test(key) && value);
  if (typeof searched !== 'string' || typeof replacement !== 'string' || isLoose) return undefined;
  return replacementOf({ old_string: searched, new_string: replacement, replace_all: true });
}

function replacementOf(input: JsonObject): TextEdit | undefined {
  const valueAt = (key: RegExp): unknown =>
    Object.entries(input).find(([name]) => key.test(name))?.[1];
  const searched = valueAt(OLD_KEY);
  if (searched === undefined) return searchEditOf(input);
  const replacement = valueAt(NEW_KEY) ?? '';
  if (typeof searched !== 'string' || typeof replacement !== 'string') return undefined;
  // With nothing to search for, some clients replace the whole file.
  if (searched === '') return () => replacement;
  const old = searched.replaceAll('\r\n', '\n');
  return (text) => {
    if (!text.includes(old)) return withLooseMatch(text, old, replacement);
    return valueAt(ALL_KEY)
      ? text.replaceAll(old, () => replacement)
      : text.replace(old, () => replacement);
  };
}

/**
 * Replaces a block that matches only roughly, as OpenCode does. The lines between its first and its
 * last can differ, so they can hold a secret that the call does not contain.
 */
function withLooseMatch(text: string, old: string, replacement: string): string {
  const wanted = old.trim().split('\n');
  const lines = text.split('\n');
  const indexOf = (line: string | undefined, from: number): number =>
    lines.findIndex((one, at) => at >= from && one.trim() === line?.trim());
  const first = indexOf(wanted[0], 0);
  const last = indexOf(wanted.at(-1), first + Math.min(wanted.length, ANCHORED_LINES_MIN) - 1);
  const isAnchored = wanted.length >= ANCHORED_LINES_MIN || last === first + wanted.length - 1;
  if (first < 0 || last < 0 || !isAnchored) return text;
  return lines.toSpliced(first, last - first + 1, replacement).join('\n');
}

/** Replacing a notebook's cell also clears its outputs. A cell without an ID is `cell-INDEX`. */
function cellEditOf({ cell_id: id, new_source: source, edit_mode: mode }: JsonObject): TextEdit {
  return (text) => {
    if (mode === 'insert') return text;
    const notebook = parseObject(text);
    const cells = notebook?.['cells'];
    if (!Array.isArray(cells)) return '';
    const byId = cells.findIndex((cell) => isRecord(cell) && cell['id'] === id);
    const at = byId >= 0 ? byId : Number(/^(?:cell-)?(\d+)$/.exec(String(id ?? 0))?.[1] ?? -1);
    if (at < 0) return text;
    const replacement = mode === 'delete' ? null : source;
    return JSON.stringify({ ...notebook, cells: cells.toSpliced(at, 1, replacement) });
  };
}
