/** Keeps a profile's settings current in the user's own files, and removes them again. */
import { hash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, readFile, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { replacePrivateFile } from '#cli/files/private-file.js';
import { readManagedSettings } from '#coding-agents/claude-code/managed-settings.js';
import type { PrefixRule } from '#coding-agents/codex/profile-keys.js';
import type { ProfileClient } from '#coding-agents/profiles/client-version.js';
import { combine, without } from '#coding-agents/profiles/combine.js';
import {
  type Entry,
  type Problem,
  problemText,
  type Settings,
  valueIn,
} from '#coding-agents/profiles/entries.js';
import type { Table } from '#coding-agents/settings/table.js';
import type { Host } from '../host.js';
import { managedFiles, tableOrEmpty } from '../setup/machine.js';
import { replaceSection, type Setting } from '../setup/settings.js';
import type { StateDirectory } from '../state.js';
import { tightenWithImplied } from './accept.js';
import { overriddenKeys } from './overridden.js';

/** Enough to tell one user's files apart. */
const DIGEST_LENGTH = 12;
const RULES_HEADING = '# Written by halod from your Halos profile. Changes are overwritten.\n';

export interface Section {
  readonly client: ProfileClient;
  /** The client's main settings file. */
  readonly file: string;
  readonly state: StateDirectory;
  readonly host: Host;
}

/**
 * Needs the profile's lock. Without entries, it restores the user's own values. Returns why keys
 * do not take effect.
 */
export async function writeSection(section: Section, entries: readonly Entry[]): Promise<string[]> {
  const { client, file, state, host } = section;
  const rules = entries.find(({ path }) => path[0] === 'rules');
  const others = entries.filter((entry) => entry !== rules && !entry.rule.isManagedOnly);
  if (client === 'codex') await writeRules(section, (rules?.value ?? []) as PrefixRule[]);
  const name = `section-${hash('sha256', file).slice(0, DIGEST_LENGTH)}.json`;
  const record = join(state.profilePath, name);
  if (others.length === 0 && !existsSync(record)) return [];
  const machine = await machineSettings(section);
  const wanted = others.filter((entry) => !loosens(entry, machine));
  const problems: Problem[] = [];
  const settingsWith = (own: Table): Setting[] => {
    const changes = tightenWithImplied(own, file, wanted);
    problems.push(...changes.problems, ...overriddenKeys(client, wanted, { own, machine }));
    return settingsFor(file, own, changes.entries);
  };
  await replaceSection(record, file, settingsWith, host.random);
  return problems.map((problem) => problemText(client, problem));
}

/** For Codex, these are defaults, which a value in the user's file would replace. */
async function machineSettings({ client, host }: Section): Promise<Settings> {
  if (client === 'codex') return tableOrEmpty(managedFiles(client, host)[0] ?? '');
  try {
    return readManagedSettings(host);
  } catch {
    // Claude Code reports a file that it cannot read.
    return {};
  }
}

function loosens({ path, value, rule: { merge } }: Entry, machine: Settings): boolean {
  const existing = valueIn(machine, path);
  const isLevel = typeof merge !== 'string';
  return isLevel && existing !== undefined && combine(merge, existing, value) !== value;
}

/** A list's items are recorded one by one, so that the user and the client can add their own. */
function settingsFor(file: string, own: Table, changed: readonly Entry[]): Setting[] {
  return changed.flatMap(({ path, value, rule }): Setting[] => {
    if (rule.merge !== 'all') return [{ file, path, value }];
    const items = without(value as unknown[], (valueIn(own, path) ?? []) as unknown[]);
    return items.map((item) => ({ file, path, value: item, isItem: true }));
  });
}

/** Codex reads a user's command rules only from files of their own, in Starlark. */
async function writeRules({ file, host }: Section, rules: readonly PrefixRule[]): Promise<void> {
  const path = join(dirname(file), 'rules', 'halos-profile.rules');
  if (rules.length === 0) return rm(path, { force: true });
  // For validated text, which has no control characters, JSON and Starlark quote alike.
  const lines = rules.map(({ pattern, decision, justification }) => {
    const words = JSON.stringify(pattern.map(({ token, any_of }) => token ?? any_of));
    const why = justification ? `, justification=${JSON.stringify(justification)}` : '';
    return `prefix_rule(pattern=${words}, decision="${decision}"${why})\n`;
  });
  const text = RULES_HEADING + lines.join('');
  if (text === (await readFile(path, 'utf8').catch(() => ''))) return;
  await mkdir(dirname(path), { recursive: true, mode: 0o700 });
  await replacePrivateFile(path, text, host.random);
}
