/**
 * Reads the options of `halo up`, and derives those of its server and its gateway. A flag takes
 * precedence over the environment, and that over the setup's `server.env`.
 */
import { existsSync, statSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { isatty } from 'node:tty';
import { Command } from 'commander';
import { type GatewayOptions, readGatewayOptions } from '#apps/gateway/options.js';
import { BACKUP_STATUS_FILE, type DailyBackups } from '#apps/server/backup-status.js';
import { readServeOptions, SERVE_OPTIONS, type ServeOptions } from '#apps/server/options.js';
import {
  DEFAULT_SETUP_DIR,
  ENVIRONMENT_FILE,
  findSetupDirectory,
} from '#command-line/api/local-server.js';
import { EnvironmentFileError, readAssignments } from '#command-line/files/environment-file.js';
import { readText, whyUnreadable } from '#command-line/files/private-file.js';
import {
  declareOptions,
  environmentName,
  type GivenOptions,
  gatherOptions,
} from '#command-line/options/option-table.js';
import type { Console } from '#command-line/program/console.js';
import { UsageError } from '#command-line/program/exit-codes.js';
import { systemClock } from '#runtime/time/clock.js';
import { UP_OPTIONS } from './flags.js';

const SPECS = [
  ...SERVE_OPTIONS,
  { name: 'gateway-listen', value: 'HOST:PORT', help: '' },
  { name: 'egress-listen', value: 'HOST:PORT', help: '' },
  { name: 'expect-backups', help: '' },
];
/**
 * The default grace period. No other gateway takes new calls meanwhile, so a longer one is opt-in.
 */
const LONE_GATEWAY_GRACE = '25s';
const VARIABLES = new Set(SPECS.map(({ name }) => environmentName(name)));
const FLAG = /(?<=^|[\s`(])--([a-z][a-z-]*)/g;
/** What replaces the variables with which other programs are given a proxy or a private CA. */
const REPLACEMENTS = [
  [/^(https?|all)_proxy$/i, 'set HALO_OUTBOUND_PROXY, and for the gateway, proxy in gateway.yaml'],
  [/^no_proxy$/i, 'set HALO_OUTBOUND_NO_PROXY'],
  [
    /^(NODE_EXTRA_CA_CERTS|SSL_CERT_FILE)$/,
    'set HALO_OUTBOUND_CA_FILE, and for the gateway, NODE_EXTRA_CA_CERTS in the environment of ' +
      'halo up',
  ],
] as const;

export interface UpOptions {
  /** Absolute. */
  readonly directory: string;
  readonly server: ServeOptions;
  /** The server's URL is known only once it listens. */
  readonly gateway: Omit<GatewayOptions, 'serverUrls'>;
  /** The files and directories that options name, by option. */
  readonly paths: Readonly<Record<string, string>>;
  readonly readyFile: string | null;
  /** Whether the setup has run before, and `--new-storage` is not given. */
  readonly needsData: boolean;
}

/** The directory that the user named, or else the setup of the working one, or else `./halos`. */
export function setupPath(named: string | undefined): string {
  if (named !== undefined) return named;
  const found = findSetupDirectory();
  // A `./halos` that is not a setup yet is still the default, as for a restore.
  if (found === undefined || existsSync(DEFAULT_SETUP_DIR)) return DEFAULT_SETUP_DIR;
  return relative('.', found) || '.';
}

/**
 * Rewrites a message of the server for a setup: an option that `halo up` lacks becomes its variable
 * in `server.env`.
 */
export function withSetupVariables(message: string, directory: string): string {
  const rewritten = message.replace(FLAG, (flag, name: string) => {
    const variable = environmentName(name);
    const isOwnOption = UP_OPTIONS.some((option) => option.name === name);
    return VARIABLES.has(variable) && !isOwnOption ? variable : flag;
  });
  if (rewritten === message) return message;
  const file = join(directory, ENVIRONMENT_FILE);
  return `${rewritten.replace(/\.$/, '')}. The variables are in ${file}.`;
}

/**
 * Reads the options of the setup at `path`. It merges flags, environment and `server.env`, parses
 * the server's options from them, and derives the gateway's, whose files have fixed places in the
 * setup. `file` can be a backup's copy of `server.env`.
 */
export async function readUpOptions(
  path: string,
  flags: GivenOptions<string>,
  { environment }: Pick<Console, 'environment'>,
  file = join(path, ENVIRONMENT_FILE),
): Promise<UpOptions> {
  const directory = resolve(path);
  const set = Object.entries(environment).filter(([, value]) => value);
  const command = new Command();
  declareOptions(command, SPECS);
  const variables = gatherOptions(command, SPECS, {
    HALO_LOG_LEVEL: isatty(1) ? 'warn' : 'info',
    ...(await readEnvironmentFile(file, path, environment)),
    ...Object.fromEntries(set),
  });
  const text = (name: string) => flags.text(name) ?? variables.text(name);
  const origin = (name: string) =>
    (flags.text(name) === undefined ? variables : flags).origin(name);
  // The file backend gets dev mode, which creates missing keys and allows sign-in links.
  const usesFileBackend = text('database-url-file') === undefined;
  const on = (name: string) => (name === 'dev' ? usesFileBackend : variables.on(name));
  const server = readServerOptions({ text, origin, on }, directory);
  const gatewayValues: Readonly<Record<string, string | undefined>> = {
    'config-file': join(directory, 'gateway.yaml'),
    'server-url': 'http://127.0.0.1',
    'gateway-token-file': join(directory, 'secrets/gateway-token'),
    'usage-dir': join(directory, 'data/usage'),
    listen: text('gateway-listen') ?? (server.listen.port === 0 ? '127.0.0.1:0' : undefined),
    'egress-listen': text('egress-listen'),
    'shutdown-grace': text('shutdown-grace') ?? LONE_GATEWAY_GRACE,
    'log-level': server.logLevel,
  };
  const gateway = readGatewayOptions({
    text: (name) => gatewayValues[name],
    origin: (name) => origin(name === 'listen' ? 'gateway-listen' : name),
    on: () => false,
  });
  const { readyFile } = server;
  // The first `halo up` writes the gateway's token outside the storage. So that file shows that the
  // setup has run before, even if the storage is now missing or empty.
  const { gatewayTokenFile } = gateway;
  const firstRunMs = existsSync(gatewayTokenFile) ? statSync(gatewayTokenFile).mtimeMs : undefined;
  const needsData = !flags.on('new-storage') && firstRunMs !== undefined;
  const backups: DailyBackups = {
    statusFile: join(directory, BACKUP_STATUS_FILE),
    ...(on('expect-backups') && { expectedSinceMs: firstRunMs ?? systemClock.wallMs() }),
  };
  const paths = SPECS.flatMap(({ name }) =>
    /-(file|dir)$/.test(name) && text(name) !== undefined ? [[name, text(name)]] : [],
  );
  return {
    directory,
    paths: Object.fromEntries(paths),
    server: {
      ...server,
      dev: false,
      readyFile: null,
      dailyBackups: usesFileBackend ? backups : undefined,
    },
    gateway,
    readyFile,
    needsData,
  };
}

function readServerOptions(given: GivenOptions<string>, directory: string): ServeOptions {
  try {
    return readServeOptions(given);
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    throw new UsageError(withSetupVariables(error.message, directory));
  }
}

/**
 * Returns the variables of `server.env`, with absolute paths. Rejects one that is not an option.
 */
export async function readEnvironmentFile(
  path: string,
  directory: string,
  environment: Console['environment'],
): Promise<Record<string, string>> {
  const text = await readText(path).catch((error: unknown) => {
    const advice = 'go to your setup’s directory or name it, or run `halo init` to create a setup';
    throw new UsageError(`cannot read ${path} (${whyUnreadable(error)}): ${advice}`);
  });
  const values: Record<string, string> = {};
  try {
    for (const { line, name, value } of readAssignments(text, environment)) {
      if (!VARIABLES.has(name)) {
        const [, replacement] = REPLACEMENTS.find(([pattern]) => pattern.test(name)) ?? [];
        const advice = replacement === undefined ? '' : `: ${replacement}`;
        throw new EnvironmentFileError(line, `${name} is not an option of the server${advice}`);
      }
      values[name] = value && /_(FILE|DIR)$/.test(name) ? resolve(directory, value) : value;
    }
  } catch (error) {
    if (!(error instanceof EnvironmentFileError)) throw error;
    throw new UsageError(`${path}, line ${error.line}: ${error.message}`);
  }
  return values;
}
