/**
 * Reads the consent file, which only root can change. In it, a machine's administrator lists the
 * keys that a profile may set although they run code or grant permissions. A profile cannot set any
 * other key of that kind.
 */
import { existsSync, realpathSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import type { ProfileAgent } from '#coding-agents/names.js';
import { CONSENT_FILE } from '#coding-agents/profiles/delivery.js';
import { listsKey, type Path } from '#coding-agents/profiles/entries.js';
import { readJsonFile } from '#coding-agents/settings/json-file.js';
import type { Host } from '../host.js';

const WRITABLE_BY_OTHERS = 0o022;

export interface Consent {
  /** Whether the file lists the key, or a section that contains it. */
  allows(client: ProfileAgent, path: Path): boolean;
  /** Whether halod may add a sandbox's placeholders to the user's global Git ignore file. */
  readonly allowsGitIgnore: boolean;
  /** The message for a key that the file does not allow. */
  readonly requirement: string;
  /** Keys of the machine's own managed settings that the helper repeats without validating them. */
  readonly unchecked: readonly unknown[];
}

export function readConsent(host: Host): Consent {
  const file = host.systemRoot + CONSENT_FILE;
  const none = (requirement: string): Consent => ({
    allows: () => false,
    allowsGitIgnore: false,
    requirement,
    unchecked: [],
  });
  if (host.platform === 'win32') return none('needs consent, which Windows devices cannot give');
  const requirement = `needs consent in ${CONSENT_FILE}`;
  if (!existsSync(file)) return none(requirement);
  try {
    const places = [file, dirname(file), dirname(realpathSync(file))].map((one) => statSync(one));
    if (places.some(({ uid, mode }) => uid !== host.rootId || mode & WRITABLE_BY_OTHERS)) {
      return none(`${requirement}, which only root may be able to change`);
    }
    const listed = readJsonFile(file);
    const allows = (client: ProfileAgent, path: Path): boolean => listsKey(listed[client], path);
    const unchecked = [listed['unchecked'] ?? []].flat();
    return { allows, allowsGitIgnore: listed['globalGitIgnore'] === true, requirement, unchecked };
  } catch {
    return none(`${requirement}, which is unreadable or not a JSON object`);
  }
}
