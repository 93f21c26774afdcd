/** The names that kills, policies and settings refer to, and those that the policy defines. */
import type { YamlLocation } from '#runtime/yaml/yaml-reader.js';

/** What a name can denote. Except for `group`, each is also a kind of kill. */
export const NAME_KINDS = [
  'agent',
  'workload',
  'model',
  'provider',
  'mcp-server',
  'tool',
  'team',
  'group',
] as const;
export type NameKind = (typeof NAME_KINDS)[number];

export function isNameKind(kind: string | undefined): kind is NameKind {
  return NAME_KINDS.some((one) => one === kind);
}

export interface Named {
  readonly kind: NameKind;
  readonly name: string;
}

export interface NameReference extends Named {
  /**
   * - `open`: it may denote something that Halos cannot know, such as the group of an SSO sign-in.
   * - `pattern`: a model name in which `*` is a wildcard.
   * - `kill`: it must have an effect now, unlike a rule that anticipates a name.
   */
  readonly usage?: 'open' | 'pattern' | 'kill';
}

/** A reference in a settings file. `path` leads to its YAML value. */
export interface SettingsReference extends NameReference {
  readonly path: readonly (string | number)[];
}

export interface LocatedReference extends NameReference, YamlLocation {
  readonly file: string;
}

export interface PolicyNames {
  readonly defined: readonly Named[];
  readonly references: readonly LocatedReference[];
}

export const NO_POLICY_NAMES: PolicyNames = { defined: [], references: [] };

/** The references in the YAML list at `path`. */
export function referencesIn(
  path: SettingsReference['path'],
  names: readonly string[] | undefined,
  shared: Omit<NameReference, 'name'>,
): SettingsReference[] {
  return (names ?? []).map((name, at) => ({ ...shared, name, path: [...path, at] }));
}
