/**
 * Database connection settings: the supported URL parameters, and when TLS verification is
 * required.
 *
 * The URL is parsed here rather than by pg, whose parsing depends on environment variables and
 * interprets `sslmode` differently from PostgreSQL's own tools. Messages never quote the URL,
 * because it contains a password.
 */
import { readFileSync } from 'node:fs';
import { isIP } from 'node:net';

import ipaddr = require('ipaddr.js');

import type pg from 'pg';
import { decodeText } from '#runtime/text/decode-text.js';
import { DatabaseError } from '../database-error.js';
import { type RenewableConfig, renewableConfig } from './renewed-config.js';
import { systemRoots } from './system-roots.js';

export interface DatabaseAccess {
  /** `postgres://user:password@host:port/database?sslmode=…`, from a file. */
  readonly url: string;
  /** Allows a remote host without `sslmode=verify-full`. */
  readonly insecureTls?: boolean;
  /** The file that each URL was read from; new connections take their credentials from it. */
  readonly urlFiles?: Readonly<Record<string, string>> | undefined;
  /**
   * Multiplies the timeout for connecting and the server's timeouts on direct connections, for
   * tests that must outlast a stall. Default: 1.
   */
  readonly timeoutFactor?: number;
}

type TimeoutFactor = Pick<DatabaseAccess, 'timeoutFactor'>;

const DEFAULT_PORT = 5432;
const PORT_MAX = 65_535;
/**
 * The timeout for connecting, including TLS and authentication, or for getting a pool connection.
 */
export const CONNECT_MAX_MS = 2_000;
/** Idle time before TCP keepalive probes start. */
const KEEPALIVE_DELAY_MS = 10_000;

