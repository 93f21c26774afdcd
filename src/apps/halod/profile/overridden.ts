/**
 * Finds the keys of a profile that a client ignores in the user's settings. Without a report of
 * them, the fleet would show the device as current.
 */
import type { ProfileClient } from '#coding-agents/profiles/client-version.js';
import type { Entry, Problem, Settings } from '#coding-agents/profiles/entries.js';

export interface OtherSettings {
  /** The user's own, without the profile. */
  readonly own: Settings;
  readonly machine: Settings;
}

export function overriddenKeys(
  client: ProfileClient,
  entries: readonly Entry[],
  others: OtherSettings,
): Problem[] {
  const causeOf = client === 'codex' ? causeInCodex : causeInClaudeCode;
  return entries.flatMap(({ path }) => {
    const cause = causeOf(path.join('.'), others);
    return cause === undefined ? [] : { path, message: `has no effect, because ${cause}` };
  });
}

function causeInClaudeCode(key: string, { machine }: OtherSettings): string | undefined {
  const isRule = /^permissions\.(?:allow|ask|deny)$/.test(key);
  const isOverridden = isRule
    ? machine['allowManagedPermissionRulesOnly'] === true
    : key === 'availableModels' && Object.keys(machine).length > 0;
  return isOverridden ? 'this machine has managed settings, but not halod’s helper' : undefined;
}

function causeInCodex(key: string, { own }: OtherSettings): string | undefined {
  const isOverridden = key.startsWith('sandbox_') && own['default_permissions'] !== undefined;
  return isOverridden ? 'the user’s config.toml sets default_permissions' : undefined;
}
