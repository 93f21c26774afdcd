/** Edits a YAML file of the policy, and checks that the server would accept the result. */
import { readSettings, type SettingsFile } from '#policy/files/settings-file.js';
import type { PolicyIssue } from '#policy/validation/issue.js';
import { YamlEditError, YamlEditor } from '#runtime/yaml/yaml-editor.js';
import { ObsoleteChange } from '../file-edit.js';

export function requireNoErrors(issues: readonly PolicyIssue[]): void {
  const error = issues.find(({ severity }) => severity === 'error');
  if (error !== undefined)
    throw new ObsoleteChange(
      `${error.file} would be invalid at line ${error.line}: ${error.message}`,
    );
}

/** Parses the text. Throws `ObsoleteChange` if the server would reject it. */
export function requireValid<Settings>(file: SettingsFile<Settings>, text: string): Settings {
  const issues: PolicyIssue[] = [];
  const found = readSettings([{ name: file.name, text }], [file], issues);
  requireNoErrors(issues);
  return found[file.name] as Settings;
}

/**
 * Returns the changed text. Throws `ObsoleteChange` if the editor cannot handle the file's layout.
 */
export function editYaml(file: string, text: string, change: (yaml: YamlEditor) => void): string {
  try {
    const yaml = new YamlEditor(text);
    change(yaml);
    return yaml.text;
  } catch (error) {
    if (!(error instanceof YamlEditError)) throw error;
    throw new ObsoleteChange(`${file} must be edited by hand, because ${error.message}`);
  }
}
