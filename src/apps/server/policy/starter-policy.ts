/** Reads the starter policy, whose files the build copies from `src/policy/starter`. */
import { readdirSync, readFileSync } from 'node:fs';
import { programFile } from '#runtime/program-file.js';

const FOLDER = programFile('policy/starter/');

export function readStarterFile(name: string): string {
  return readFileSync(new URL(name, FOLDER), 'utf8');
}

/** The rules for what coding agents do on a device, by file name. */
export function readHookPolicies(): Record<string, string> {
  const names = readdirSync(FOLDER).filter((name) => /^hooks-.+\.cedar$/.test(name));
  return Object.fromEntries(
    ['hooks.cedar', ...names.sort()].map((name) => [name, readStarterFile(name)]),
  );
}

/** The declarations that those rules need, to append to a schema. */
export function readHookSchema(): string {
  return `\n${readStarterFile('hooks.cedarschema')}`;
}

/**
 * The rule files that allow exceptions. The others protect secrets or Halos itself, or have a rule
 * on which these depend.
 */
const EXCEPTABLE_SUBJECTS = ['cloud', 'data', 'deletes', 'git', 'machine'];

/** The IDs of the rules to which a new setup allows exceptions. */
export function readExceptableRules(): string[] {
  return EXCEPTABLE_SUBJECTS.flatMap(
    (subject) => readStarterFile(`hooks-${subject}.cedar`).match(/(?<=^@id\(")[^"]+/gm) ?? [],
  );
}
