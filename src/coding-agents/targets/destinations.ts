/**
 * Derives `destinations`, a fact that policy rules can test: the hosts, applications and other
 * names that a command is aimed at, such as `host=db.example.com` for `psql -h db.example.com`.
 *
 * The fact `targets` has clusters, cloud profiles and stages, and `?` for an unknown one. Here an
 * unknown name is left out instead, because most hosts are not production. The two are separate, so
 * that these names do not affect rules on `targets`.
 */
import {
  DESTINATION_KIND,
  TARGET_NAMES_MAX,
  UNKNOWN,
  VARIABLE_LENGTH_MAX,
} from '../hooks/facts.js';
import type { Text } from '../hooks/files.js';
import { hasTooMany } from '../hooks/too-many.js';
import { possibleValues } from './environment.js';
import {
  connectionsOf,
  HTTP_CLIENTS,
  isAddressVariable,
  isPlatform,
  ofAddress,
  usesDatabase,
  type VariableLookup,
} from './hosts.js';
import { entriesOf, fitting, LOCAL } from './names.js';
import { operandsOf, optionArguments, wordSet } from './options.js';
import { SCRIPT_FILE, scriptOf, TASK_LISTS, wordsIn } from './scripts.js';
import { type Invocation, PACKAGE_RUNNERS, runnerOperands, toolOf } from './tools.js';

export interface CommandContext {
  /** The program as it was written, such as `./bin/restart`. */
  readonly path: string;
  /** Each `NAME=value` that the command line sets. */
  readonly variables: readonly string[];
  readonly variable: VariableLookup;
  /** Such as `gcloudProject=shop`: those of its `targets` that have no fact of their own. */
  readonly selected: readonly string[];
}

/** Excludes sentences, statements, URLs and anything unknown. */
const NAME = /^(?!.*:\/\/)[\w.][\w.:/@-]*$/;
const PLAIN_WORD = /^[A-Za-z][\w:-]*$/;
/** A relative path, but not that of an installed package's program. */
const SCRIPT_PATH = /^(?![/~$]|.*(?:node_modules|venv|vendor)\/).*\//;
const LOOPBACK = /^host=(?:localhost|127\.|0\.0\.0\.0)/;
/** Tools whose operands and options name the resources that they change. */
const CLOUD_TOOLS = wordSet('aws gcloud az gsutil bq eb argocd cdk aws-cdk sam eksctl');
const RESOURCE_OPTION = /^--(?:[\w-]+-)?(?:name|id|identifier|cluster|service|instance|bucket)$/;
/**
 * Words that show a task to change a destination. A task needs one, because `npm run prod` and
 * `make prod` only build.
 */
const CHANGES = wordSet(`restart reload stop scale reset seed drop delete purge flush clear restore
  import push publish upload sync ship rotate update upgrade backfill db console ssh`);
/** Words that show a script to run on the device, as in `./bin/server --prod`. */
const RUNS_LOCALLY = wordSet(`start serve server dev watch preview configure bundle package
  esbuild webpack rollup vite`);

/** Returns entries such as `host=db.example.com`, `app=shop` or a plain name. */
export function destinationsOf(written: Invocation, context: CommandContext): string[] {
  const invocation = platformBehindRunner(written);
  const { program } = invocation;
  const connects = !LOCAL.has(program) || program === 'ssh' || HTTP_CLIENTS.has(program);
  const all = [
    ...context.selected,
    ...(connects ? connectionsOf(invocation, context.variable) : []),
    ...(LOCAL.has(program) ? [] : addressesInVariables(invocation, context)),
    ...namesOf(invocation, context),
  ];
  const isUsable = (entry: string): boolean =>
    entry.length <= VARIABLE_LENGTH_MAX &&
    NAME.test(entry.replace(DESTINATION_KIND, '')) &&
    !LOOPBACK.test(entry);
  const usable = [...new Set(all)].filter(isUsable);
  const isCut = all.some(hasTooMany);
  return fitting(isCut ? [UNKNOWN, ...usable] : usable, TARGET_NAMES_MAX);
}

/**
 * Returns the hosting platform's CLI that a package runner starts, as in `pnpm wrangler deploy`.
 */
export function platformBehindRunner({ program, args }: Invocation): Invocation {
  const [first] = PACKAGE_RUNNERS.has(program) ? runnerOperands(args) : [];
  if (first === undefined || !isPlatform(first.value)) return { program, args };
  return { program: first.value, args: args.slice(args.indexOf(first) + 1) };
}

