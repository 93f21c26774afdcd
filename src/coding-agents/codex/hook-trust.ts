/** Codex keys its trust in a hook by the hook's list position, so a moved hook needs a new key. */
import { existsSync, realpathSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { isTable, type Table, valueAt } from '../settings/table.js';

export const HOOKS = ['hooks', 'PreToolUse'];
export const PROMPT_HOOKS = ['hooks', 'UserPromptSubmit'];
export const TRUST = ['hooks', 'state'];
/** Captures the settings file, the event, the hook group's index, and the hook's index in it. */
const KEY = /^(.+):([a-z_]+):(\d+):(\d+)$/s;

/** The name in trust keys of the event whose hooks are listed at `path`, such as `pre_tool_use`. */
export function eventOf(path: readonly string[]): string {
  return (path[1] ?? '').replace(/\B[A-Z]/g, '_$&').toLowerCase();
}

/** Call this after removing groups from `before`, the list at `path`. Returns the changed paths. */
export function moveTrust(
  file: string,
  table: Table,
  path: readonly string[],
  before: unknown,
): string[][] {
  const trust = valueAt(table, TRUST);
  const after = valueAt(table, path) ?? [];
  if (!isTable(trust) || !Array.isArray(before) || !Array.isArray(after)) return [];
  const names = namesOf(file);
  const moves = Object.entries(trust).flatMap(([from, value]) => {
    const [, name = '', event, group, hook] = KEY.exec(from) ?? [];
    const old = Number(group);
    const at = after.indexOf(before[Number(group)]);
    const isListed = names.includes(name) && event === eventOf(path) && old < before.length;
    if (!isListed || at === old) return [];
    return [{ from, to: at < 0 ? undefined : `${name}:${event}:${at}:${hook}`, value }];
  });
  for (const { from } of moves) delete trust[from];
  for (const { to, value } of moves) if (to !== undefined) trust[to] = value;
  return moves.flatMap(({ from, to }) => [from, to ?? from]).map((key) => [...TRUST, key]);
}

/** A key may name the file with its symbolic links resolved. */
function namesOf(file: string): string[] {
  if (!existsSync(file)) return [file];
  return [file, join(realpathSync(dirname(file)), basename(file)), realpathSync(file)];
}
