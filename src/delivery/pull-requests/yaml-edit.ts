import type { Document } from 'yaml';
import { readSettings, type SettingsFile } from '#policy/files/settings-file.js';
import type { PolicyIssue } from '#policy/validation/issue.js';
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

/** Prints a changed document with its comments, in the style of the text that it came from. */
export function printed(document: Document, original: string): string {
  const indent = /^[^\s#-].*:.*\n( +)[^\s#]/m.exec(original)?.[1]?.length ?? 2;
  const indentSeq = !/^( *)[^\s#-].*: *\n\1- /m.test(original);
  const flowCollectionPadding = /[{[] \S/.test(original);
  return document.toString({ indent, indentSeq, flowCollectionPadding, lineWidth: 0 });
}
