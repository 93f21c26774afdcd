/** What `halod` needs to apply a profile, the settings that a company distributes, to Codex. */

import { dirname, join } from 'node:path';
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
  separateFiles(file, entries) {
    const rules = entries.find(({ path }) => path[0] === 'rules');
    const path = join(dirname(file), 'rules', 'halos-profile.rules');
    const text = rulesText((rules?.value ?? []) as PrefixRule[]);
    return { files: [{ path, text }], remaining: entries.filter((entry) => entry !== rules) };
  },
};

/**
 * Renders a profile's command rules in Starlark. Codex reads a user's rules only from separate
 * files in that language.
 */
function rulesText(rules: readonly PrefixRule[]): string | undefined {
  if (rules.length === 0) return undefined;
  // For validated text, which has no control characters, JSON and Starlark quote alike.
  const lines = rules.map(({ pattern, decision, justification }) => {
    const words = JSON.stringify(pattern.map(({ token, any_of }) => token ?? any_of));
    const why = justification ? `, justification=${JSON.stringify(justification)}` : '';
    return `prefix_rule(pattern=${words}, decision="${decision}"${why})\n`;
  });
  return RULES_HEADING + lines.join('');
}
