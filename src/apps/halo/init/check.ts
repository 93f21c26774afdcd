/**
 * `halo init --check`: lists what a setup lacks, and changes nothing. It compares the setup with
 * the very files that `halo init` would write for it, so a new file or key needs no change here.
 */

import { ENVIRONMENT_FILE } from '#command-line/api/local-server.js';
import type { GivenOptions } from '#command-line/options/option-table.js';
import { parsePath } from '#command-line/options/option-values.js';
import { type Console, hangingLines, printable } from '#command-line/program/console.js';
import { EXIT_DONE, EXIT_FAILED, UsageError } from '#command-line/program/exit-codes.js';
import { shellWord } from '#command-line/program/shell-word.js';
import { systemRandom } from '#runtime/random.js';
import { ExistingSetup } from './existing-setup.js';
import { type StarterFile, starterFiles } from './files.js';
import { readDomain, readUser } from './init.js';
import { installationIn } from './installation.js';
import { serviceFaults } from './service-faults.js';
import { BACKUP_UNITS } from './services.js';
import { shortCertificateWarning } from './short-certificate.js';
import {
  type MissingPart,
  missingAssignments,
  missingCaddyLines,
  missingDeclarations,
  missingKeys,
  missingLines,
  missingRules,
  outdatedRules,
  purposeOf,
  ruleIds,
} from './template-parts.js';

/** A file, or a part of one, that the setup lacks. Without `key`, the whole file is missing. */
interface Missing extends Partial<MissingPart> {
  readonly file: string;
  readonly reason: string;
  /** The setup has an earlier version of this rule, or a value that is known to fail. */
  readonly isOutdated?: boolean;
}

const EXAMPLE_DOMAIN = 'halo.example.com';
const FILE_BACKEND_VARIABLES = new Set(['HALO_DATA_DIR', 'HALO_EXPECT_BACKUPS']);

/** Prints the findings, and returns the exit code: 1 if the setup lacks something. */
export function checkSetup(
  directory: string,
  given: GivenOptions<string>,
  console: Console,
): number {
  const setup = new ExistingSetup(parsePath('the directory', directory), console.environment);
  const domain = readDomain(given) ?? setup.domain();
  const choices = {
    providers: setup.providers(),
    user: readUser(given),
    installation: installationIn(directory, setup.ownerOf('secrets')),
  };
  const filesFor = (domain?: string) => starterFiles({ ...choices, domain }, systemRandom);
  const fileToPrint = given.text('print');
  if (fileToPrint !== undefined) {
    console.out(textOf(fileToPrint, filesFor(domain), setup));
    return EXIT_DONE;
  }
  const files = filesFor(domain);
  const names = files.map(([name]) => name);
  const faults = [...serviceFaults(setup, names, choices.installation)];
  const lacking = missingFrom(setup, files);
  const missing = [...lacking, ...faults.map((one) => ({ isOutdated: true, ...one }))];
  const lines = missing.length === 0 ? [] : [...report(missing), ''];
  lines.push(...ownRulesAtRisk(setup, files, missing), ...shortCertificateWarning(setup));
  if (missing.length === 0) lines.push('The setup has every file and key that `halo init` writes.');
  else {
    const host = given.text('domain') === undefined ? '' : ` --domain ${domain}`;
    const outdated = lacking.filter(({ isOutdated }) => isOutdated).length;
    if (outdated > 0) {
      lines.push(`${outdated} outdated. Copy each new rule with its comments.`);
    }
    if (faults.length > 0) {
      lines.push(`${faults.length} to correct for the services. Install each changed unit again.`);
    }
    const count = lacking.length - outdated;
    lines.push(
      `${count} missing. Nothing was changed. Add keys only once every server and gateway`,
      'runs this release. To see a file as `halo init` would write it for this setup, run:',
      `  halo init ${shellWord(directory)} --check${host} --print FILE`,
    );
  }
  if (domain === undefined) {
    const known = new Set(missing.map(nameOf));
    const more = missingFrom(setup, filesFor(EXAMPLE_DOMAIN)).map(nameOf);
    lines.push(
      '',
      'The setup has no public URL. To run it as a service, check with --domain HOST:',
    );
    lines.push(...more.filter((name) => !known.has(name)).map((name) => `  ${name}`));
  }
  console.out(lines.map((line) => `${printable(line)}\n`).join(''));
  return missing.length === 0 ? EXIT_DONE : EXIT_FAILED;
}

