/** The command-line options of `halo-gateway serve`, and their defaults. */
import type { GivenOptions, OptionSpec } from '#command-line/options/option-table.js';
import {
  type ListenAddress,
  parseChoice,
  parseDurationMs,
  parseListenAddress,
  readPath,
} from '#command-line/options/option-values.js';
import { UsageError } from '#command-line/program/exit-codes.js';
import { HOUR_MS } from '#runtime/time/units.js';
import { LOG_LEVELS, type LogLevel } from '#startup/backend-options.js';

export interface GatewayOptions {
  readonly configFile: string;
  readonly serverUrls: readonly string[];
  readonly gatewayTokenFile: string;
  readonly usageDir: string;
  readonly listen: ListenAddress;
  readonly egressListen: ListenAddress | null;
  readonly metricsListen: ListenAddress;
  readonly readyFile: string | null;
  readonly shutdownGraceMs: number;
  readonly logLevel: LogLevel;
}

/** What `init` writes, and what the other commands read by default. */
const CONFIG_FILE_DEFAULT = 'gateway.yaml';
const LISTEN_DEFAULT = '127.0.0.1:8100';
const METRICS_LISTEN_DEFAULT = '127.0.0.1:9466';
/** The default time that calls get at shutdown. A response with long thinking takes minutes. */
const GRACE_DEFAULT = '5m';
const GRACE_BOUNDS = { minMs: 0, maxMs: HOUR_MS };
const GATEWAY = 'Gateway:';
const NETWORK = 'Network:';
const RUNTIME = 'Runtime:';

export const CONFIG_OPTION = {
  name: 'config-file',
  value: 'FILE',
  group: GATEWAY,
  help: `YAML file with the providers, models and budgets (default ${CONFIG_FILE_DEFAULT})`,
} as const satisfies OptionSpec<string>;

export const GATEWAY_OPTIONS = [
  CONFIG_OPTION,
  {
    name: 'server-url',
    value: 'URL',
    group: GATEWAY,
    help: 'URL of the Halos server, or several separated by commas (required)',
  },
  {
    name: 'gateway-token-file',
    value: 'FILE',
    group: GATEWAY,
    help: 'File with a token from `halo gateway create` (required)',
  },
  {
    name: 'usage-dir',
    value: 'DIR',
    group: GATEWAY,
    help: 'Local directory that keeps usage until Halos has counted it (required)',
  },
  {
    name: 'listen',
    value: 'HOST:PORT',
    group: NETWORK,
    help: `Address for model and MCP calls (default ${LISTEN_DEFAULT}; port 0 picks a free port)`,
  },
  {
    name: 'egress-listen',
    value: 'HOST:PORT',
    group: NETWORK,
    help: 'Address of the CONNECT proxy for HTTPS_PROXY (default: no proxy)',
  },
  {
    name: 'metrics-listen',
    value: 'HOST:PORT',
    group: NETWORK,
    help:
      `Address that serves /metrics (default ${METRICS_LISTEN_DEFAULT}; port 0 if --listen uses ` +
      'port 0)',
  },
  {
    name: 'ready-file',
    value: 'FILE',
    group: NETWORK,
    help: 'JSON file with the PID and addresses, written when ready and removed at exit',
  },
  {
    name: 'shutdown-grace',
    value: 'DURATION',
    group: RUNTIME,
    help: `Time that running calls get at shutdown before they are cut (default ${GRACE_DEFAULT})`,
  },
  {
    name: 'log-level',
    value: 'LEVEL',
    group: RUNTIME,
    help: `Log level: ${LOG_LEVELS.join(', ')} (default info)`,
  },
] as const satisfies ReadonlyArray<OptionSpec<string>>;

type Given = GivenOptions<(typeof GATEWAY_OPTIONS)[number]['name']>;

export function readGatewayOptions(given: Given): GatewayOptions {
  const listen = parseListenAddress(given.origin('listen'), given.text('listen') ?? LISTEN_DEFAULT);
  const metrics =
    given.text('metrics-listen') ?? (listen.port === 0 ? '127.0.0.1:0' : METRICS_LISTEN_DEFAULT);
  const egress = given.text('egress-listen');
  const grace = given.text('shutdown-grace') ?? GRACE_DEFAULT;
  return {
    configFile: readConfigPath(given),
    serverUrls: readServerUrls(given),
    gatewayTokenFile:
      readPath(given, 'gateway-token-file') ??
      missing('--gateway-token-file FILE, with a token from `halo gateway create NAME`'),
    usageDir:
      readPath(given, 'usage-dir') ??
      missing('--usage-dir DIR, which keeps usage across outages and restarts'),
    listen,
    egressListen:
      egress === undefined ? null : parseListenAddress(given.origin('egress-listen'), egress),
    metricsListen: parseListenAddress(given.origin('metrics-listen'), metrics),
    readyFile: readPath(given, 'ready-file') ?? null,
    shutdownGraceMs: parseDurationMs(given.origin('shutdown-grace'), grace, GRACE_BOUNDS),
    logLevel: parseChoice(given.origin('log-level'), given.text('log-level') ?? 'info', LOG_LEVELS),
  };
}

export function readConfigPath(given: GivenOptions<'config-file'>): string {
  return readPath(given, 'config-file') ?? CONFIG_FILE_DEFAULT;
}

function readServerUrls(given: Given): readonly string[] {
  const text = given.text('server-url') ?? missing('--server-url URL, the Halos server');
  const urls = text.split(',').map((url) => url.trim());
  if (urls.every((url) => /^https?:\/\/[^\s/?#@]+\/?$/.test(url) && URL.canParse(url))) return urls;
  throw new UsageError(`${given.origin('server-url')} must be a URL such as https://halos.example`);
}

function missing(what: string): never {
  throw new UsageError(`specify ${what}`);
}
