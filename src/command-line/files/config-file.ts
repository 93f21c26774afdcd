/** The loader of every YAML file that an option or another file names. */
import type { ConfigIssue } from '#runtime/yaml/issue.js';
import { YamlReader } from '#runtime/yaml/yaml-reader.js';
import { UsageError } from '../program/exit-codes.js';
import { readText, whyUnreadable } from './private-file.js';

/** Creates a loader's errors, because each kind of file has its own error code. */
export interface ConfigErrors {
  readonly unreadable: (path: string, why: string) => Error;
  readonly invalid: (issue: ConfigIssue) => Error;
}

export interface ConfigFileKind<Settings> {
  /** Returns undefined only after reporting an error to `yaml`. */
  readonly parse: (yaml: YamlReader) => Settings | undefined;
  readonly errors: ConfigErrors;
  /** Receives warnings. Without it, a warning rejects the file. */
  readonly warn?: (message: string) => void;
  /** Whether to withhold the parser's messages, which can quote the file. */
  readonly hasSecrets?: boolean;
  readonly read?: (path: string) => Promise<string>;
}

/** The errors for a file that a command takes as its argument. */
export const USAGE_ERRORS: ConfigErrors = {
  unreadable: (path, why) => new UsageError(`cannot read ${path} (${why})`),
  invalid: ({ file, line, column, message }) =>
    new UsageError(`${file}:${line}:${column}: ${message}`),
};

/** Returns the errors for a file that a service reads at startup. */
export function startupErrors(invalid: (path: string, why: string) => Error): ConfigErrors {
  return {
    unreadable: (path, why) => invalid(path, `it cannot be read (${why})`),
    invalid: ({ file, line, message }) => invalid(file, `line ${line}: ${message}`),
  };
}

/** Reads and parses a file. Throws one of the kind's errors for the first mistake. */
export async function loadConfigFile<Settings>(
  path: string,
  { parse, errors, warn, hasSecrets = false, read = readText }: ConfigFileKind<Settings>,
): Promise<Settings> {
  const text = await read(path).catch((error: unknown) => {
    throw errors.unreadable(path, whyUnreadable(error));
  });
  const issues: ConfigIssue[] = [];
  const settings = parse(new YamlReader({ name: path, text, hasSecrets }, issues));
  const fatal = issues.find(({ severity }) => severity === 'error' || warn === undefined);
  if (fatal !== undefined) throw errors.invalid(fatal);
  if (settings === undefined) throw errors.unreadable(path, 'it is empty');
  for (const { line, message } of issues) warn?.(`Line ${line}: ${message}.`);
  return settings;
}
