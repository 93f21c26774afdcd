/**
 * Recognizes the settings that `halod setup` wrote, by the `halod` commands in them. The record of
 * a setup is not enough: the user or the client may have edited an entry since, the file may be
 * another machine's, or the state directory may be gone.
 */
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { isAbsolute, join, relative } from 'node:path';
import { SETUP_PARTS } from '#coding-agents/registry/setup.js';
import { type NamedDirectory, stateDirectoryOf } from '#coding-agents/settings/command-line.js';
import { directHooksIn } from '#coding-agents/settings/commands.js';
import { handlersOf } from '#coding-agents/settings/hook-settings.js';
import {
  isSame,
  isTable,
  type Setting,
  settingsUnder,
  type Table,
} from '#coding-agents/settings/table.js';
import { put } from './table-edits.js';

/**
 * Whether the value runs `halod` with this `--state-dir`, or with one that has no enrolled device.
 * The latter is left over, or copied from another machine, so this setup may replace it.
 */
export function isOwn(value: unknown, statePath: string): boolean {
  return stateDirectoriesIn(value).some(
    (one) => isThisStateDirectory(one, statePath) || !hasDevice(one),
  );
}

/** The state directory that the value names, if that is another machine's. */
export function foreignDirectoryIn(value: unknown, statePath: string): string | undefined {
  const named = [value, ...handlersOf(value)].flatMap(stateDirectoriesIn);
  const found = named.find((one) => !isThisStateDirectory(one, statePath) && !hasDevice(one));
  return found && (found.isInHome ? '~' : '') + found.path;
}

/** What `$HOME` must be for these settings to name this state directory, if they use it. */
export function homeIn(settings: readonly Setting[], statePath: string): string | undefined {
  const found = settings
    .flatMap(({ value }) => [value, ...handlersOf(value)].flatMap(stateDirectoriesIn))
    .find((one) => one.isInHome && isThisStateDirectory(one, statePath));
  return found && statePath.slice(0, -found.path.length);
}

function isThisStateDirectory({ path, isInHome }: NamedDirectory, statePath: string): boolean {
  if (isInHome) return statePath.endsWith(path);
  // On Windows, the slashes and the letter case can differ.
  return isAbsolute(path) && relative(path, statePath) === '';
}

function hasDevice({ path, isInHome }: NamedDirectory): boolean {
  return existsSync(join(isInHome ? homedir() : '', path, 'device.json'));
}

/** Returns the state directories that the `halod` commands in a value name, at any depth. */
function stateDirectoriesIn(value: unknown): NamedDirectory[] {
  if (typeof value === 'string') return [stateDirectoryOf(value) ?? []].flat();
  if (!isTable(value)) return [];
  const { exec, command = exec, args } = value;
  const commands = exec === undefined ? ['token'] : ['hook', 'prompt'];
  const isHalod = Array.isArray(args) && args.some((word) => commands.includes(word));
  if (/halod|node/.test(String(command)) && isHalod) {
    const at = args.indexOf('--state-dir');
    return at < 0 ? [] : [{ path: String(args[at + 1]), isInHome: false }];
  }
  return Object.values(value).flatMap(stateDirectoriesIn);
}

/** The settings in the table that an earlier setup left behind. */
export function ownSettings(file: string, table: Table, statePath: string): Setting[] {
  const isOwnHere = (value: unknown): boolean => isOwn(value, statePath);
  const own = Object.values(SETUP_PARTS).flatMap((part) =>
    part.leftoversIn(file, table, isOwnHere),
  );
  const groups = settingsUnder(file, table, 'hooks').flatMap(({ path, value }) =>
    (Array.isArray(value) ? value : []).flatMap((group) => {
      // The user may have added handlers to the group.
      const hooks = handlersOf(group).filter((handler) => isOwn(handler, statePath));
      return hooks.length === 0 ? [] : { file, path, value: { ...group, hooks }, isItem: true };
    }),
  );
  return [...own, ...groups, ...directHooksIn(file, table, isOwnHere)];
}

/** Removes the handlers that run `halod` from the groups that also have handlers of the user's. */
export function removeFromSharedGroups(file: string, table: Table, statePath: string): void {
  for (const setting of settingsUnder(file, table, 'hooks')) {
    if (!Array.isArray(setting.value)) continue;
    const groups = setting.value.map((group) => {
      const hooks = handlersOf(group).filter((handler) => !isOwn(handler, statePath));
      return hooks.length < handlersOf(group).length ? { ...group, hooks } : group;
    });
    if (!isSame(groups, setting.value)) put(table, setting, groups);
  }
}

/**
 * Whether the user's own telemetry collector now needs a setting that setup wrote for usage
 * reports. An undo then leaves that setting.
 */
export function isTakenOver(setting: Setting, table: Table): boolean {
  return Object.values(SETUP_PARTS).some(({ usage }) => usage?.isTakenOver(setting, table));
}
