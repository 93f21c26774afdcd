/** Applies a profile to Codex. */

import { mkdir, readFile, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { replacePrivateFile } from '#cli/files/private-file.js';
import type { Random } from '#runtime/random.js';
import type { DeliveryPart } from '../parts/delivery.js';
import { tableOrEmpty } from '../settings/read-settings.js';
import { managedFiles } from './files.js';
import type { PrefixRule } from './profile.js';

const RULES_HEADING = '# Written by halod from your Halos profile. Changes are overwritten.\n';

export const delivery: DeliveryPart = {
  machineSettings: (machine) => tableOrEmpty(managedFiles(machine)[0] ?? ''),
  whyIgnored(key, { own }) {
    const isIgnored = key.startsWith('sandbox_') && own['default_permissions'] !== undefined;
    return isIgnored ? 'the user’s config.toml sets default_permissions' : undefined;
  },
  async writeSeparateFiles(file, entries, random) {
    const rules = entries.find(({ path }) => path[0] === 'rules');
    await writeRules(file, (rules?.value ?? []) as PrefixRule[], random);
    return entries.filter((entry) => entry !== rules);
  },
};

/** Codex reads a user's command rules only from files of their own, in Starlark. */
async function writeRules(
  file: string,
  rules: readonly PrefixRule[],
  random: Random,
): Promise<void> {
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
  await replacePrivateFile(path, text, random);
}
