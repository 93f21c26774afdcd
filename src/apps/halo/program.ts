/**
 * The `halo` command line. It declares every command, finds the server's URL and admin token for
 * those that need them, prints results as text or JSON, and turns errors into exit codes. Most
 * commands are a `CommandSpec` that a server module provides (`module-commands.ts`).
 */

import { existsSync } from 'node:fs';
import { Command, CommanderError } from 'commander';
import { declareVerify } from '#apps/verify/program.js';
import { Api, ApiError, type ApiOptions } from '#command-line/api/api.js';
import {
  DEV_TOKEN_FILE,
  findDevServerUrl,
  findLocalServer,
  findSetupDirectory,
} from '#command-line/api/local-server.js';
import { othersCanRead } from '#command-line/files/private-file.js';
import {
  declareOptions,
  type GivenOptions,
  gatherOptions,
  type OptionSpec,
} from '#command-line/options/option-table.js';
import { isLoopbackUrl, parsePath } from '#command-line/options/option-values.js';
import {
  type CommandOutput,
  type CommandSpec,
  Offline,
  type Output,
  OutputClosed,
  type ServerCommand,
} from '#command-line/program/command.js';
import {
  applyConsole,
  type Console,
  paragraphText,
  printable,
} from '#command-line/program/console.js';
import {
  EXIT_DONE,
  EXIT_FAILED,
  EXIT_USAGE,
  exitCodeOf,
  UsageError,
} from '#command-line/program/exit-codes.js';
import { type ShowProgress, withProgress } from '#command-line/program/progress.js';
import { setListingHeight } from '#command-line/program/terminal-width.js';
import { packageVersion } from '#command-line/program/version.js';
import { isFullDiskCondition } from '#runtime/files/disk-full.js';
import { ignoredProxyNote } from '#runtime/proxy-environment.js';
import { keepProcessAlive } from '#runtime/time/keep-alive.js';
import { declareBackup } from './backup/command.js';
import { CHAOS_COMMAND } from './chaos-command.js';
import { declareChart } from './chart/command.js';
import { declareCompletion } from './completion.js';
import { groupCommands } from './help-groups.js';
import { declareInit } from './init/command.js';
import { MODULE_COMMANDS } from './module-commands.js';
import { declareMove } from './move/command.js';
import { POLICY_COMMANDS } from './policy-commands.js';
import { PRICE_COMMANDS } from './prices-command.js';
import { showStatus } from './status.js';
import { declareUp } from './up/command.js';

/** Where `halo-server serve --dev` listens and keeps its token. */
const DEFAULT_URL = 'http://127.0.0.1:8080';
const DEFAULT_TOKEN_FILE = `./${DEV_TOKEN_FILE}`;

const COMMON_OPTIONS = [
  { name: 'url', value: 'URL', help: `Server URL (default ${DEFAULT_URL})` },
  {
    name: 'token-file',
    value: 'FILE',
    help: 'File with an admin token (default: the local server’s)',
  },
  { name: 'json', help: 'Print JSON for scripts' },
] as const satisfies ReadonlyArray<OptionSpec<string>>;

const SETUP_ADVICE =
  'setup is a command of halod: to connect a coding agent, run `halod setup CLIENT`. To write a ' +
  'new setup, run `halo init`';

const EPILOGUE = `
Run \`halo COMMAND --help\` for a command’s arguments and options.
--url, --token-file and --json can also be set with the environment variables
HALO_URL, HALO_TOKEN_FILE and HALO_JSON. A running \`halo up\` supplies the first
two, if its setup is ./halos or contains the working directory.
Exit codes: 0 success, 1 failure, 2 usage error.
`;

export async function runHalo(args: readonly string[], console: Console): Promise<number> {
  try {
    const exitStatus = { exitCode: EXIT_DONE };
    await buildProgram(console, exitStatus).parseAsync([...args], { from: 'user' });
    return exitStatus.exitCode;
  } catch (error) {
    return exitCodeFor(error, console);
  }
}

function exitCodeFor(error: unknown, console: Console): number {
  if (error instanceof CommanderError) return error.exitCode === 0 ? EXIT_DONE : EXIT_USAGE;
  if (error instanceof OutputClosed) return EXIT_DONE;
  const message = error instanceof Error ? error.message : 'failed';
  console.err(
    `halo: ${printable(message)}${error instanceof ApiError ? errorDetails(error) : ''}\n`,
  );
  return exitCodeOf(error);
}

/** The error code and request ID, with which an operator finds the request in the server's log. */
function errorDetails({ problem }: ApiError): string {
  const known = [
    problem.code,
    problem.requestId === undefined ? undefined : `request ${problem.requestId}`,
  ].filter((fact) => fact !== undefined);
  const mayPass = problem.retryable === true && !isFullDiskCondition(problem.condition);
  const hint = mayPass ? '; retrying may help' : '';
  return known.length === 0 ? '' : ` (${printable(known.join(', '))})${hint}`;
}

