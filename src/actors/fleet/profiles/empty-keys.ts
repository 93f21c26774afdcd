/**
 * Accepts empty keys in `profiles.yaml`. YAML reads a key as null once its last entry is deleted,
 * which must not invalidate the file.
 */

import type { ProfileAgent } from '#coding-agents/names.js';
import { isSection, type Path, ruleAt } from '#coding-agents/profiles/entries.js';
import { isRecord } from '#runtime/json.js';

/**
 * Replaces null with an empty section or list. A list must stay, as an empty `allowedMcpServers`
 * allows no server.
 */
export function withEmptyValues(client: ProfileAgent, value: unknown, path: Path = []): unknown {
  const rule = ruleAt(client, path);
  if (rule !== undefined) return value === null && rule.type.item !== undefined ? [] : value;
  if (path.length > 0 && !isSection(client, path)) return value;
  if (!isRecord(value)) return value ?? {};
  const entries = Object.entries(value).map(([name, inner]) => [
    name,
    withEmptyValues(client, inner, [...path, name]),
  ]);
  return Object.fromEntries(entries);
}
