/**
 * Finds the hosts, databases and applications that a command connects to, for the fact
 * `destinations`. It reads addresses in arguments and variables, and never reports their
 * credentials.
 */
import type { Text } from '../hooks/files.js';
import { isDatabaseClient } from '../hooks/sql.js';
import { hasTooMany, TOO_MANY } from '../hooks/too-many.js';
import { remoteCallOf } from '../shell/ssh.js';
import { possibleValues } from './environment.js';
import { optionArguments, wordSet } from './options.js';
import type { Invocation } from './tools.js';

/** Returns every possible value of an environment variable. */
export type VariableLookup = (name: string) => readonly string[];

export const COPIERS = wordSet('scp rsync');
export const HTTP_CLIENTS = wordSet('curl wget');
const POSTGRES = wordSet(
  'psql pgcli pg_dump pg_dumpall pg_restore createdb dropdb vacuumdb reindexdb',
);
const DATABASE_TOOLS = /^(?:mysql(?:dump|admin|import)|mycli|mongo(?:dump|restore|import|export))$/;
/** By hosting platform, the options that select an application or its environment. */
const PLATFORM_OPTIONS = new Map(
  Object.entries({
    heroku: '-a --app -r --remote',
    fly: '-a --app -c --config',
    flyctl: '-a --app -c --config',
    scalingo: '-a --app',
    vercel: '--target --environment',
    netlify: '--site --context',
    railway: '-e --environment',
    wrangler: '-e --env',
    firebase: '-P --project',
    supabase: '--project-ref',
    kamal: '-d --destination',
  }),
);
const HOST_OPTIONS = [
  ...wordSet(`--host --hostname --server --url -url --uri --db-url
  --database-url --bootstrap-server --address -address`),
];
const DOCKER = wordSet('docker docker-compose podman');
/** Captures the host of a path such as `deploy@web:/srv`. A single letter is a drive. */
export const REMOTE_PATH = /^(?!-)(?:[^\s/:@]+@)?([^\s/:@]{2,}):/;
/**
 * Captures a host and a database. The last `@` ends the credentials, which can contain any
 * character.
 */