const STATUS: CommandSpec = {
  usage: 'status',
  description: 'Show status and problems; fail if not ready, or if the audit log is broken',
  prepare: () => showStatus,
};

/** The exit code of a command that did not throw. */
interface ExitStatus {
  exitCode: number;
}

const specs = new WeakMap<Command, CommandSpec>();

function buildProgram(console: Console, exitStatus: ExitStatus): Command {
  const program = applyConsole(new Command('halo'), console)
    .description('Manage a running Halos server.')
    .version(packageVersion())
    .addHelpText('after', EPILOGUE);
  const setExitCode = (exitCode: number): void => {
    exitStatus.exitCode = exitCode;
  };
  declareInit(program, console, setExitCode);
  declareUp(program, console, setExitCode);
  declareBackup(program, console, setExitCode);
  declareMove(program, console, setExitCode);
  declareChart(program, console);
  const commands = [
    STATUS,
    ...Object.values(MODULE_COMMANDS).flat(),
    POLICY_COMMANDS,
    PRICE_COMMANDS,
    CHAOS_COMMAND,
  ];
  for (const one of commands) {
    if (!('commands' in one)) {
      addCommand(program, one, console, exitStatus);
      continue;
    }
    const group = program
      .command(one.name)
      .description(one.description)
      .copyInheritedSettings(program);
    for (const spec of one.commands) addCommand(group, spec, console, exitStatus);
    if (one.name !== 'audit') continue;
    const verify = group.command('verify').copyInheritedSettings(group);
    declareVerify(verify, console, { isTerminal: console.isTerminal === true }, setExitCode);
  }
  declareCompletion(program, console, specs);
  groupCommands(program);
  // The two programs' names differ by one letter, and `halo` has no similar command to suggest.
  program
    .command('setup', { hidden: true })
    .allowUnknownOption()
    .allowExcessArguments()
    .action(() => {
      throw new UsageError(SETUP_ADVICE);
    });
  return program;
}

/** Declares a command, whose action validates its input, runs it, and prints its result. */
function addCommand(
  parent: Command,
  spec: CommandSpec,
  console: Console,
  exitStatus: ExitStatus,
): void {
  const command = parent
    .command(spec.usage, { isDefault: spec.isDefault ?? false })
    .description(spec.description)
    .copyInheritedSettings(parent);
  if (spec.alias !== undefined) command.alias(spec.alias);
  specs.set(command, spec);
  declareOptions(command, spec.options ?? []);
  declareOptions(command, globalOptionsFor(spec));
  // Otherwise a mistyped subcommand is reported as an excess argument of the default one.
  if (spec.isDefault === true) command.allowExcessArguments();
  command.action(async () => {
    if (spec.isDefault === true) rejectExtraArguments(parent, command);
    rejectEmptyArguments(command);
    const common = gatherOptions(command, COMMON_OPTIONS, console.environment);
    const given = gatherOptions(command, spec.options ?? [], {});
    setListingHeight(given.text('limit') === undefined ? console.rows : undefined);
    const isJson = common.on('json');
    const work = spec.prepare({ words: command.args, given });
    const shown = await withProgress(console, (erasing, progress) => {
      const output = outputTo(erasing, isJson, isJson ? () => undefined : progress);
      if (!(work instanceof Offline))
        return callServer(work, serverOptions(common, erasing), output);
      return withKeepAlive(() =>
        work.run(
          output,
          () => readUrl(common),
          () => openNamedServer(common),
        ),
      );
    });
    if (shown)
      console.out(isJson ? `${JSON.stringify(shown.value)}\n` : readableText(shown, console));
    if (shown?.hasFailed === true) exitStatus.exitCode = EXIT_FAILED;
  });
}

function rejectExtraArguments(group: Command, { args: [word], parent }: Command): void {
  if (word === undefined) return;
  const names = group.commands.map((command) => command.name());
  throw new UsageError(
    parent?.args[0] === word
      ? `\`halo ${group.name()}\` has no command ${word}; use one of ${names.join(', ')}`
      : `unexpected argument ${word}`,
  );
}

/** Rejects an empty argument, which is usually `"$ID"` with the variable unset. */
function rejectEmptyArguments({ registeredArguments, args }: Command): void {
  const empty = registeredArguments.find(
    (one, index) => one.required && args[index]?.trim() === '',
  );
  if (empty !== undefined) throw new UsageError(`<${empty.name()}> is empty`);
}

async function callServer(
  work: ServerCommand,
  options: ApiOptions,
  output: Output,
): Promise<CommandOutput | undefined> {
  const api = await Api.open(options);
  if (await othersCanRead(options.tokenFile)) {
    output.err(`halo: ${options.tokenFile} is readable by other users: run chmod 600 on it\n`);
  }
  output.progress('Waiting for the server');
  return work(api, output);
}

