/** Determines which files in a directory form the policy, and which appear to be misnamed. */
import { POLICY_FILE, SCHEMA_FILE } from '../validation/cedar-source.js';
import { HALOS_FILE } from './halos-file.js';

/** Stem, extension, and a second extension that an editor or converter may have appended. */
const PARTS = /^(.+?)\.([a-z_-]+)(?:\.(txt|json))?[\s.]*$/;

export const TRIAL_SUFFIX = '.trial';
const TRIAL_PARTS = /^([^.].*)\.cedar[._-]([a-z]+)(?:\.txt)?[\s.]*$/i;

/**
 * A trial is a file `NAME.cedar.trial`, whose rules are evaluated without being enforced. Returns
 * the name that a file which looks like one must have. It differs from `path` if the file is
 * misnamed or in a subdirectory. Undefined for all other files.
 */
export function trialFileName(path: string): string | undefined {
  const [, stem, suffix = ''] = TRIAL_PARTS.exec(path.slice(path.lastIndexOf('/') + 1)) ?? [];
  return resembles(suffix.toLowerCase(), 'trial') ? `${stem}.cedar${TRIAL_SUFFIX}` : undefined;
}

/** Whether the file is part of the policy. `settings` are the names of the settings files. */
export function isPolicyFile(name: string, settings: readonly string[]): boolean {
  return [SCHEMA_FILE, HALOS_FILE, ...settings].includes(name) || POLICY_FILE.test(name);
}

/** Whether the name is that of rules, a trial, a schema or any YAML file, such as the tests. */
export function hasPolicyExtension(name: string): boolean {
  return /^[^.].*\.(cedar|cedar\.trial|cedarschema|yaml)$/.test(name);
}

/**
 * The correct name for a file that looks like part of the policy but is not read; otherwise
 * undefined. `path` is relative to the policy directory, and `all` lists every path in it.
 */
export function intendedFileName(
  path: string,
  all: ReadonlySet<string>,
  settings: readonly string[],
): string | undefined {
  const folders = path.split('/');
  const name = folders.pop() ?? '';
  if (name.startsWith('.') || isPolicyFile(path, settings)) return undefined;
  const [, stem = '', kind = '', form] = PARTS.exec(name.toLowerCase()) ?? [];
  if (resembles(kind, 'cedar')) {
    const meant = `${[...folders, name.slice(0, stem.length)].join('-')}.cedar`;
    return form === 'json' && all.has(meant) ? undefined : meant;
  }
  if (resembles(kind, 'cedarschema')) {
    const isOther = form === 'json' || !resembles(stem, 'schema');
    return isOther && all.has(SCHEMA_FILE) ? undefined : SCHEMA_FILE;
  }
  if (!resembles(kind, 'yaml') && kind !== 'json') return undefined;
  return [HALOS_FILE, ...settings].find((file) => resembles(stem, file.replace('.yaml', '')));
}

/** Whether the words are equal except for at most one typo after the first letter. */
function resembles(actual: string, meant: string): boolean {
  let same = 0;
  while (same < actual.length && actual[same] === meant[same]) same += 1;
  const rest = actual.slice(same);
  const due = meant.slice(same);
  const isTypo =
    rest === due.slice(1) ||
    rest.slice(1) === due ||
    rest.slice(1) === due.slice(1) ||
    `${rest.charAt(1)}${rest.charAt(0)}${rest.slice(2)}` === due;
  return same > 0 && isTypo;
}
