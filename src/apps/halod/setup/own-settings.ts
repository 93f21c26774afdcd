/**
 * Recognizes what setup wrote by its commands. The record of a setup is not enough: the user or the
 * client may have edited an entry since, the file may be another machine's, or the state directory
 * may be gone.
 */
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { SETUP_PARTS } from '#coding-agents/registry/setup.js';
import { type NamedDirectory, stateDirectoryOf } from '#coding-agents/settings/command-line.js';
import { handlersOf } from '#coding-agents/settings/hook-settings.js';
import { isTable, type Setting, settingsUnder, type Table } from '#coding-agents/settings/table.js';

/** Whether the value runs `halod` for this state directory, or for one without a device. */
export function isOwn(value: unknown, statePath: string): boolean {
  return stateDirectoriesIn(value).some((one) => isHere(one, statePath) || !hasDevice(one));
}

/** The state directory that the value names, if that is another machine's. */
export function foreignDirectoryIn(value: unknown, statePath: string): string | undefined {
  const named = [value, ...handlersOf(value)].flatMap(stateDirectoriesIn);
  const found = named.find((one) => !isHere(one, statePath) && !hasDevice(one));
  return found && (found.isInHome ? '~' : '') + found.path;
}

/** What `$HOME` must be for these settings to name this state directory, if they use it. */
export function homeIn(settings: readonly Setting[], statePath: string): string | undefined {
  const found = settings
    .flatMap(({ value }) => [value, ...handlersOf(value)].flatMap(stateDirectoriesIn))
    .find((one) => one.isInHome && isHere(one, statePath));
  return found && statePath.slice(0, -found.path.length);
}

function isHere({ path, isInHome }: NamedDirectory, statePath: string): boolean {
  return isInHome ? statePath.endsWith(path) : path === statePath;
}

function hasDevice({ path, isInHome }: NamedDirectory): boolean {
  return existsSync(join(isInHome ? homedir() : '', path, 'device.json'));
}

function stateDirectoriesIn(value: unknown): NamedDirectory[] {
  if (typeof value === 'string') return [stateDirectoryOf(value) ?? []].flat();
  if (!isTable(value)) return [];
  const { command, args } = value;
  if (/halod|node/.test(String(command)) && Array.isArray(args) && args.includes('token')) {
    const at = args.indexOf('--state-dir');
    return at < 0 ? [] : [{ path: String(args[at + 1]), isInHome: false }];
  }
  return Object.values(value).flatMap(stateDirectoriesIn);
}

/** The settings in the table that an earlier setup left behind. */
export function ownSettings(file: string, table: Table, statePath: string): Setting[] {
  const own = Object.values(SETUP_PARTS).flatMap((part) =>
    part.leftoversIn(file, table, (value) => isOwn(value, statePath)),
  );
  const isOwnGroup = (group: unknown): boolean => {
    const handlers = handlersOf(group);
    return handlers.length > 0 && handlers.every((handler) => isOwn(handler, statePath));
  };
  const groups = settingsUnder(file, table, 'hooks').flatMap(({ path, value }) =>
    (Array.isArray(value) ? value : [])
      .filter(isOwnGroup)
      .map((group) => ({ file, path, value: group, isItem: true })),
  );
  return [...own, ...groups];
}
