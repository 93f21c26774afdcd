/**
 * YAML files in the policy directory that each configure one module. They are accepted atomically
 * with the policies, so that a commit in the policy repository takes effect as one change.
 */

import { YamlReader } from '#runtime/yaml/yaml-reader.js';
import type { LocatedReference, Named, SettingsReference } from '../names/references.js';
import type { PolicyFile, PolicyIssue } from '../validation/issue.js';

export interface SettingsFile<Settings> {
  /** Such as `budgets.yaml`. */
  readonly name: string;
  /** The settings that apply without the file. */
  readonly absent: Settings;
  /**
   * Whether the file only grants access. With everything commented out it then counts as absent.
   * For a file that restricts, that is an error: it may have been truncated.
   */
  readonly onlyGrants?: boolean;
  /** Returns plain data, which crosses threads, or undefined after reporting errors to `yaml`. */
  readonly read: (yaml: YamlReader, earlier: SettingsByFile) => Settings | undefined;
  /** The names that the file introduces, such as those of teams. */
  defines?(settings: Settings): readonly Named[];
  /** The names that the file uses. Halos reports those that match nothing. */
  references?(settings: Settings): readonly SettingsReference[];
  /** The user names that the file lists. Such a name cannot pass to another person. */
  users?(settings: Settings): Iterable<string>;
  /** The rules to which the file allows exceptions. Halos reports those that stop nothing. */
  exceptable?(settings: Settings): readonly Pick<SettingsReference, 'name' | 'path'>[];
}

export interface CollectedNames {
  readonly defined: Named[];
  readonly references: LocatedReference[];
  readonly exceptable?: Pick<LocatedReference, 'name' | 'file' | 'line' | 'column'>[];
}

export type SettingsByFile = Readonly<Record<string, unknown>>;

/**
 * Parses the settings files that exist. Adds errors to `issues`, and the files' names to `names`.
 * Any error invalidates the result.
 */
export function readSettings(
  files: readonly PolicyFile[],
  known: readonly SettingsFile<unknown>[],
  issues: PolicyIssue[],
  names: CollectedNames = { defined: [], references: [] },
): SettingsByFile {
  const found: Record<string, unknown> = {};
  for (const { name, read, absent, onlyGrants, defines, references, exceptable } of known) {
    const file = files.find((one) => one.name === name);
    if (file === undefined) continue;
    const isAbsent = onlyGrants && new YamlReader(file, []).isBlank();
    const yaml = new YamlReader(file, issues);
    const settings = isAbsent ? absent : read(yaml, found);
    found[name] = settings;
    if (settings === undefined) continue;
    for (const { path, ...rule } of exceptable?.(settings) ?? []) {
      names.exceptable?.push({ ...rule, file: name, ...yaml.locationOfPath(path) });
    }
    for (const named of defines?.(settings) ?? []) names.defined.push(named);
    for (const { path, ...reference } of references?.(settings) ?? []) {
      names.references.push({ ...reference, file: name, ...yaml.locationOfPath(path) });
    }
  }
  return found;
}
