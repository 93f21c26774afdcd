/** Keeps a profile's settings current in the user's own files, and removes them again. */
import { hash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { CodingAgent } from '#coding-agents/names.js';
import type { OtherSettings } from '#coding-agents/parts/delivery.js';
import { combine, without } from '#coding-agents/profiles/combine.js';
import {
  type Entry,
  type Problem,
  problemText,
  type Settings,
  valueIn,
} from '#coding-agents/profiles/entries.js';
import { DELIVERY_PARTS } from '#coding-agents/registry/delivery.js';
import type { Setting, Table } from '#coding-agents/settings/table.js';
import type { Host } from '../host.js';
import { replaceSection } from '../setup/settings.js';
import type { StateDirectory } from '../state.js';
import { tightenWithImplied } from './accept.js';

/** Enough to tell one user's files apart. */
const DIGEST_LENGTH = 12;

export interface Section {
  readonly client: CodingAgent;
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
  const part = DELIVERY_PARTS[client];
  const remaining = (await part.writeSeparateFiles?.(file, entries, host.random)) ?? entries;
  const others = remaining.filter(({ rule }) => !rule.isManagedOnly);
  const name = `section-${hash('sha256', file).slice(0, DIGEST_LENGTH)}.json`;
  const record = join(state.profilePath, name);
  if (others.length === 0 && !existsSync(record)) return [];
  const machine = await part.machineSettings(host);
  const wanted = others.filter((entry) => !loosens(entry, machine));
  const problems: Problem[] = [];
  const settingsWith = (own: Table): Setting[] => {
    const changes = tightenWithImplied(client, own, file, wanted);
    problems.push(...changes.problems, ...ignoredKeys(client, wanted, { own, machine }));
    return settingsFor(file, own, changes.entries);
  };
  await replaceSection(record, file, settingsWith, host.random);
  return problems.map((problem) => problemText(client, problem));
}

/** Unless these are reported, the fleet shows the device as current. */
function ignoredKeys(
  client: CodingAgent,
  entries: readonly Entry[],
  others: OtherSettings,
): Problem[] {
  return entries.flatMap(({ path }) => {
    const cause = DELIVERY_PARTS[client].whyIgnored(path.join('.'), others);
    return cause === undefined ? [] : { path, message: `has no effect, because ${cause}` };
  });
}

function loosens({ path, value, rule }: Entry, machine: Settings): boolean {
  const existing = valueIn(machine, path);
  const isLevel = typeof rule.merge !== 'string';
  return isLevel && existing !== undefined && combine(rule, existing, value) !== value;
}

/** A list's items are recorded one by one, so that the user and the client can add their own. */
function settingsFor(file: string, own: Table, changed: readonly Entry[]): Setting[] {
  return changed.flatMap(({ path, value, rule }): Setting[] => {
    if (rule.merge !== 'all') return [{ file, path, value }];
    const items = without(value as unknown[], (valueIn(own, path) ?? []) as unknown[]);
    return items.map((item) => ({ file, path, value: item, isItem: true }));
  });
}