const ADDRESS = /^(?:[\w+:]+:\/\/)?(?:.*@)?([\w.-]+)(?::\d+)?(?:\/([\w-]*)|,|$)/s;
const VARIABLE = /^(?:\w+:\/\/)?(?:[\w.-]+@)?\$\{?(\w+)/;

export function isPlatform(program: string): boolean {
  return PLATFORM_OPTIONS.has(program);
}

export function usesDatabase(program: string): boolean {
  return isDatabaseClient([program]) || POSTGRES.has(program) || DATABASE_TOOLS.test(program);
}

/** Entries of the fact `destinations`. */
export function connectionsOf(invocation: Invocation, variable: VariableLookup): string[] {
  const { program, args } = invocation;
  const hosts = addressesOf(invocation).flatMap((text) => ofArgument(text, variable));
  if (usesDatabase(program)) return [...hosts, ...ofDatabase(invocation, hosts, variable)];
  if (DOCKER.has(program) && hosts.length === 0) {
    return ['DOCKER_HOST', 'DOCKER_CONTEXT'].flatMap(variable).flatMap(ofAddress);
  }
  const options = PLATFORM_OPTIONS.get(program)?.split(' ');
  if (options === undefined) return hosts;
  const named = optionArguments(args, options).flatMap(possibleValues);
  const selected =
    named.length > 0
      ? named
      : variable(program.startsWith('fly') ? 'FLY_APP' : `${program.toUpperCase()}_APP`);
  return [...hosts, ...selected.map((name) => `app=${name}`)];
}

/** Returns the arguments that hold an address, by the conventions of the program. */
function addressesOf({ program, args }: Invocation): Text[] {
  if (program === 'ssh' || program === 'sftp') {
    const { address } = remoteCallOf('ssh', args) ?? {};
    return address === undefined ? [] : [withoutPath(address)];
  }
  if (COPIERS.has(program))
    return args.filter(({ value }) => REMOTE_PATH.test(value)).map(withoutPath);
  if (HTTP_CLIENTS.has(program)) {
    const isData = (option = ''): boolean =>
      /^(?:-[a-zA-Z]*[bdeouxFHT]|--(?:data|json|user|header|form|proxy).*)$/.test(option);
    return args
      .filter(({ value }, at) => /^(?:https?:\/\/|\$)/.test(value) && !isData(args[at - 1]?.value))
      .map(({ guesses, ...text }) => ({
        guesses: guesses?.filter((one) => /^https?:/.test(one) || hasTooMany(one)),
        ...text,
      }));
  }
  if (DOCKER.has(program))
    return optionArguments(args.slice(0, 2), ['-H', '--host', '-c', '--context']);
  if (!usesDatabase(program)) return optionArguments(args, HOST_OPTIONS);
  const urls = args.filter(({ value }) =>
    /^(?:[\w+]+:\/\/|\$\{?\w*(?:URL|URI|DSN|DB)\w*\}?$)/.test(value),
  );
  const attached = args.flatMap(({ value, computed }) =>
    /^-h\w/.test(value) ? { value: value.slice(2), computed } : [],
  );
  return [
    ...optionArguments(args, [program === 'sqlcmd' ? '-S' : '-h', ...HOST_OPTIONS]),
    ...attached,
    ...urls,
  ];
}

function withoutPath({ value, computed, guesses }: Text): Text {
  const hostOf = (text: string): string =>
    text.includes('://') ? text : (REMOTE_PATH.exec(text)?.[1] ?? text);
  return { value: hostOf(value), computed, guesses: guesses?.map(hostOf) };
}

/**
 * Returns an argument's destinations. A variable's own name can show where it leads, as
 * `$PROD_DATABASE_URL` does.
 */
function ofArgument(text: Text, variable: VariableLookup): string[] {
  const name = text.computed ? VARIABLE.exec(text.value)?.[1] : undefined;
  const own = [text.value, ...(text.guesses ?? [])].flatMap(ofAddress);
  if (name === undefined || own.length > 0) return own;
  return [name, ...(isAddressVariable(name) ? variable(name).flatMap(ofAddress) : [])];
}

/**
 * Whether a variable's name shows that it holds an address. No other variable's value may leave the
 * device.
 */
export function isAddressVariable(name: string): boolean {
  return /(?:^|_)(?:URL|URI|DSN|ADDR|(?:PG)?HOST)$/.test(name);
}

/** The host, and a database's name, but never a user, a password or a web page's path. */
export function ofAddress(address: string): string[] {
  if (hasTooMany(address)) return [TOO_MANY];
  if (/^(?:unix|file|sqlite):/.test(address)) return [];
  // Parameters can hold a password too.
  const [start = ''] = /^https?:\/\/[^/?#]*|^[^?;]*/.exec(address) ?? [];
  // The cut may have been inside a password, whose first part would then look like a host.
  if (address.includes('@', start.length) && /\/\/[^@/]*:(?!\d+(?:\/|$))/.test(start)) return [];
  const [, host, database] = ADDRESS.exec(start) ?? [];
  if (host === undefined) return [];
  return database ? [`host=${host}`, database] : [`host=${host}`];
}

function ofDatabase(
  { program, args }: Invocation,
  hosts: readonly string[],
  variable: VariableLookup,
): string[] {
  const settings = args
    .filter(({ value }) => /^\w+=/.test(value))
    .flatMap(({ value }) => [
      ...value.matchAll(/(?:^| )(?:(host=[\w.-]+)|(?:dbname|service)=([\w.-]+))/g),
    ])
    .map(([, host, name = '']) => host ?? name);
  const databases = optionArguments(args, ['-d', '-D', '--db', '--dbname', '--database']);
  const named = [...settings, ...databases.flatMap(possibleValues)];
  if (!POSTGRES.has(program) || hosts.length + settings.length > 0) return named;
  const inherited = named.length > 0 ? ['PGSERVICE'] : ['PGSERVICE', 'PGDATABASE'];
  return [...named, ...variable('PGHOST').flatMap(ofAddress), ...inherited.flatMap(variable)];
}
