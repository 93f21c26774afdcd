/**
 * Derives `localDatabase`, a fact that policy rules can test in a CI job: whether every database
 * that a command can reach is the job's own, on loopback or in a service container. One sign of
 * another database makes it false, in the command, its variables or a `.env` file.
 */
import { UNKNOWN } from '../hooks/facts.js';
import type { Text } from '../hooks/files.js';
import type { JobWorkspace } from '../hooks/workspace.js';
import { OWN_ADDRESS } from './docker-daemon.js';
import { type Environment, INHERITED, LOADED, SELECTORS, valuesIn } from './environment.js';
import { isPlatform, usesDatabase } from './hosts.js';
import { optionArguments, wordSet } from './options.js';
import { type Invocation, toolOf } from './tools.js';

type Entry = readonly [name: string, value: string];

/** The files from which frameworks load their variables. */
export const DOTENV_FILES = ['.env', '.env.local', '.env.test', 'prisma/.env'];

/** The starts of URL schemes, as in `postgresql+asyncpg://`. */
const SCHEMES = wordSet(`postgres postgis mysql mariadb trilogy mongodb redis valkey sqlserver mssql
  cockroach clickhouse libsql oracle neo4j bolt ecto prisma`);
const DATABASE_URL = new RegExp(
  String.raw`\b(?:${[...SCHEMES].join('|')})[\w+]{0,16}://(\S*)`,
  'i',
);
const DATABASE_NAME = '(?:DB|DATABASE|POSTGRES|POSTGRESQL|MYSQL|MARIADB|MONGO|MONGODB|REDIS)';
const ADDRESS_NAME = '(?:HOST|HOSTNAME|SERVER|URL|URI|DSN)';
const DATABASE_VARIABLE = new RegExp(
  String.raw`^PG(?:HOST|SERVICE)|(?:^|_)${DATABASE_NAME}_(?:\w{1,32}_)?${ADDRESS_NAME}$`,
);
const ENVIRONMENT_VARIABLE =
  /^(?:RAILS|RACK|APP|MIX|NODE|FLASK|DJANGO|ASPNETCORE)_(?:ENV|SETTINGS)/;
const DEPLOYED = /(?:^|[^a-z])(?:prod|production|staging|live)(?:[^a-z]|$)/i;
const LOOPBACK = /^(?:localhost|127(?:\.\d+){3}|0\.0\.0\.0|\[?::1\]?|host\.docker\.internal)$/;
/** The usual names of a CI job's service containers. In a cluster, they can be any service. */
const SERVICES = wordSet(
  'postgres postgresql postgis mysql mariadb mongo mongodb redis db database',
);
/**
 * Programs and options that reach a hosted database, or load variables that the hook cannot see.
 */
const ELSEWHERE = wordSet(`ssh turso pscale neonctl snowsql bq wp cockroach doppler infisical op
  dotenv dotenvx env-cmd direnv chamber aws-vault --linked --remote --project-ref --defaults-file
  --defaults-extra-file --login-path`);
const HOST_OPTIONS = ['-h', '-H', '-S', '--host', '--hostname', '--server'];
const TEST_NAME = /(?:^|[^a-z])test(?:[^a-z]|$)/i;

export interface DatabaseSettings {
  readonly job: JobWorkspace;
  /** The variables that the command line sets. */
  readonly environment: Environment;
  /** The texts of `DOTENV_FILES`. Undefined for a file that cannot be inspected. */
  readonly dotenv: readonly (string | undefined)[];
}

/**
 * Evaluates commands under one set of variables and `.env` files. The commands of a call usually
 * share those, so they are examined once.
 */
export class LocalDatabases {
  private readonly hasServices: boolean;
  /** The hosts that the variables name. */
  private readonly hosts: readonly string[];
  /** The settings may select a deployed environment, or cannot be inspected. */
  private readonly isDeployed: boolean;

  constructor(settings: DatabaseSettings) {
    const { GITHUB_ACTIONS, GITLAB_CI } = settings.job.variables;
    const entries = variablesIn(settings);
    const isLoaded = SELECTORS.some((name) =>
      valuesIn(settings.environment, name).includes(LOADED),
    );
    this.hasServices = !!(GITHUB_ACTIONS ?? GITLAB_CI);
    this.hosts = entries.flatMap(hostsOfVariable);
    const mayBeChanged = settings.dotenv.includes(undefined) && this.hosts.length === 0;
    this.isDeployed =
      isLoaded ||
      mayBeChanged ||
      entries.some(([name, value]) => ENVIRONMENT_VARIABLE.test(name) && isDeployment(value));
  }

