/** Writes a client's JSON and TOML files, and keeps their layout, mode and links. */
import { accessSync, constants, existsSync, statSync } from 'node:fs';
import { chmod, mkdir, readlink, realpath, rm, stat } from 'node:fs/promises';
import { basename, dirname, resolve } from 'node:path';
import { scriptFormatOf } from '#coding-agents/settings/scripts.js';
import type { Setting, Table } from '#coding-agents/settings/table.js';
import { patchToml } from '#coding-agents/settings/toml-patch.js';
import { replacePrivateFile } from '#command-line/files/private-file.js';
import type { Random } from '#runtime/random.js';
import { apply } from './table-edits.js';

/** A file that exists only for Halos is removed together with its last setting. */
const OWN_FILE = /^halos\.\w+$/;

/** The text of each file if it had only these settings. */
export function settingsAlone(settings: readonly Setting[]): [file: string, text: string][] {
  return [...new Set(settings.map(({ file }) => file))].map((file) => {
    const own = settings.filter((one) => one.file === file);
    const table = {};
    for (const one of own) apply(table, one);
    return [file, render(file, '', table, own)];
  });
}

/** Returns a file's new text. A TOML file is patched only at the `touched` paths. */
export function render(
  file: string,
  text: string,
  table: Table,
  touched: readonly Pick<Setting, 'path'>[],
): string {
  if (OWN_FILE.test(basename(file)) && Object.keys(table).length === 0) return '';
  const script = scriptFormatOf(file);
  if (script !== undefined) return script.render(table);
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

/**
 * Throws if the file is read-only. It is replaced by renaming, which its mode would not prevent.
 */
export function requireWritable(file: string): void {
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
export async function write(file: string, text: string, random: Random): Promise<void> {
  if (text === '' && OWN_FILE.test(basename(file))) return rm(file, { force: true });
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