function textOf(fileToPrint: string, files: readonly StarterFile[], setup: ExistingSetup): string {
  const found = files.find(([name]) => name === fileToPrint || setup.pathOf(name) === fileToPrint);
  if (found !== undefined) return found[1];
  throw new UsageError(`--print must be one of ${files.map(([name]) => name).join(', ')}`);
}

/** Compares each template with the setup's file, and lists the missing files, keys and rules. */
function missingFrom(setup: ExistingSetup, files: readonly StarterFile[]): Missing[] {
  const environment = files.find(([name]) => name === ENVIRONMENT_FILE)?.[1] ?? '';
  const variables = missingAssignments(environment, '');
  const rules = setup.rules();
  return files.flatMap(([name, template]): Missing[] => {
    if (name.startsWith('secrets/')) return missingSecret(setup, name, variables);
    if (name.startsWith(BACKUP_UNITS) && setup.usesDatabase()) return [];
    const file = setup.pathOf(name);
    const currentText = setup.text(file);
    const missingFile = [{ file, reason: purposeOf(template) }];
    if (name.endsWith('.cedar')) {
      const lacking = missingRules(template, rules);
      const isWhole = currentText === undefined && lacking.length === ruleIds(template).length;
      const outdated = outdatedRules(template, rules).map((one) => ({ isOutdated: true, ...one }));
      return isWhole ? missingFile : [...lacking, ...outdated].map((part) => ({ file, ...part }));
    }
    if (currentText === undefined) return missingFile;
    return missingParts(setup, file, template, currentText).map((part) => ({ file, ...part }));
  });
}

/**
 * Lists the user's own rules in the files that need an update. Users append rules to the starter
 * files, and no check fails if a new file drops one.
 */
function ownRulesAtRisk(
  setup: ExistingSetup,
  files: readonly StarterFile[],
  missing: readonly Missing[],
): string[] {
  const starters = new Set(files.flatMap(([, template]) => ruleIds(template)));
  const listed = new Set(missing.map(({ file }) => file).filter((file) => file.endsWith('.cedar')));
  const lines = [...listed].flatMap((file) => {
    const ownRuleIds = ruleIds(setup.text(file) ?? '').filter((id) => !starters.has(id));
    return ownRuleIds.length === 0 ? [] : [`  ${file}: ${ownRuleIds.join(', ')}`];
  });
  if (lines.length === 0) return [];
  return ['Before you replace a file, move these rules to a file of your own:', ...lines, ''];
}

function missingParts(
  setup: ExistingSetup,
  file: string,
  template: string,
  currentText: string,
): MissingPart[] {
  if (file.endsWith('.yaml')) return missingKeys(template, setup.yaml(file));
  if (file.endsWith('.cedarschema')) return missingDeclarations(template, currentText);
  if (file.startsWith('systemd/')) return missingAssignments(template, currentText);
  if (file === 'Caddyfile') return missingCaddyLines(template, currentText);
  if (file !== ENVIRONMENT_FILE) return missingLines(template, currentText);
  const parts = missingAssignments(template, currentText);
  return parts.filter(({ key }) => !setup.usesDatabase() || !FILE_BACKEND_VARIABLES.has(key));
}

/** Reports a missing secret without reading it. It can be wherever its variable points. */
function missingSecret(
  setup: ExistingSetup,
  name: string,
  variables: readonly MissingPart[],
): Missing[] {
  const variable = variables.find(({ key, line }) => line === `${key}=${name}`);
  const configuredPath = setup.variables.get(variable?.key ?? '');
  if (setup.has(configuredPath || name)) return [];
  const reason = configuredPath
    ? `${variable?.key} names it. If it existed before, restore it instead of creating a new one.`
    : `A secret${variable ? ` for ${variable.key}` : ''}. Create it with mode 0600.`;
  return [{ file: configuredPath || name, reason }];
}

function nameOf({ file, key }: Missing): string {
  return key === undefined ? file : `${file}: ${key}`;
}

/** Formats the findings. Consecutive findings with one reason state it once. */
function* report(missing: readonly Missing[]): Generator<string> {
  for (const [index, { file, key, line, reason, isOutdated }] of missing.entries()) {
    yield `${file}: ${isOutdated ? 'outdated' : 'missing'} ${key ?? 'file'}`;
    if (line !== undefined && line !== key) yield `    ${line}`;
    const next = missing[index + 1];
    if (next?.file === file && next.reason === reason) continue;
    const [first, ...rest] = reason.split('\n');
    yield* hangingLines(`    Reason: ${first}`);
    // These can be commands, which must stay on one line.
    yield* rest.map((more) => `            ${more}`);
  }
}
