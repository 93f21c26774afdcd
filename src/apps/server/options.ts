/**
 * Parses the options of `halo-server serve` into one complete, consistent value, or throws a
 * `UsageError`. Pure: files are read later.
 */

import { join } from 'node:path';
import { policyDirectoryOf } from '#command-line/files/setup-policy.js';
import { CHECKPOINTS_NAME, SIGNING_KEY_NAME } from '#command-line/options/data-location.js';
import { SECRETS_GROUP } from '#command-line/options/module-options.js';
import type { GivenOptions, OptionSpec } from '#command-line/options/option-table.js';
import {
  type ListenAddress,
  parseChoice,
  parseDurationMs,
  parseListenAddress,
  parseNetworks,
  parseWholeNumber,
  readPath,
} from '#command-line/options/option-values.js';
import {
  OUTBOUND_OPTIONS,
  type OutboundChoices,
  readOutboundOptions,
} from '#command-line/options/outbound-options.js';
import { PUBLIC_URL_OPTION, readPublicUrl } from '#command-line/options/public-url.js';
import { UsageError } from '#command-line/program/exit-codes.js';
import { FRONT_CHOICES, type FrontChoice } from '#http/front/choose-front.js';
import { LEASE_TTL_MAX_MS, LEASE_TTL_MIN_MS } from '#runtime/leases/lease.js';
import {
  BACKEND_OPTIONS,
  type BackendOptions,
  LOG_LEVELS,
  type LogLevel,
  readBackend,
} from '#startup/backend-options.js';
import type { DailyBackups } from './backup-status.js';
import { MODULE_OPTIONS, type ParsedModuleOptions } from './module-options.js';

export interface ServeOptions {
  /** Prints the welcome banner. */
  readonly dev: boolean;
  /** Set by `halo-server demo`; no option controls it. */
  readonly demo?: boolean;
  readonly listen: ListenAddress;
  readonly metricsListen: ListenAddress;
  /** The browser-facing origin, such as `https://halo.example.com`. Null: the listen address. */
  readonly publicUrl: string | null;
  readonly backend: BackendOptions;
  /** Created with a new token if it does not exist. */
  readonly adminTokenFile: string;
  /** Also created if missing. If null, no SCIM client can authenticate. */
  readonly scimTokenFile: string | null;
  readonly signingKeyFile: string;
  /** Where this replica stores the audit log checkpoints that it has published. */
  readonly checkpointFile: string;
  /** The policy directory. If null, every decision is `deny`. */
  readonly policyDir: string | null;
  /** Where the validated policy is saved for the next start. `halo up` sets it. */
  readonly savedPolicyFile?: string;
  /** Set by `halo up` with the file backend. */
  readonly dailyBackups?: DailyBackups | undefined;
  readonly modules: ParsedModuleOptions;
  readonly outbound: OutboundChoices;
  /** If null, derived from the number of cores. */
  readonly frontThreads: number | null;
  readonly actorThreads: number | null;
  readonly front: FrontChoice;
  readonly uWebSocketsDir: string | undefined;
  /** CIDR networks whose forwarded client addresses are trusted. */
  readonly trustedProxies: readonly string[];
  /** How long a lease outlives its holder. */
  readonly leaseTtlMs: number;
  readonly shutdownGraceMs: number;
  readonly logLevel: LogLevel;
  /** Written once `/readyz` returns 200. */
  readonly readyFile: string | null;
}

const DEV_DATA_DIR = './.halos';
const DEFAULT_LISTEN = '127.0.0.1:8080';
/** The default port of OpenTelemetry's Prometheus exporters. */
const DEFAULT_METRICS_LISTEN = '127.0.0.1:9464';
const FREE_METRICS_LISTEN = '127.0.0.1:0';
export const ADMIN_TOKEN_NAME = 'admin-token';

/** Orchestrators wait 30 s by default, and rarely more than 5 minutes. */
const SHUTDOWN_GRACE_BOUNDS = { minMs: 0, maxMs: 300_000 };
const LEASE_TTL_BOUNDS = { minMs: LEASE_TTL_MIN_MS, maxMs: LEASE_TTL_MAX_MS };
const THREAD_BOUNDS = { min: 1, max: 64 };
const LISTENING = 'Network:';
const RUNNING = 'Runtime:';

