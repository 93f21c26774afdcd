/** The command line of `halo-gateway`: `init`, `check`, `serve` and `demo`. */
import { existsSync } from 'node:fs';
import { join, relative } from 'node:path';
import { Command } from 'commander';
import { DEFAULT_SETUP_DIR, findSetupDirectory } from '#command-line/api/local-server.js';
import {
  declareOptions,
  type GivenOptions,
  gatherOptions,
  type OptionSpec,
} from '#command-line/options/option-table.js';
import { applyConsole, type Console } from '#command-line/program/console.js';
import { runProgram } from '#command-line/program/run-program.js';
import { packageVersion } from '#command-line/program/version.js';
import { type Clock, systemClock } from '#runtime/time/clock.js';
import { CONFIG_OPTION, GATEWAY_OPTIONS, readConfigPath, readGatewayOptions } from '../options.js';
import { INIT_OPTIONS, init } from './init.js';

const EPILOGUE = `
Every option can also be set as an environment variable, such as
HALO_CONFIG_FILE for --config-file. Secrets are read only from files.
Exit codes: 0 success, 1 failure, 2 usage error.
`;

const CHECK_OPTIONS = [
  CONFIG_OPTION,
  { name: 'connect', help: 'Also test each provider and MCP server with a free request' },
  {
    name: 'call',
    help: 'Like --connect, but with a tiny billed call as Claude Code or Codex sends it',
  },
];

/** Runs a command, and resolves with its exit code. `clock` times the calls of `serve`. */
export function runHaloGateway(
  args: readonly string[],
  console: Console,
  clock: Clock = systemClock,
): Promise<number> {
  return runProgram(
    (output, setExitCode) => buildProgram(output, setExitCode, clock),
    args,
    console,
  );
}

function buildProgram(
  console: Console,
  setExitCode: (exitCode: number) => void,
  clock: Clock,
): Command {
  const program = applyConsole(new Command('halo-gateway'), console)
    .description('Apply kills, budgets and policies to model calls, MCP tools and egress.')
    .version(packageVersion())
    .addHelpText('afterAll', EPILOGUE);
  const declare = (
    name: string,
    description: string,
    options: ReadonlyArray<OptionSpec<string>>,
    run: (given: GivenOptions<string>, console: Console) => Promise<void>,
  ): void => {
    const command = program.command(name).description(description).copyInheritedSettings(program);
    declareOptions(command, options);
    command.action(() => run(gatherOptions(command, options, console.environment), console));
  };
  declare('init', 'Write a configuration, prices and an example policy', INIT_OPTIONS, init);
  declare('check', 'Validate the configuration, keys and prices', CHECK_OPTIONS, check);
  declare('serve', 'Run the gateway', GATEWAY_OPTIONS, async (given) =>
    setExitCode(await serve(given, clock)),
  );
  declare('demo', 'Show a call, a full budget, a kill and a tool approval', [], async () => {
    const { runDemo } = await import('./demo.js');
    await runDemo(console);
  });
  return program;
}

async function serve(given: GivenOptions<string>, clock: Clock): Promise<number> {
  const options = readGatewayOptions(given);
  const { runService } = await import('#startup/run-service.js');
  const { STOP_EXTRA_MS } = await import('../gateway.js');
  const { GatewayService } = await import('../gateway-service.js');
  const shutdownGraceMs = options.shutdownGraceMs + STOP_EXTRA_MS;
  return runService(
    { ...options, shutdownGraceMs },
    (log) => new GatewayService(options, log, clock),
  );
}

/** Returns the file to check. Like `halo` commands, it finds the working directory's setup. */
function fileToCheck(given: GivenOptions<string>): string {
  const path = readConfigPath(given);
  if (given.text(CONFIG_OPTION.name) !== undefined || existsSync(path)) return path;
  const inSetup = join(findSetupDirectory() ?? DEFAULT_SETUP_DIR, path);
  if (existsSync(inSetup)) return relative('.', inSetup);
  throw new Error(
    `found no ${path} here: run this command inside the directory that \`halo init\` wrote, or ` +
      'specify the file with --config-file',
  );
}

async function check(given: GivenOptions<string>, console: Console): Promise<void> {
  const { readGatewayConfig } = await import('../config/config.js');
  const path = fileToCheck(given);
  const config = await readGatewayConfig(path);
  const { models, mcp, budgets, warnings } = config;
  for (const warning of warnings) console.err(`warning: ${warning}\n`);
  const listed = (names: readonly string[]): string => names.join(', ') || 'none';
  const own = budgets.map(({ name, unit, per }) => `${name} (${unit} per ${per})`);
  console.out(
    `${path} is valid.\n` +
      `models   ${listed([...new Set(models.declared.map(({ name }) => name))])}\n` +
      `mcp      ${listed(mcp.servers.map(({ name }) => name))}\n` +
      `budgets  ${own.join(', ') || 'none of its own; those of the server’s budgets.yaml apply'}\n`,
  );
  const isReal = given.on('call');
  if (!given.on('connect') && !isReal) return;
  const { checkConnections, findingsText } = await import('../clouds/connection-check.js');
  const findings = await checkConnections(config, systemClock, isReal);
  console.out(findingsText(findings));
  const failed = findings.filter(({ result }) => result === 'failed').map(({ name }) => name);
  if (failed.length > 0) throw new Error(`cannot use ${listed(failed)}`);
}