const PARAMETERS = new Set([
  'host',
  'port',
  'sslmode',
  'sslrootcert',
  'sslcert',
  'sslkey',
  'application_name',
  'options',
  'channel_binding',
]);
/** Unsupported libpq parameters, and the advice for each. */
const INSTEAD: ReadonlyMap<string, string> = new Map([
  ['connect_timeout', 'remove it, because Halos retries any attempt that takes longer than 2 s'],
  ['target_session_attrs', 'remove it, because Halos checks for a primary automatically'],
  ['dbname', 'put the database name after the host, as in postgres://user@host/database'],
  ['user', 'put the user before the host, as in postgres://user@host/database'],
  ['password', 'put the password before the host, as in postgres://user:password@host/database'],
]);
/** Matches a host list after the user, as in `u@h1:5432,h2:5432/database`. */
const SEVERAL_HOSTS = /^[^/?#]+\/\/[^/?#]*@[^@/?#]*,/;
const ONE_HOST =
  'lists several hosts: specify one that always points to the primary, such as a DNS name or a ' +
  'proxy';
/** Parameters that a connection without TLS would silently ignore. */
const TLS_FILES = ['sslrootcert', 'sslcert', 'sslkey'];
const TLS_MODES = ['disable', 'require', 'verify-ca', 'verify-full'];

/** A user without a host, as with a socket directory in `host=`. The WHATWG parser rejects this. */
const NO_HOST = /^(postgres(?:ql)?:\/\/[^/@?]*@)(?=[/?]|$)/;

interface Target {
  readonly host: string;
  readonly port: number;
  readonly user: string;
  readonly password: string;
  readonly database: string;
  readonly parameters: ReadonlyMap<string, string>;
}

/**
 * Planner and safety settings for the store's statements. Each has one correct plan, using the
 * index that its comment names, regardless of table statistics. With `row_security=off`, a
 * statement fails instead of skipping hidden rows, which would look absent. Warnings must arrive,
 * because one reports a commit that the synchronous standby has not confirmed.
 */
const STATEMENT_SETTINGS = [
  'plan_cache_mode=force_generic_plan',
  'enable_seqscan=off',
  'jit=off',
  'row_security=off',
  'client_min_messages=warning',
];
/** The server disconnects a client that stalls in a transaction, which releases its locks. */
const IDLE_IN_TRANSACTION_MS = 2_000;
/** Longer than a stalled client can hold a lock, so that waiting for its lock succeeds. */
export const LOCK_MS = 3_000;
export const STATEMENT_MS = 5_000;
/**
 * The server times out before the client. Otherwise an abandoned statement would keep a connection.
 * Only a commit that waits for a synchronous standby ignores these (`standby.ts`).
 */
const BOUNDS = [
  `idle_in_transaction_session_timeout=${IDLE_IN_TRANSACTION_MS}`,
  `lock_timeout=${LOCK_MS}`,
  `statement_timeout=${STATEMENT_MS}`,
];
/** The same settings per transaction, since a pooler does not preserve session settings. */
export const SET_FOR_STATEMENTS = setLocal([...STATEMENT_SETTINGS, ...BOUNDS]);
/** After ten seconds, the server drops a client that vanished without closing its connection. */
const NETWORK_SETTINGS = [
  'tcp_keepalives_idle=5',
  'tcp_keepalives_interval=1',
  'tcp_keepalives_count=5',
  'tcp_user_timeout=10000',
];
/** Safe through a pooler: these settings do no harm if they stay on its sessions. */
export const SET_FOR_NETWORK = NETWORK_SETTINGS.map((one) => `SET ${one}`).join('; ');
/**
 * Overrides role or database defaults that would break statements outside a unit of work: stricter
 * isolation fails concurrent updates of a row, and an idle timeout closes pool connections.
 */
const OWN_SETTINGS = ['default_transaction_isolation=read\\ committed', 'idle_session_timeout=0'];

export function setLocal(settings: readonly string[]): string {
  return settings.map((setting) => `SET LOCAL ${setting}`).join('; ');
}

/** Adds the settings as startup options, which only direct connections support. */
export function directConfig(
  config: pg.ClientConfig & TimeoutFactor,
  settings: readonly string[] = [],
): pg.ClientConfig {
  const { timeoutFactor = 1 } = config;
  const own = [STATEMENT_SETTINGS, BOUNDS, OWN_SETTINGS, NETWORK_SETTINGS, settings]
    .flat()
    .map((setting) =>
      setting.replace(/(?<=_timeout=)\d+$/, (ms) => `${Number(ms) * timeoutFactor}`),
    );
  const options = [config.options ?? '', ...own.map((setting) => `-c ${setting}`)];
  return { ...config, options: options.join(' ').trim() };
}

/**
 * The pg configuration; pg takes an absent password or `options` from its environment. Throws
 * `database_tls_required` for a remote host without `sslmode=verify-full`, unless `insecureTls` is
 * set, and `database_url_invalid` for a malformed URL.
 */
export function clientConfig({
  url,
  urlFiles,
  insecureTls = false,
  timeoutFactor = 1,
}: DatabaseAccess): RenewableConfig & TimeoutFactor {
  const parse = (current: string) => parseConfig(current, insecureTls);
  const config = renewableConfig(url, urlFiles?.[url], parse);
  return { ...config, timeoutFactor, connectionTimeoutMillis: CONNECT_MAX_MS * timeoutFactor };
}

function parseConfig(url: string, insecureTls: boolean): pg.ClientConfig {
  const target = parseTarget(url);
  requireVerifiedServer(target, url, insecureTls);
  const options = target.parameters.get('options');
  const ssl = tlsOptions(target);
  return {
    host: target.host,
    port: target.port,
    user: target.user,
    database: target.database,
    ...(target.password === '' ? {} : { password: target.password }),
    ssl,
    enableChannelBinding: bindsChannel(target) && ssl !== false,
    application_name: target.parameters.get('application_name') ?? 'halos',
    ...(options === undefined ? {} : { options }),
    keepAlive: true,
    keepAliveInitialDelayMillis: KEEPALIVE_DELAY_MS,
  };
}

/** The most common mistake: each of these characters ends the URL's authority part. */
const ENCODED = 'in a password, encode # as %23, / as %2F and ? as %3F';
/** With a password such as `p@ss/word`, the host is read as `ss`. */
const LATE_AT_SIGN = /^[^/]*\/\/[^/?#]*[/?#].*@/;

function parseTarget(text: string): Target {
  if (!/^\s*postgres(ql)?:/i.test(text)) throw invalid('does not begin with postgres://');
  if (SEVERAL_HOSTS.test(text.trim())) throw invalid(ONE_HOST);
  let url: URL;
  try {
    url = new URL(text.trim().replace(NO_HOST, '$1localhost'));
  } catch {
    throw invalid(`is not a valid URL: ${ENCODED}`);
  }
  // NUL terminates strings in the protocol, so the rest would be read as another setting.
  if (/%00|\0/.test(text)) throw invalid('contains a NUL character');
  const parameters = new Map<string, string>();
  for (const [name, value] of url.searchParams) {
    const instead = INSTEAD.get(name);
    if (instead !== undefined) throw invalid(`sets ${name}: ${instead}`);
    if (!PARAMETERS.has(name)) throw invalid(`has an unsupported parameter: ${name}`);
    if (parameters.has(name)) throw invalid(`sets ${name} twice`);
    parameters.set(name, value);
  }
  const host = parameters.get('host') ?? decode(url.hostname).replace(/^\[(.*)\]$/, '$1');
  if (host.includes(',')) throw invalid(ONE_HOST);
  const user = decode(url.username);
  if (user === '') throw invalid(`has no user: ${ENCODED}`);
  return {
    host: host === '' ? 'localhost' : host,
    port: portOf(parameters.get('port') ?? url.port),
    user,
    password: decode(url.password),
    database: decode(url.pathname.slice(1)) || user,
    parameters,
  };
}

/** Validated here, because Node's `connect` would throw where nothing handles the error. */
function portOf(text: string): number {
  if (text === '') return DEFAULT_PORT;
  const port = /^\d{1,5}$/.test(text) ? Number(text) : 0;
  if (port < 1 || port > PORT_MAX) throw invalid('has an invalid port');
  return port;
}

function decode(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw invalid('has a stray percent sign: encode it as %25');
  }
}

function requireVerifiedServer(target: Target, url: string, insecureTls: boolean): void {
  if (modeOf(target) === 'verify-full') return;
  if (insecureTls || isLoopback(target.host)) return;
  const hint = LATE_AT_SIGN.test(url) ? ` Its password may have ended early: ${ENCODED}.` : '';
  throw new DatabaseError(
    'database_tls_required',
    'The database URL points to a remote host: it must set sslmode=verify-full (or start with ' +
      `--database-insecure-tls).${hint}`,
  );
}

function isLoopback(host: string): boolean {
  if (host.startsWith('/') || host === 'localhost') return true;
  if (isIP(host) === 0) return false;
  return ipaddr.process(host).range() === 'loopback';
}

/** System CAs sign certificates for any name, so they prove nothing without a host name check. */
function modeOf({ parameters }: Target): string {
  const isSystem = parameters.get('sslrootcert') === 'system';
  const mode = parameters.get('sslmode') ?? (isSystem ? 'verify-full' : 'disable');
  if (!TLS_MODES.includes(mode)) {
    throw invalid(`has an unsupported sslmode; use one of ${TLS_MODES.join(', ')}`);
  }
  if (isSystem && mode !== 'verify-full') {
    throw invalid('sets sslrootcert=system, which requires sslmode=verify-full');
  }
  return mode;
}

/** Whether to bind authentication to the TLS connection (RFC 5929), if the server supports it. */
function bindsChannel({ parameters }: Target): boolean {
  const binding = parameters.get('channel_binding') ?? 'disable';
  if (binding === 'require') {
    const instead = 'use channel_binding=prefer and sslmode=verify-full';
    throw invalid(`sets channel_binding=require, which is not supported: ${instead}`);
  }
  if (!['prefer', 'disable'].includes(binding)) {
    throw invalid('has a channel_binding that is neither prefer nor disable');
  }
  return binding === 'prefer';
}

function tlsOptions(target: Target): NonNullable<pg.ClientConfig['ssl']> {
  const { host, parameters } = target;
  const mode = modeOf(target);
  const forTls = TLS_FILES.find((name) => parameters.has(name));
  if (mode === 'disable' && forTls !== undefined) {
    throw invalid(`sets ${forTls} without an sslmode that uses it`);
  }
  if (mode === 'disable' || host.startsWith('/')) return false;
  const root = parameters.get('sslrootcert');
  const cert = parameters.get('sslcert');
  const key = parameters.get('sslkey');
  if (mode === 'verify-ca' && root === undefined) throw invalid('requires sslrootcert');
  return {
    ...(root === undefined ? {} : { ca: root === 'system' ? requireSystemRoots() : rootsIn(root) }),
    ...(cert === undefined ? {} : { cert: readFile('sslcert', cert) }),
    ...(key === undefined ? {} : { key: readFile('sslkey', key) }),
    // Explicit, because NODE_TLS_REJECT_UNAUTHORIZED would change the default.
    rejectUnauthorized: mode !== 'require' || root !== undefined,
    ...(mode === 'verify-full' ? {} : { checkServerIdentity: () => undefined }),
  };
}

const rootsIn = (path: string): string => readFile('sslrootcert', path);

function requireSystemRoots(): string {
  const roots = systemRoots();
  if (roots !== undefined) return roots;
  throw invalid(
    'sets sslrootcert=system, but this system has no CA bundle: install the ca-certificates ' +
      'package, or specify a file',
  );
}

function readFile(name: string, path: string): string {
  try {
    return decodeText(readFileSync(path));
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    throw invalid(`sets ${name} to a file that cannot be read (${code ?? message})`);
  }
}

function invalid(what: string): DatabaseError {
  return new DatabaseError('database_url_invalid', `The database URL ${what}.`);
}