/**
 * The options of `serve`. This table defines the help text, the flags and the environment
 * variables.
 */
export const SERVE_OPTIONS = [
  {
    name: 'dev',
    group: LISTENING,
    help: 'Development mode: store data in ./.halos, and generate keys and an admin token there',
  },
  {
    name: 'listen',
    value: 'HOST:PORT',
    group: LISTENING,
    help: `Address for API clients (default ${DEFAULT_LISTEN}; port 0 picks a free port)`,
  },
  {
    name: 'metrics-listen',
    value: 'HOST:PORT',
    group: LISTENING,
    help:
      `Address for /metrics (default ${DEFAULT_METRICS_LISTEN}; port ` +
      '0 if --listen uses port 0)',
  },
  {
    name: 'trusted-proxies',
    value: 'CIDR,…',
    group: LISTENING,
    help: 'Networks whose Forwarded and X-Forwarded-For headers are trusted (default none)',
  },
  {
    name: 'ready-file',
    value: 'FILE',
    group: LISTENING,
    help: 'JSON file with the pid and addresses, written when ready and removed at exit',
  },
  ...BACKEND_OPTIONS,
  {
    name: 'admin-token-file',
    value: 'FILE',
    group: SECRETS_GROUP,
    help:
      'Admin tokens, one token or name:token per line; created if missing (default ' +
      `DIR/${ADMIN_TOKEN_NAME})`,
  },
  {
    name: 'scim-token-file',
    value: 'FILE',
    group: SECRETS_GROUP,
    help: 'SCIM client tokens, in the same format as admin tokens; created if missing',
  },
  {
    name: 'signing-key-file',
    value: 'FILE',
    group: SECRETS_GROUP,
    help:
      'Ed25519 audit log signing key as PKCS 8 PEM; required with a database (default ' +
      `DIR/${SIGNING_KEY_NAME})`,
  },
  {
    name: 'checkpoint-file',
    value: 'FILE',
    group: SECRETS_GROUP,
    help: `Audit log checkpoints that this replica has published (default DIR/${CHECKPOINTS_NAME})`,
  },
  {
    name: 'policy-dir',
    value: 'DIR',
    group: SECRETS_GROUP,
    help:
      'Directory with *.cedar, schema.cedarschema and halos.yaml; without it, every decision is ' +
      'deny',
  },
  PUBLIC_URL_OPTION,
  ...MODULE_OPTIONS.flags,
  ...OUTBOUND_OPTIONS,
  {
    name: 'front-threads',
    value: 'N',
    group: RUNNING,
    help: 'Number of HTTP threads (default: based on CPU cores)',
  },
  {
    name: 'front',
    value: 'KIND',
    group: RUNNING,
    help: 'HTTP implementation: native, portable (any platform, slower), or auto (default)',
  },
  {
    name: 'uwebsockets-dir',
    value: 'DIR',
    group: RUNNING,
    help: 'Your own copy of uWebSockets.js, for the native front end (default: the bundled one)',
  },
  {
    name: 'actor-threads',
    value: 'N',
    group: RUNNING,
    help: 'Number of actor threads (default: based on CPU cores)',
  },
  {
    name: 'lease-ttl',
    value: 'DURATION',
    group: RUNNING,
    help: 'How long a failed leader keeps its lease, 1s to 5m (default 15s)',
  },
  {
    name: 'shutdown-grace',
    value: 'DURATION',
    group: RUNNING,
    help: 'Maximum time that shutdown waits for in-flight requests (default 8s)',
  },
  {
    name: 'log-level',
    value: 'LEVEL',
    group: RUNNING,
    help: `${LOG_LEVELS.join(', ')} (default info; warn with --dev on a terminal)`,
  },
] as const satisfies ReadonlyArray<OptionSpec<string>>;

export type ServeOptionName = (typeof SERVE_OPTIONS)[number]['name'];

type Given = GivenOptions<ServeOptionName>;

