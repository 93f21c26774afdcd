/**
 * The command line of `halo-server`: declares its commands, and loads each one's code only when it
 * runs.
 */
import { Command } from 'commander';
import { declareDemo } from '#apps/demo/command.js';
import {
  declareOptions,
  type GivenOptions,
  gatherOptions,
} from '#command-line/options/option-table.js';
import { parseWholeNumber } from '#command-line/options/option-values.js';
import { applyConsole, type Console } from '#command-line/program/console.js';
import { runProgram } from '#command-line/program/run-program.js';
import { packageVersion } from '#command-line/program/version.js';
import { readServeOptions, SERVE_OPTIONS } from '../options.js';
import type { ThreadOverrides } from '../threads.js';
import { declareImport } from './import/command.js';
import { MIGRATE_OPTIONS, readMigrateOptions } from './migrate/options.js';
import { declareTrimAudit } from './trim-audit/command.js';

const EPILOGUE = `
Every option can also be set in the environment, such as
HALO_LISTEN for --listen. URLs and secrets are read only from files.
A DURATION needs a unit: 500ms, 15s, 2min, 1h.
Exit codes: 0 success, 1 failure, 2 usage error, 3 rejected (schema mismatch, or
the data directory is in use).
`;

/** uWebSockets.js reads this variable without validation: `16k` becomes 16, and empty becomes 0. */
const HEADER_BYTES = 'UWS_HTTP_MAX_HEADERS_SIZE';
/** The minimum fits a credential and proxy headers; the maximum exceeds what any proxy sends. */
const HEADER_BYTES_BOUNDS = { min: 1_024, max: 1_048_576 };

function checkHeaderBytes(text: string | undefined): void {
  if (text !== undefined) parseWholeNumber(HEADER_BYTES, text, HEADER_BYTES_BOUNDS);
}

export function runHaloServer(
  args: readonly string[],
  console: Console,
  threads?: ThreadOverrides,
): Promise<number> {
  return runProgram(
    (output, setExitCode) => buildProgram(output, setExitCode, threads),
    args,
    console,
  );
}

function buildProgram(
  console: Console,
  setExitCode: (exitCode: number) => void,
  threads: ThreadOverrides | undefined,
): Command {
  const program = applyConsole(new Command('halo-server'), console)
    .description('The control plane for fleets of AI agents.')
    .version(packageVersion())
    .addHelpText('afterAll', EPILOGUE);

  const serve = program
    .command('serve')
    .description('Run a server with the file backend, or as a replica on PostgreSQL')
    .copyInheritedSettings(program);
  declareOptions(serve, SERVE_OPTIONS);
  serve.action(async () => {
    const options = readServeOptions(serveOptionsOf(serve, console));
    checkHeaderBytes(console.environment[HEADER_BYTES]);
    // Loaded lazily, so that help and migrations do not need the native HTTP library.
    const { runServe } = await import('../serve.js');
    setExitCode(await runServe(options, threads));
  });

  const migrate = program
    .command('migrate')
    .description('Migrate the database to this version’s schema')
    .copyInheritedSettings(program);
  declareOptions(migrate, MIGRATE_OPTIONS);
  migrate.action(async () => {
    const given = gatherOptions(migrate, MIGRATE_OPTIONS, console.environment);
    const options = readMigrateOptions(given);
    const { runMigrate } = await import('./migrate/migrate.js');
    setExitCode(await runMigrate(options, console));
  });
  declareTrimAudit(program, console);
  declareDemo(program, console, setExitCode);
  declareImport(program, true, console, setExitCode);
  return program;
}

/**
 * Gathers the options of `serve`. With `--dev` on a terminal, the log level defaults to `warn`,
 * because the log lines of the start would bury the banner.
 */
export function serveOptionsOf(
  serve: Command,
  { environment, columns }: Pick<Console, 'environment' | 'columns'>,
): GivenOptions<string> {
  const given = gatherOptions(serve, SERVE_OPTIONS, environment);
  if (columns === undefined || !given.on('dev') || given.text('log-level')) return given;
  return gatherOptions(serve, SERVE_OPTIONS, { ...environment, HALO_LOG_LEVEL: 'warn' });
}
