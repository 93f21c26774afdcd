/**
 * The input and output of `halod policy-helper`. Claude Code runs that command if its managed
 * settings name it, and uses the output in place of those settings. No other agent has this.
 */

import type { ProfileAgent } from '../names.js';
import type { Environment, Machine } from '../parts/files.js';
import type { Settings } from '../profiles/entries.js';
import { SETTINGS_BYTES_MAX } from '../settings/json-file.js';
import { requireRepeatable } from './machine-keys.js';
import { readManagedSettings } from './managed-settings.js';

export const HELPER_CLIENT: ProfileAgent = 'claude-code';
/** The output without `managedSettings`, with which Claude Code keeps the machine's own. */
export const NO_CHANGE = '{}';

/**
 * Returns the machine's own settings, which the output replaces. Throws unless the helper can
 * safely repeat them.
 */
export function repeatableSettings(machine: Machine, unchecked: readonly unknown[]): Settings {
  const { policyHelper: _, ...managed } = readManagedSettings(machine);
  requireRepeatable(managed, unchecked);
  return managed;
}

/** The version of the client that has started the helper. */
export function callerVersion(environment: Environment): string | undefined {
  return environment['CLAUDE_CODE_VERSION'];
}

export function outputOf(managedSettings: Settings): string {
  const text = JSON.stringify({ managedSettings });
  if (Buffer.byteLength(text) < SETTINGS_BYTES_MAX) return text;
  throw new Error('the settings are larger than 1 MB');
}
