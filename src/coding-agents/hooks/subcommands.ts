/**
 * Derives the facts `subcommands` and `dryRun`. With `subcommands`, a rule matches `git push`
 * whatever options come between the words. A *carrier* is a program that runs another command, such
 * as `ssh` or `npm run`, and that command's subcommands count too.
 */
import { tooDeep, UnusableCall } from './actions.js';
import { SUBCOMMANDS_MAX } from './facts.js';
import type { Text } from './files.js';

const names = (text: string): ReadonlySet<string> => new Set(text.split(' '));

/**
 * The most words after the program, enough for `gcloud compute instances delete` and
 * `az keyvault secret show`.
 */
const WORDS_MAX = 4;
/**
 * The most nested carriers, as in `ssh host docker exec web php artisan migrate`. Each has up to
 * three subcommands, which fit into `SUBCOMMANDS_MAX` together with those of the innermost command.
 */
export const CARRIERS_MAX = 12;
/** The most commands inside one carrier. Each way to read an unknown option counts. */
export const CARRIED_MAX = 10_000;
const WORD = /^[A-Za-z][\w:.-]{0,63}$/;

interface Options {
  readonly valued: ReadonlySet<string>;
  readonly flags: ReadonlySet<string>;
}

const options = (valued: string, flags: string): Options => ({
  valued: names(valued),
  flags: names(flags),
});
const KUBERNETES = options(
  '-n --namespace --context --kube-context --kubeconfig --cluster ' +
    '--user -s --server --as -o -l -f -c',
  '-A --all-namespaces -i -t -it --debug',
);
const DOCKER = options(
  '-H --host -c --context --config -f --file -p --project-name --profile ' +
    '--env-file -e --env -u --user -w --workdir --name --network',
  '-D --debug -i -t -it -ti -T -d --rm',
);
const PACKAGES = options('--prefix -C --dir --cwd -F --filter --workspace', '-s --silent -r -y');
/**
 * The known options of common tools. An option that is not listed is read both ways: with and
 * without a value.
 */
const OPTIONS = new Map<string, Options>([
  [
    'git',
    options(
      '-C -c --git-dir --work-tree --namespace --config-env -m',
      '-p -P --paginate --no-pager --bare --no-optional-locks --literal-pathspecs',
    ),
  ],
  ...['kubectl', 'oc', 'helm'].map((one) => [one, KUBERNETES] as const),
  ...['docker', 'podman', 'docker-compose'].map((one) => [one, DOCKER] as const),
  ...['npm', 'pnpm', 'yarn', 'bun', 'npx'].map((one) => [one, PACKAGES] as const),
  ['aws', options('--profile --region --output --query --endpoint-url', '--no-cli-pager --debug')],
  ['gcloud', options('--project --account --configuration --format', '-q --quiet')],
  ['gh', options('-R --repo', '')],
  ['ssh', options('-i -p -o -l -F -J -L -R', '-t -tt -T -A -n -q -v')],
  ['sudo', options('-u -g', '-E -H -i -n')],
  ['sshpass', options('-p -f', '-e')],
  ['make', options('-C -f', '-s')],
  ['python', options('-W -X', '-m -u')],
]);

/** Programs whose operand names a script, task or package of the project. */
const TASK_RUNNERS = new Set([
  ...names('python php ruby node tsx pnpm yarn bun make just task rake rails mix artisan console'),
  ...['npm', 'pnpm', 'yarn', 'bun', 'mise'].map((one) => `${one} run`),
]);
/** Programs of the operating system whose names are also ordinary names for a project's task. */
const SYSTEM_PROGRAMS = names('reboot shutdown poweroff halt passwd');

/**
 * Programs that run a script, a task or a remote command, and how many operands precede it. A name
 * with spaces includes subcommands.
 */
const CARRIERS = new Map<string, number>([
  ...[
    ...TASK_RUNNERS,
    ...names('npx bunx uvx sail symfony sudo env sh bash'),
    'bun x',
    'bundle exec',
    'uv run',
    'poetry run',
    'heroku run',
    'railway run',
    'ddev exec',
    'adb shell',
    'sshpass',
    'wsl',
  ].map((one) => [one, 0] as const),
  ...[
    'ssh',
    'yarn workspace',
    'kubectl exec',
    'oc exec',
    'docker-compose exec',
    'docker exec',
    'docker run',
    'docker compose exec',
    'docker compose run',
    'podman exec',
    'docker-compose run',
  ].map((one) => [one, 1] as const),
]);
/** Carriers whose operands are shell source, which can hold several commands. */
const TAKES_SOURCE = names('ssh sh bash');

/** Programs for which `-h` means help, and not a host name or a size format. */
const SHORT_HELP = names('git gh kubectl helm terraform tofu terragrunt pulumi prisma gcloud az');
/** Programs that pass `--dry-run` to a script that may ignore it, or take it for a file name. */
const NO_DRY_RUN = names('rm npm pnpm yarn bun ssh');
/** Commands for which `-n` means a dry run. */
const SHORT_DRY_RUN = ['git clean', 'git push', 'git rm', 'git prune', 'make', 'rsync'];

/**
 * The program alone and with each of its leading operands, without options. Includes the same for
 * a command that it runs, such as `manage.py flush` for `python manage.py flush`.
 */
export function subcommandsOf(program: string, args: readonly string[]): string[] {
  return [...new Set(commandsOf(program, args).flat())];
}

