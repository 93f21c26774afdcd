/**
 * Recognizes what setup wrote by its commands. The record of a setup is not enough: the user or the
 * client may have edited an entry since, or the state directory may be gone.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { SETUP_PARTS } from '#coding-agents/registry/setup.js';
import { isTable, type Setting, settingsUnder, type Table } from '#coding-agents/settings/table.js';

const COMMAND = /halod\S* (?:hook|prompt|token) .*--state-dir ((?:'[^']*'|\\'|[^\s'\\])+)/s;

/** Whether the value runs `halod` for this state directory, or for one without a device. */
export function isOwn(value: unknown, statePath: string): boolean {
  return stateDirectoriesIn(value).some(
    (path) => path === statePath || !existsSync(join(path, 'device.json')),
  );
}

function stateDirectoriesIn(value: unknown): string[] {
  if (typeof value === 'string') {
    const word = COMMAND.exec(value)?.[1];
    return word === undefined ? [] : [word.replace(/'([^']*)'|\\(')/g, '$1$2')];
  }
  if (!isTable(value)) return [];
  const { command, args } = value;
  if (/halod|node/.test(String(command)) && Array.isArray(args) && args.includes('token')) {
    const at = args.indexOf('--state-dir');
    return at < 0 ? [] : [String(args[at + 1])];
  }
  return Object.values(value).flatMap(stateDirectoriesIn);
}

/** The settings in the table that an earlier setup left behind. */
export function ownSettings(file: string, table: Table, statePath: string): Setting[] {
  const own = Object.values(SETUP_PARTS).flatMap((part) =>
    part.leftoversIn(file, table, (value) => isOwn(value, statePath)),
  );
  const isOwnGroup = (group: unknown): boolean => {
    const handlers = isTable(group) && Array.isArray(group['hooks']) ? group['hooks'] : [];
    return handlers.length > 0 && handlers.every((handler) => isOwn(handler, statePath));
  };
  const groups = settingsUnder(file, table, 'hooks').flatMap(({ path, value }) =>
    (Array.isArray(value) ? value : [])
      .filter(isOwnGroup)
      .map((group) => ({ file, path, value: group, isItem: true })),
  );
  return [...own, ...groups];
}
