/** The flags of `halo-shadow serve`, and their parsing. */

import type { GivenOptions, OptionSpec } from '#command-line/options/option-table.js';
import {
  type ListenAddress,
  parseChoice,
  parseDurationMs,
  parseListenAddress,
  readPath,
} from '#command-line/options/option-values.js';
import { UsageError } from '#command-line/program/exit-codes.js';
import { FRONT_CHOICES, type FrontChoice } from '#http/front/choose-front.js';
import {
  BACKEND_OPTIONS,
  type BackendOptions,
  LOG_LEVELS,
  type LogLevel,
  readBackend,
} from '#startup/backend-options.js';

export interface ShadowOptions {
  readonly configFile: string;
  readonly backend: BackendOptions;
  /** Created with a new token if it does not exist. */
  readonly jobTokenFile: string;
  /** If null, pairs are stored unencrypted. */
  readonly pairKeyFile: string | null;
  readonly scope: string;
  readonly follows: { readonly url: string; readonly tokenFile: string } | null;
  readonly listen: ListenAddress;
  readonly metricsListen: ListenAddress;
  readonly readyFile: string | null;
  readonly front: FrontChoice;
  readonly uWebSocketsDir: string | undefined;
  readonly shutdownGraceMs: number;
  readonly logLevel: LogLevel;
}

export const SHADOW_LISTEN_DEFAULT = '127.0.0.1:8090';
const DEFAULT_METRICS_LISTEN = '127.0.0.1:9465';
const FREE_METRICS_LISTEN = '127.0.0.1:0';
const DEFAULT_SCOPE = 'halo-shadow';
const GRACE_BOUNDS = { minMs: 0, maxMs: 300_000 };

const SHADOW_TRAFFIC = 'Shadow traffic:';
const LISTENING = 'Network:';
const RUNNING = 'Runtime:';

export const SCOPE_OPTION = {
  name: 'budget-scope',
  value: 'NAME',
  group: SHADOW_TRAFFIC,
  help: `Budget name; a new name starts a fresh budget (default ${DEFAULT_SCOPE})`,
} as const satisfies OptionSpec<string>;
export const CONFIG_OPTION = {
  name: 'config-file',
  value: 'FILE',
  group: SHADOW_TRAFFIC,
  help: 'YAML or JSON file with the candidates, their prices and the limit (required)',
} as const satisfies OptionSpec<string>;

export const SHADOW_OPTIONS = [
  CONFIG_OPTION,
  {
    name: 'job-token-file',
    value: 'FILE',
    group: SHADOW_TRAFFIC,
    help:
      'Tokens allowed to submit jobs, one token or name:token per line; created if missing ' +
      '(required)',
  },
  {
    name: 'pair-key-file',
    value: 'FILE',
    group: SHADOW_TRAFFIC,
    help: 'Keys that encrypt pairs: one 32-byte base64 or hex key per line, newest first',
  },
  SCOPE_OPTION,
  {
    name: 'server-url',
    value: 'URL',
    group: SHADOW_TRAFFIC,
    help: 'URL of the Halos server whose kill list to follow',
  },
  {
    name: 'gateway-token-file',
    value: 'FILE',
    group: SHADOW_TRAFFIC,
    help: 'File with a gateway token for that server',
  },
  ...BACKEND_OPTIONS,
  {
    name: 'listen',
    value: 'HOST:PORT',
    group: LISTENING,
    help: `Address that accepts jobs (default ${SHADOW_LISTEN_DEFAULT}; port 0 picks a free port)`,
  },
  {
    name: 'metrics-listen',
    value: 'HOST:PORT',
    group: LISTENING,
    help:
      `Address that serves /metrics (default ${DEFAULT_METRICS_LISTEN}; port 0 if --listen uses ` +
      'port 0)',
  },
  {
    name: 'ready-file',
    value: 'FILE',
    group: LISTENING,
    help: 'JSON file with the PID and addresses, written when ready and removed at exit',
  },
  {
    name: 'front',
    value: 'KIND',
    group: RUNNING,
    help: 'HTTP front end: native, portable (any platform, slower) or auto (default)',
  },
  {
    name: 'uwebsockets-dir',
    value: 'DIR',
    group: RUNNING,
    help: 'Your own copy of uWebSockets.js, for the native front end (default: the bundled one)',
  },
  {
    name: 'shutdown-grace',
    value: 'DURATION',
    group: RUNNING,
    help: 'Maximum time that shutdown waits for calls in flight (default 8s)',
  },
  {
    name: 'log-level',
    value: 'LEVEL',
    group: RUNNING,
    help: `Log level: ${LOG_LEVELS.join(', ')} (default info)`,
  },
] as const satisfies ReadonlyArray<OptionSpec<string>>;

type Given = GivenOptions<(typeof SHADOW_OPTIONS)[number]['name']>;

export function readShadowOptions(given: Given): ShadowOptions {
  const listen = parseListenAddress(
    given.origin('listen'),
    given.text('listen') ?? SHADOW_LISTEN_DEFAULT,
  );
  const metricsDefault = listen.port === 0 ? FREE_METRICS_LISTEN : DEFAULT_METRICS_LISTEN;
  const metrics = given.text('metrics-listen') ?? metricsDefault;
  const jobTokenFile = readPath(given, 'job-token-file');
  if (jobTokenFile === undefined) {
    throw new UsageError(
      'specify --job-token-file FILE to authenticate jobs; the file is created if missing',
    );
  }
  return {
    configFile: readConfigFile(given),
    backend: readBackend(given, { hint: 'run `halo-shadow demo` to try it out' }),
    jobTokenFile,
    pairKeyFile: readPath(given, 'pair-key-file') ?? null,
    scope: readScope(given),
    follows: readFollows(given),
    listen,
    metricsListen: parseListenAddress(given.origin('metrics-listen'), metrics),
    readyFile: readPath(given, 'ready-file') ?? null,
    front: parseChoice(given.origin('front'), given.text('front') ?? 'auto', FRONT_CHOICES),
    uWebSocketsDir: readPath(given, 'uwebsockets-dir'),
    shutdownGraceMs: parseDurationMs(
      given.origin('shutdown-grace'),
      given.text('shutdown-grace') ?? '8s',
      GRACE_BOUNDS,
    ),
    logLevel: parseChoice(given.origin('log-level'), given.text('log-level') ?? 'info', LOG_LEVELS),
  };
}

function readConfigFile(given: GivenOptions<'config-file'>): string {
  const path = readPath(given, 'config-file');
  if (path !== undefined) return path;
  throw new UsageError('specify --config-file FILE, which defines the candidates and the limit');
}

export function readScope(given: GivenOptions<'budget-scope'>): string {
  const scope = given.text('budget-scope') ?? DEFAULT_SCOPE;
  if (/^[\x21-\x7e]{1,100}$/.test(scope)) return scope;
  throw new UsageError(
    `${given.origin('budget-scope')} must be 1 to 100 letters, digits or symbols`,
  );
}

function readFollows(given: Given): ShadowOptions['follows'] {
  const url = given.text('server-url');
  const tokenFile = readPath(given, 'gateway-token-file');
  if (url === undefined && tokenFile === undefined) return null;
  if (url === undefined || tokenFile === undefined) {
    throw new UsageError('--server-url and --gateway-token-file must be used together');
  }
  if (/^https?:\/\/[^\s/?#@]+\/?$/.test(url)) return { url, tokenFile };
  throw new UsageError(`${given.origin('server-url')} must be a URL such as https://halos.example`);
}
