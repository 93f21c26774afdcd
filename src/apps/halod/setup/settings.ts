/** Merges settings into a client's JSON and TOML files, and takes them out again. */
import { accessSync, constants, existsSync, statSync } from 'node:fs';
import { chmod, mkdir, readlink, realpath, rm, stat } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { replacePrivateFile } from '#cli/files/private-file.js';
import { SETUP_PARTS } from '#coding-agents/registry/setup.js';
import { HOOKS, PROMPT_HOOKS } from '#coding-agents/settings/hook-settings.js';
import { parseSettings, readSettings } from '#coding-agents/settings/read-settings.js';
import {
  isSame,
  isTable,
  type Setting,
  type Table,
  valueAt,
} from '#coding-agents/settings/table.js';
import { patchToml } from '#coding-agents/settings/toml-patch.js';
import type { Random } from '#runtime/random.js';
import { isOwn, ownSettings } from './own-settings.js';

/** A setting that was applied, with the value that it replaced. */
interface Applied extends Setting {
  readonly before?: unknown;
}

/**
 * Replaces the settings that `recordFile` lists with `settings`, and returns the changed files. A
 * value that the user has changed since is not reverted, unless it still runs `halod`. `moreFiles`
 * are searched for such values too. If a file is invalid or read-only, none is written.
 */
export async function replaceSettings(
  recordFile: string,
  settings: readonly Setting[],
  random: Random,
  moreFiles: readonly string[] = [],
): Promise<string[]> {
  const earlier = await recordedSettings(recordFile);
  const applied: Applied[] = [];
  const changed = new Map<string, string>();
  const statePath = dirname(recordFile);
  const files = [...settings, ...earlier].map((one) => one.file);
  for (const file of new Set([...files, ...moreFiles])) {
    const { text, table, newline } = await readSettings(file);
    const [old = [], own = []] = [earlier, settings].map((all) =>
      all.filter((one) => one.file === file),
    );
    const lists = [HOOKS, PROMPT_HOOKS].map((path) => ({ path, items: valueAt(table, path) }));
    const merged = own.map((one) => withAddedKeys(one, table, statePath));
    const unrecorded = revertAll(file, table, old, statePath);
    const moved = lists
      .flatMap(({ path, items }) =>
        Object.values(SETUP_PARTS).flatMap(
          (part) => part.moveTrust?.(file, table, path, items) ?? [],
        ),
      )
      .map((path) => ({ path }));
    applied.push(...own.map((one, at) => ({ ...apply(table, merged[at] ?? one), ...one })));
    if (isSame(table, parseSettings(file, text))) continue;
    requireWritable(file);
    const touched = [...old, ...unrecorded, ...moved, ...own];
    changed.set(file, render(file, text, table, touched).replaceAll('\n', newline));
  }
  const record = (all: Applied[]) => write(recordFile, JSON.stringify({ applied: all }), random);
  // Recorded first, so that `--undo` works wherever this is interrupted.
  if (changed.size > 0) await record([...earlier, ...applied]);
  for (const [file, text] of changed) await write(file, text, random);
  await (applied.length > 0 ? record(applied) : rm(recordFile, { force: true }));
  return [...changed.keys()];
}

/**
 * Like `replaceSettings`, for a second set of settings in one file. It leaves those of a setup
 * alone. `settingsFor` gets the file's table without the earlier set.
 */
export async function replaceSection(
  recordFile: string,
  file: string,
  settingsFor: (own: Table) => Setting[],
  random: Random,
): Promise<void> {
  // A damaged record must not stop every later change. Its settings then count as the user's.
  const earlier = await recordedSettings(recordFile).catch(() => []);
  const { text, table, newline } = await readSettings(file);
  for (const one of earlier.toReversed()) revert(table, one);
  const applied = settingsFor(table).map((one) => apply(table, one));
  const record = (all: Applied[]) => write(recordFile, JSON.stringify({ applied: all }), random);
  if (!isSame(table, parseSettings(file, text))) {
    requireWritable(file);
    const changed = render(file, text, table, [...earlier, ...applied]);
    await record([...earlier, ...applied]);
    await write(file, changed.replaceAll('\n', newline), random);
  }
  await (applied.length > 0 ? record(applied) : rm(recordFile, { force: true }));
}

/** The settings that are applied now. The first is in the client's main file. */
export async function recordedSettings(recordFile: string): Promise<Applied[]> {
  return ((await readSettings(recordFile)).table as { applied?: Applied[] }).applied ?? [];
}

/** The file's table without the settings that `recordFile` lists. */
export async function originalTable(recordFile: string, file: string): Promise<Table> {
  const { table } = await readSettings(file);
  const applied = (await recordedSettings(recordFile)).filter((one) => one.file === file);
  revertAll(file, table, applied, dirname(recordFile));
  return table;
}

