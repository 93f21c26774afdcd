/** Codex keys its trust in a hook by the hook's list position, so a moved hook needs a new key. */
import { existsSync, realpathSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { isTable, type Table, valueAt } from './table.js';

export const HOOKS = ['hooks', 'PreToolUse'];
export const TRUST = ['hooks', 'state'];
/** Captures the settings file, the index of the hook group, and the hook's index in that group. */
const KEY = /^(.+):pre_tool_use:(\d+):(\d+)$/s;

/** Call this after removing groups from the list `before`. Returns the changed paths. */
export function moveTrust(file: string, table: Table, before: unknown): string[][] {
  const trust = valueAt(table, TRUST);
  const after = valueAt(table, HOOKS) ?? [];
  if (!isTable(trust) || !Array.isArray(before) || !Array.isArray(after)) return [];
  const names = namesOf(file);
  const moves = Object.entries(trust).flatMap(([from, value]) => {
    const [, name = '', group, hook] = KEY.exec(from) ?? [];
    const old = Number(group);
    const at = after.indexOf(before[Number(group)]);
    if (!names.includes(name) || old >= before.length || at === old) return [];
    return [{ from, to: at < 0 ? undefined : `${name}:pre_tool_use:${at}:${hook}`, value }];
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