export function readServeOptions(given: Given): ServeOptions {
  const devMode = { origin: given.origin('dev'), dataDir: DEV_DATA_DIR };
  const trial = { hint: '--dev for a trial', ...(given.on('dev') ? { devMode } : {}) };
  const backend = readBackend(given, trial);
  const listen = parseListenAddress(given.origin('listen'), given.text('listen') ?? DEFAULT_LISTEN);
  const metricsDefault = listen.port === 0 ? FREE_METRICS_LISTEN : DEFAULT_METRICS_LISTEN;
  const metricsListen = parseListenAddress(
    given.origin('metrics-listen'),
    given.text('metrics-listen') ?? metricsDefault,
  );
  if (
    listen.port !== 0 &&
    listen.port === metricsListen.port &&
    listen.host === metricsListen.host
  ) {
    const names = `${given.origin('listen')} and ${given.origin('metrics-listen')}`;
    throw new UsageError(`${names} cannot use the same port`);
  }
  const dev = given.on('dev');
  const secrets = readSecrets(given, backend);
  const publicUrl = readPublicUrl(given);
  const dataDir = backend.kind === 'file' ? backend.dataDir : undefined;
  return {
    dev,
    listen,
    metricsListen,
    publicUrl,
    backend,
    ...secrets,
    scimTokenFile: readPath(given, 'scim-token-file') ?? null,
    policyDir: readPolicyDir(given),
    modules: MODULE_OPTIONS.parse(given, { dev, listen, publicUrl, dataDir }),
    outbound: readOutboundOptions(given),
    frontThreads: readThreads(given, 'front-threads'),
    actorThreads: readThreads(given, 'actor-threads'),
    front: parseChoice(given.origin('front'), given.text('front') ?? 'auto', FRONT_CHOICES),
    uWebSocketsDir: readPath(given, 'uwebsockets-dir'),
    trustedProxies: readNetworks(given),
    leaseTtlMs: readDuration(given, 'lease-ttl', '15s', LEASE_TTL_BOUNDS),
    shutdownGraceMs: readDuration(given, 'shutdown-grace', '8s', SHUTDOWN_GRACE_BOUNDS),
    logLevel: parseChoice(given.origin('log-level'), given.text('log-level') ?? 'info', LOG_LEVELS),
    readyFile: readPath(given, 'ready-file') ?? null,
  };
}

function readSecrets(
  given: Given,
  backend: ServeOptions['backend'],
): Pick<ServeOptions, 'adminTokenFile' | 'signingKeyFile' | 'checkpointFile'> {
  const adminTokenFile = readPath(given, 'admin-token-file');
  const signingKeyFile = readPath(given, 'signing-key-file');
  const checkpointFile = readPath(given, 'checkpoint-file');
  if (backend.kind === 'file') {
    return {
      adminTokenFile: adminTokenFile ?? join(backend.dataDir, ADMIN_TOKEN_NAME),
      signingKeyFile: signingKeyFile ?? join(backend.dataDir, SIGNING_KEY_NAME),
      checkpointFile: checkpointFile ?? join(backend.dataDir, CHECKPOINTS_NAME),
    };
  }
  if (signingKeyFile === undefined) {
    throw new UsageError(
      'PostgreSQL requires --signing-key-file: all replicas must sign with the same key',
    );
  }
  if (adminTokenFile === undefined) {
    throw new UsageError(
      'PostgreSQL requires --admin-token-file: all replicas must accept the same tokens',
    );
  }
  return {
    adminTokenFile,
    signingKeyFile,
    checkpointFile: checkpointFile ?? `${signingKeyFile}.${CHECKPOINTS_NAME}`,
  };
}

function readThreads(given: Given, name: ServeOptionName): number | null {
  const text = given.text(name);
  return text === undefined ? null : parseWholeNumber(given.origin(name), text, THREAD_BOUNDS);
}

function readNetworks(given: Given): readonly string[] {
  const text = given.text('trusted-proxies');
  return text === undefined ? [] : parseNetworks(given.origin('trusted-proxies'), text);
}

function readDuration(
  given: Given,
  name: ServeOptionName,
  fallback: string,
  bounds: { readonly minMs: number; readonly maxMs: number },
): number {
  return parseDurationMs(given.origin(name), given.text(name) ?? fallback, bounds);
}

function readPolicyDir(given: GivenOptions<string>): string | null {
  const path = readPath(given, 'policy-dir');
  return path === undefined ? null : policyDirectoryOf(path);
}