/** The text of each file if it had only these settings. */
export function settingsAlone(settings: readonly Setting[]): [file: string, text: string][] {
  return [...new Set(settings.map(({ file }) => file))].map((file) => {
    const own = settings.filter((one) => one.file === file);
    const table = {};
    for (const one of own) apply(table, one);
    return [file, render(file, '', table, own)];
  });
}

function apply(table: Table, setting: Setting): Applied {
  const before = valueAt(table, setting.path);
  if (!setting.isItem) {
    put(table, setting, setting.value);
    return { ...setting, before };
  }
  const items = before ?? [];
  if (!Array.isArray(items)) throw misshapen(setting, 'a list');
  const isListed = items.some((item) => isSame(item, setting.value));
  if (!isListed) put(table, setting, [...items, setting.value]);
  return setting;
}

/** Keeps the keys that the user or the client has added to a table that setup wrote. */
function withAddedKeys(setting: Setting, table: Table, statePath: string): Setting {
  const now = valueAt(table, setting.path);
  if (!isTable(now) || !isTable(setting.value) || !isOwn(now, statePath)) return setting;
  return { ...setting, value: { ...now, ...setting.value } };
}

/** Returns the settings that it removed although `applied` does not list them. */
function revertAll(
  file: string,
  table: Table,
  applied: readonly Applied[],
  statePath: string,
): Setting[] {
  for (const one of applied.toReversed()) {
    const now = valueAt(table, one.path);
    const isEdited = !one.isItem && isOwn(one.value, statePath) && isOwn(now, statePath);
    revert(table, isEdited ? { ...one, value: now } : one);
  }
  const unrecorded = ownSettings(file, table, statePath);
  for (const one of unrecorded) revert(table, one);
  return unrecorded;
}

function revert(table: Table, applied: Applied): void {
  const now = valueAt(table, applied.path);
  if (applied.isItem && Array.isArray(now)) {
    const others = otherItems(now, applied);
    put(table, applied, others.length === 0 ? undefined : others);
  } else if (isSame(now, applied.value)) put(table, applied, applied.before);
}

function otherItems(items: readonly unknown[], { value }: Setting): unknown[] {
  return items.filter((item) => !isSame(item, value));
}

/** Creates missing parent tables, and removes those that a deletion leaves empty. */
function put(table: Table, setting: Setting, value: unknown, depth = 0): void {
  const key = setting.path[depth] as string;
  let inner = value;
  if (depth < setting.path.length - 1) {
    if (value === undefined && valueAt(table, setting.path.slice(depth)) === undefined) return;
    const child = valueAt(table, [key]) ?? {};
    if (!isTable(child)) throw misshapen({ ...setting, path: [key] }, 'an object');
    put(child, setting, value, depth + 1);
    inner = Object.keys(child).length === 0 ? undefined : child;
  }
  if (inner === undefined) delete table[key];
  else table[key] = inner;
}

function misshapen({ file, path }: Setting, expected: string): Error {
  return new Error(`${path.join('.')} in ${file} must be ${expected}; nothing was changed`);
}

function render(
  file: string,
  text: string,
  table: Table,
  touched: readonly Pick<Setting, 'path'>[],
): string {
  const paths = touched.map(({ path }) => path);
  const indent = /^[ \t]+(?=")/m.exec(text)?.[0] ?? 2;
  const result = file.endsWith('.toml')
    ? patchToml(text, table, paths)
    : `${JSON.stringify(table, undefined, indent)}\n`;
  if (result === undefined) {
    const advice = 'add the settings from --print yourself';
    throw new Error(`${file} has a layout that cannot be edited: ${advice}`);
  }
  return result;
}

/** A file is replaced by renaming, which its own mode would not prevent. */
function requireWritable(file: string): void {
  if (!existsSync(file)) return;
  try {
    accessSync(file, constants.W_OK);
    // Root may write to any file.
    if ((statSync(file).mode & 0o222) !== 0) return;
  } catch {
    // Reported below.
  }
  const advice = 'make it writable, or change it where it is generated (see --print)';
  throw new Error(`${file} is read-only: ${advice}; nothing was changed`);
}

/** Keeps the file's mode, and writes through a symbolic link, as from a dotfiles repository. */
async function write(file: string, text: string, random: Random): Promise<void> {
  await mkdir(dirname(file), { recursive: true, mode: 0o700 });
  if (!existsSync(file)) {
    const target = await readlink(file).catch(() => '');
    const path = target === '' ? file : resolve(await realpath(dirname(file)), target);
    await mkdir(dirname(path), { recursive: true, mode: 0o700 });
    return replacePrivateFile(path, text, random);
  }
  const [path, { mode }] = await Promise.all([realpath(file), stat(file)]);
  await replacePrivateFile(path, text, random);
  await chmod(path, mode);
}