/** Keeps the process alive, because the timers and ports that `work` starts do not. */
async function withKeepAlive<T>(work: () => Promise<T>): Promise<T> {
  using _alive = keepProcessAlive();
  return await work();
}

function readableText({ text, sentence }: CommandOutput, { columns }: Console): string {
  return sentence === undefined || columns === undefined ? text : paragraphText(sentence);
}

function outputTo(console: Console, isJson: boolean, progress: ShowProgress): Output {
  return {
    isJson,
    progress,
    isTerminal: console.isTerminal === true,
    ...(console.confirm === undefined ? {} : { confirm: console.confirm }),
    err: (text) => console.err(text),
    write: async (text) => {
      console.out(text);
      if ((await console.drained?.()) === false) throw new OutputClosed();
    },
  };
}

function globalOptionsFor({ tokenHelp }: CommandSpec): ReadonlyArray<OptionSpec<string>> {
  if (tokenHelp === undefined) return COMMON_OPTIONS;
  return COMMON_OPTIONS.map((option) =>
    option.name === 'token-file' ? { ...option, help: tokenHelp } : option,
  );
}

async function openNamedServer(
  given: GivenOptions<'url' | 'token-file' | 'json'>,
): Promise<Api | undefined> {
  const isNamed =
    (given.text('url') ?? given.text('token-file') ?? findLocalServer()) !== undefined;
  return isNamed ? Api.open(readApiOptions(given)) : undefined;
}

/**
 * Returns the local server's token file if `url` is that server. A token that the user did not name
 * is sent only to the server that it belongs to.
 */
function defaultTokenFile(url: string): string | undefined {
  const local = findLocalServer();
  const origin = url.replace(/\/$/, '').replace('//localhost:', '//127.0.0.1:');
  if (url === local?.url || origin === local?.url) return local?.adminTokenFile;
  const devServerUrl = findDevServerUrl() ?? DEFAULT_URL;
  return url === devServerUrl || origin === devServerUrl ? DEFAULT_TOKEN_FILE : undefined;
}

function readUrl(given: GivenOptions<'url' | 'token-file' | 'json'>): string {
  const ofDefaultToken = given.text('token-file') === undefined ? findDevServerUrl() : undefined;
  const url = given.text('url') ?? findLocalServer()?.url ?? ofDefaultToken ?? DEFAULT_URL;
  if (!/^https?:\/\/[^\s/@?#]+\/?$/.test(url)) {
    throw new UsageError(`${given.origin('url')} must be a URL such as ${DEFAULT_URL}`);
  }
  return url;
}

/**
 * Throws unless `halo up` runs. Without a token file, an error about the development server's
 * token would point the wrong way.
 */
function requireLocalServer(): void {
  if (findLocalServer() !== undefined) return;
  const setup = findSetupDirectory();
  throw new ApiError(
    setup === undefined
      ? 'found no setup of this account here: run this command inside the directory that ' +
          '`halo init` wrote, or specify a server with --url and its admin token with --token-file'
      : `this account runs no \`halo up\` for ${setup}, or it is still starting: start it, use ` +
          'the account that runs it, or specify --url and --token-file',
  );
}

/** Returns the options of a command's calls, and warns if they go to an unexpected server. */
function serverOptions(
  given: GivenOptions<'url' | 'token-file' | 'json'>,
  console: Console,
): ApiOptions {
  const options = readApiOptions(given);
  const { url } = options;
  const local = given.origin('url') === 'HALO_URL' ? findLocalServer() : undefined;
  // The demo sets these variables. A kill would then succeed there, and stop no real agent.
  if (local !== undefined && isLoopbackUrl(url) && new URL(url).port !== new URL(local.url).port) {
    console.err(
      `halo: warning: HALO_URL names ${url}, such as a demo, and not the \`halo up\` that runs ` +
        `here at ${local.url}. For that one, run: unset HALO_URL HALO_TOKEN_FILE\n`,
    );
  }
  return { ...options, ignoredProxyNote: ignoredProxyNote(console.environment) };
}

function readApiOptions(given: GivenOptions<'url' | 'token-file' | 'json'>): ApiOptions {
  const url = readUrl(given);
  const tokenFile = given.text('token-file') ?? defaultTokenFile(url);
  if (tokenFile === undefined) {
    throw new UsageError(
      `${given.origin('url')} names another server: specify its token with --token-file`,
    );
  }
  if (given.text('token-file') === undefined && !existsSync(tokenFile)) requireLocalServer();
  const origin = given.origin('token-file');
  return {
    url,
    tokenFile: parsePath(origin, tokenFile),
    ...(origin.startsWith('--') ? {} : { tokenVariable: origin }),
  };
}
