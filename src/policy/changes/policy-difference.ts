/**
 * Compares two versions of a policy directory, for the audit record of a change. Each YAML value
 * and each Cedar rule counts as one setting. A server runs this on a CPU pool.
 */
import { unpackPolicy } from '../files/policy-archive.js';
import type { PolicyFile } from '../validation/issue.js';
import { type Difference, differenceOf } from './difference.js';
import { type Setting, textSetting, yamlSettings } from './settings.js';

/** Two policies from `packPolicy`. `before` is undefined if that version is no longer stored. */
export interface PolicyVersions {
  readonly before: string | undefined;
  readonly after: string;
}

const RULES_FILE = /\.cedar(\.|$)/i;
/** Strings are matched whole, so that `//` or `;` in one has no meaning. */
const STRING_OR_COMMENT = /("(?:[^"\\]|\\.)*")|\/\/.*/g;
const STATEMENT = /(?:"(?:[^"\\]|\\.)*"|[^";])+;?/g;
const RULE_ID = /@id\s*\(\s*"((?:[^"\\]|\\.)*)"/;

export async function policyDifference({ before, after }: PolicyVersions): Promise<Difference> {
  const old = before === undefined ? [] : await unpackPolicy(before);
  return differenceOf(old.flatMap(fileSettings), (await unpackPolicy(after)).flatMap(fileSettings));
}

function fileSettings({ name, text }: PolicyFile): Setting[] {
  if (/\.ya?ml$/i.test(name)) return yamlSettings(name, text);
  const lines = text.replace(STRING_OR_COMMENT, '$1').split('\n');
  const code = lines
    .map((line) => line.trimEnd())
    .filter((line) => line !== '')
    .join('\n');
  if (!RULES_FILE.test(name)) return [textSetting(name, code)];
  return (code.match(STATEMENT) ?? []).map((rule, at) =>
    textSetting(`${name}: rule ${RULE_ID.exec(rule)?.[1] ?? at + 1}`, rule.trim()),
  );
}
