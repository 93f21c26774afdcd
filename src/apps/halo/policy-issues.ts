import { printable } from '#command-line/program/console.js';
import type { ConfigIssue } from '#runtime/yaml/issue.js';

type ReportedIssue = Omit<ConfigIssue<string>, 'severity'> & { readonly severity: string };

/** Formats a policy issue like a compiler's message, which editors and CI link to the line. */
export function issueLine({ severity, code, file, line, column, message }: ReportedIssue): string {
  return `${printable(file)}:${line}:${column}: ${severity}: ${message} (${code})`;
}
