/**
 * YAML files in the policy directory that each configure one module. They are accepted atomically
 * with the policies, so that a commit in the policy repository takes effect as one change.
 */

import { YamlReader } from '../../config/yaml-reader.js';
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
}

export type SettingsByFile = Readonly<Record<string, unknown>>;

/** Adds errors to `issues`. The result is invalid if there are any. */
export function readSettings(
  files: readonly PolicyFile[],
  known: readonly SettingsFile<unknown>[],
  issues: PolicyIssue[],
): SettingsByFile {
  const found: Record<string, unknown> = {};
  for (const { name, read, absent, onlyGrants } of known) {
    const file = files.find((one) => one.name === name);
    if (file === undefined) continue;
    const isAbsent = onlyGrants && new YamlReader(file, []).isBlank();
    found[name] = isAbsent ? absent : read(new YamlReader(file, issues), found);
  }
  return found;
}