/**
 * Returns the addresses in variables, as in `DATABASE_URL=… prisma db push`. A build only embeds an
 * address, but a test can use it.
 */
function addressesInVariables(invocation: Invocation, { variables }: CommandContext): string[] {
  const addresses = entriesOf(variables).filter(([name]) => isAddressVariable(name));
  if (addresses.length === 0) return [];
  const isDevelopment = scriptOf(invocation).purpose === 'development';
  return addresses
    .filter(([name]) => !isDevelopment || /DATABASE|DB_|PG/.test(name))
    .flatMap(([, value]) => ofAddress(value));
}

/** Returns the operands that may name a destination, by the conventions of the program. */
function namesOf(invocation: Invocation, { path }: CommandContext): string[] {
  const { program, args } = invocation;
  const words = args.map(({ value }) => value);
  // A push to another remote than `origin` may deploy.
  if (program === 'git') {
    const [verb, remote] = operandsOf(args, (option) => /^-[Cco]$/.test(option));
    return verb?.value === 'push' && remote && remote.value !== 'origin' ? [remote.value] : [];
  }
  if (program === 'gh')
    return words[0] === 'workflow' && words[1] === 'run' ? wordsOf(args.slice(2)) : [];
  if (CLOUD_TOOLS.has(program)) return resourcesOf(invocation);
  if (toolOf(program) !== undefined || LOCAL.has(program)) return [];
  if (program === 'ansible' || program === 'ansible-playbook') {
    const inventories = optionArguments(args, ['-i', '--inventory', '-l', '--limit']);
    return [
      ...inventories.flatMap(possibleValues).flatMap((one) => one.split(',')),
      ...wordsOf(args),
    ];
  }
  if (isPlatform(program)) return wordsOf(args.filter(({ value }) => !/^\w+=/.test(value)));
  // The operands of Redis's client are a command, and those of the others a database.
  if (usesDatabase(program))
    return program.endsWith('-cli')
      ? []
      : operandsOf(args, (option) => /^-[hUuP]$/.test(option))
          .map(({ value }) => value)
          .filter((word) => PLAIN_WORD.test(word));
  return scriptNamesOf(invocation, path);
}

function resourcesOf({ program, args }: Invocation): string[] {
  const options = args.map(({ value }) => value.split('=', 1)[0] ?? '');
  const named = optionArguments(
    args,
    [...new Set(options)].filter((one) => RESOURCE_OPTION.test(one)),
  );
  // A copy changes only its last bucket.
  const buckets = args.flatMap(({ value }) => /^(?:s3|gs):\/\/([^/]+)/.exec(value)?.[1] ?? []);
  const positional = program === 'aws' ? [] : operandsOf(args, () => true).slice(1);
  const names = named.flatMap(possibleValues).map((name) => name.replace(/^\//, ''));
  return [...names, ...buckets.slice(-1), ...wordsOf(positional)];
}

/** Returns the words of a project's script or task, unless it seems to run only on the device. */
function scriptNamesOf(invocation: Invocation, path: string): string[] {
  const { program, args } = invocation;
  const { purpose, isOfProject } = scriptOf(invocation);
  if (purpose === 'development' || program === 'source' || program === '.') return [];
  const isTask = TASK_LISTS.has(program) || PACKAGE_RUNNERS.has(program);
  const isFile = SCRIPT_PATH.test(path) || SCRIPT_FILE.test(program);
  if (!isOfProject && !isFile) return [];
  const [first = ''] = operands(args);
  const name = isFile ? program : first.slice(first.lastIndexOf('/') + 1);
  const names = [name, ...wordsOf(args)].filter(
    (one) => hasTooMany(one) || (one.length <= VARIABLE_LENGTH_MAX && NAME.test(one)),
  );
  const words = names.flatMap(wordsIn);
  if (purpose !== 'other' || words.some((word) => CHANGES.has(word))) return names;
  return isTask || words.some((word) => RUNS_LOCALLY.has(word)) ? [] : names;
}

function operands(args: readonly Text[]): string[] {
  return operandsOf(args, () => false).map(({ value }) => value);
}

/** Plain operands and values, as in `prod`, `--target=prod` and `env=prod`, and `--prod` itself. */
function wordsOf(args: readonly Text[]): string[] {
  return args
    .flatMap(possibleValues)
    .map((word) => word.replace(/^--settings=.*\.|^[\w-]+=|^--(?=prod(?:uction)?$)/, ''))
    .filter((word) => PLAIN_WORD.test(word) || hasTooMany(word));
}