  isLocal({ program, args }: Invocation): boolean {
    const words = [program, ...args.map(({ value }) => value)];
    if (words.some(isElsewhere)) return false;
    const isClient = words.some(usesDatabase);
    const named = [
      ...optionArguments(args, HOST_OPTIONS).map((one) => (one.computed ? UNKNOWN : one.value)),
      ...args.flatMap(hostsOfArgument),
    ];
    if (!named.every((host) => this.isJobHost(host))) return false;
    // A client uses no other settings once it is given its host.
    if (isClient && named.length > 0) return true;
    if (this.isDeployed || !this.hosts.every((host) => this.isJobHost(host))) return false;
    const names = words.filter((word) => !word.includes(' '));
    if (names.some((word) => DEPLOYED.test(word))) return false;
    // A client can also take its host from a file of its own, so it needs a sign of being local.
    return !isClient || this.hosts.length > 0 || words.some((word) => TEST_NAME.test(word));
  }

  private isJobHost(host: string): boolean {
    const isSocket = host === '' || host.startsWith('/');
    return isSocket || LOOPBACK.test(host) || (this.hasServices && SERVICES.has(host));
  }
}

function isElsewhere(word: string): boolean {
  const [name = ''] = word.split('=', 1);
  // Supabase's commands are local without `--linked`.
  const isHosted = isPlatform(name) && name !== 'supabase';
  return ELSEWHERE.has(name) || isHosted || toolOf(name) !== undefined;
}

function isDeployment(value: string): boolean {
  return value === UNKNOWN || DEPLOYED.test(value);
}

/**
 * Returns the variables in effect. The command line overrides the agent's environment, which
 * overrides a file.
 */
function variablesIn({ job, environment, dotenv }: DatabaseSettings): Entry[] {
  const inFiles = dotenv.flatMap((text = '') =>
    [...text.matchAll(/^(?:export +)?(\w+) *= *["']?([^\s"'#]*)/gm)].map(
      ([, name = '', value = '']): Entry => [name, value],
    ),
  );
  const inherited = [
    ...inFiles.filter(([name]) => job.variables[name] === undefined),
    ...Object.entries(job.variables).map(([name, value = '']): Entry => [name, value]),
  ];
  const assigned = [...environment].flatMap(([name, values]) =>
    values.flatMap((value): Entry[] => (typeof value === 'string' ? [[name, value]] : [])),
  );
  const kept = inherited.filter(([name]) => environment.get(name)?.includes(INHERITED) ?? true);
  return [...kept, ...assigned];
}

function hostsOfVariable([name, value]: Entry): string[] {
  if (value === '') return [];
  // A task of Make or npm can start Docker itself.
  if (name === 'DOCKER_HOST') return OWN_ADDRESS.test(value) ? [] : [UNKNOWN];
  const url = DATABASE_URL.exec(value)?.[1];
  if (url !== undefined) return hostsOfUrl(url);
  if (!DATABASE_VARIABLE.test(name)) return [];
  if (name.startsWith('PGSERVICE')) return [UNKNOWN];
  return /^(?:file|sqlite\d?):/.test(value) ? [''] : [value.replace(/:\d+$/, '')];
}

function hostsOfArgument({ value, computed }: Text): string[] {
  const url = DATABASE_URL.exec(value)?.[1];
  if (url !== undefined) return hostsOfUrl(url);
  const host = /^-h(\S+)$|(?:^| )host(?:addr)?=(\S+)/.exec(value);
  if (host !== null) return [host[1] ?? host[2] ?? UNKNOWN];
  // A variable of this name is examined with the environment. Any other can hold an address.
  const variable = computed ? /^(?:[\w-]+=)?\$\{?(\w*)/.exec(value)?.[1] : undefined;
  const isUnknown = variable === '' || /URL|URI|DSN|HOST|CONN/.test(variable ?? '');
  return isUnknown && variable !== 'DATABASE_URL' ? [UNKNOWN] : [];
}

/**
 * Returns the hosts of a URL. `address` follows the scheme. The last `@` ends the credentials, and
 * `host=` overrides.
 */
function hostsOfUrl(address: string): string[] {
  const [authority = ''] = address.slice(address.lastIndexOf('@') + 1).split(/[/?;]/, 1);
  const parameters = [...address.matchAll(/[?&]host(?:addr)?=([^&]*)/g)].map(
    ([, host = '']) => host,
  );
  return [...authority.split(',').map((host) => host.replace(/:[^:\]]*$/, '')), ...parameters];
}