/**
 * Splits a command's subcommands, `all`, into groups that each fit into an action. A long script
 * behind a carrier needs several. Each command of the script stays together with its carriers,
 * because rules combine the two, such as `ssh` and `rm`.
 */
export function subcommandGroups(
  program: string,
  args: readonly Text[],
  all: readonly string[],
): (readonly string[])[] {
  if (all.length <= SUBCOMMANDS_MAX) return [all];
  const words = args.map(({ value }) => value);
  const groups: string[][] = [];
  for (const command of commandsOf(program, words)) {
    const joined = [...new Set([...(groups.at(-1) ?? []), ...command])];
    if (groups.length > 0 && joined.length <= SUBCOMMANDS_MAX) groups[groups.length - 1] = joined;
    else groups.push([...new Set(command)]);
  }
  return groups;
}

/** Returns the subcommands of the program, and of each command that it carries. */
function commandsOf(program: string, args: readonly string[]): string[][] {
  const commands: string[][] = [];
  addCommands(program, args, [], commands);
  return commands;
}

/** Whether the hook knows this program's options, as it does for common tools such as `git`. */
export function isKnownTool(program: string): boolean {
  return OPTIONS.has(program) || SHORT_HELP.has(program);
}

export function isDryRun(
  program: string,
  all: readonly string[],
  subcommands: readonly string[],
): boolean {
  const end = all.indexOf('--');
  const args = end < 0 ? all : all.slice(0, end);
  const has = (option: RegExp): boolean => args.some((arg) => option.test(arg));
  if (NO_DRY_RUN.has(program)) {
    const isOwn = args.length === 1 || /^(?:un)?publish$/.test(args[0] ?? '');
    if (!isOwn) return false;
  }
  if (has(/^--?help$|^--dry-?run(?:=(?:client|server|true))?$|^--(?:pretend|preview-only)$/)) {
    return true;
  }
  if (SHORT_HELP.has(program) && (has(/^-h$/) || args[0] === 'help')) return true;
  if (program === 'aws' && args.length <= 3 && args.at(-1) === 'help') return true;
  return SHORT_DRY_RUN.some((one) => subcommands.includes(one)) && has(/^-[a-df-zX]*n[a-zX]*$/);
}

/**
 * Adds the program and each prefix of its operands: `git`, `git stash`, `git stash pop`. It reads
 * the arguments twice, because an unknown option may or may not take a value. For a carrier,
 * `starts` collects where the inner command may begin, which is then added recursively. Each entry
 * of `commands` begins with the subcommands of the `carriers` around it.
 */
function addCommands(
  name: string,
  args: readonly string[],
  carriers: readonly (readonly string[])[],
  commands: string[][],
): void {
  if (carriers.length > CARRIERS_MAX) throw tooDeep();
  const own = [...carriers.flat(), name];
  if (commands.push(own) > CARRIED_MAX) {
    throw new UnusableCall(`it passes on more than ${CARRIED_MAX} commands: split it up`);
  }
  const program = name.replace(/^python[\d.]+$/, 'python');
  /** By position, the subcommands that lead to the inner command. */
  const starts = new Map<number, readonly string[]>();
  for (const takesValue of [false, true]) {
    const operands = operandIndexes(args, OPTIONS.get(program), takesValue);
    const prefixes = [name];
    let prefix = program;
    for (const [count, at] of operands.slice(0, WORDS_MAX).entries()) {
      const start = operands[count + (CARRIERS.get(prefix) ?? Number.NaN)];
      const isNamesake = TASK_RUNNERS.has(prefix) && SYSTEM_PROGRAMS.has(args[at] ?? '');
      if (start !== undefined && !isNamesake) starts.set(start, [...prefixes]);
      if (!WORD.test(args[at] ?? '')) break;
      prefix = `${prefix} ${args[at]}`;
      prefixes.push(prefix);
      own.push(prefix);
    }
  }
  for (const [start, carrier] of starts) {
    const rest = args.slice(start);
    for (const words of TAKES_SOURCE.has(program) ? commandsIn(rest.join(' ')) : [rest]) {
      const at = words.findIndex((word) => !/^\w+=/.test(word));
      const inner = words[at]?.replace(/^.*\/|@.*$/gs, '') ?? '';
      if (!WORD.test(inner)) continue;
      addCommands(inner, words.slice(at + 1), [...carriers, carrier], commands);
    }
  }
}

/** Returns the positions of the leading operands. `takesValue` is assumed for an unknown option. */
function operandIndexes(
  args: readonly string[],
  known: Options | undefined,
  takesValue: boolean,
): number[] {
  const indexes: number[] = [];
  for (let at = 0; at < args.length && indexes.length <= WORDS_MAX; at += 1) {
    const arg = args[at] ?? '';
    if (!arg.startsWith('-')) indexes.push(at);
    else if (known?.valued.has(arg)) at += 1;
    else if (takesValue && arg !== '--' && !arg.includes('=') && !known?.flags.has(arg)) {
      if (!args[at + 1]?.startsWith('-')) at += 1;
    }
  }
  return indexes;
}

/**
 * Splits shell source into commands and words. A rough split is enough, because a remote command
 * contributes only its subcommands.
 */
function commandsIn(source: string): string[][] {
  const commands = source.replace(/["']/g, '').split(/[;&|\n]+/);
  return commands.map((command) => command.trim().split(/\s+/));
}
