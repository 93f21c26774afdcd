/**
 * Decides whether a CI job's Docker or Podman command may reach a daemon on another machine. The
 * starter policy lets a job remove containers and reset their databases, which is safe only on the
 * job's own daemon. An option, a variable or a Docker context can select another.
 */
import { hash } from 'node:crypto';
import { parseObject } from '#runtime/json.js';
import { UNKNOWN } from '../hooks/facts.js';
import { valueAt } from '../settings/table.js';
import type { VariableLookup } from './hosts.js';
import { wordSet } from './options.js';
import type { Invocation } from './tools.js';

const CLIENTS = wordSet('docker docker-compose podman podman-compose sail');
/** Options that select a daemon if they precede the subcommand. */
const DAEMON_OPTION = /^(?:-[Hcr]|--(?:host|context|config|connection|url|remote)(?:=|$))/;
const ADDRESS_VARIABLES = ['DOCKER_HOST', 'CONTAINER_HOST'];
/**
 * Matches the address of the job's own daemon. GitLab's Docker service has the host name `docker`.
 */
export const OWN_ADDRESS = /^(?:$|unix:|npipe:|tcp:\/\/(?:docker|localhost|127\.0\.0\.1)(?::|$))/;
const SWITCH = /^(?:context use|system connection (?:add|default)) /;

export interface DaemonSettings {
  readonly variable: VariableLookup;
  /** The text of a file in Docker's settings directory. */
  readonly fileText: (name: string) => string | undefined;
  /** False if a limit has kept a file from being read. */
  readonly isComplete: () => boolean;
}

/** Sees the commands of one call in their order. */
export class DockerDaemons {
  /** An earlier command of the call has selected a daemon. */
  private hasSwitched = false;

  mayBeRemote({ program, args }: Invocation, settings: DaemonSettings): boolean {
    const { variable, fileText, isComplete } = settings;
    if (!CLIENTS.has(program)) return false;
    const words = args.map(({ value }) => value);
    this.hasSwitched ||= SWITCH.test(words.slice(0, 4).join(' '));
    if (this.hasSwitched || leadingOptions(words).some((one) => DAEMON_OPTION.test(one))) {
      return true;
    }
    if (variable('CONTAINER_CONNECTION').some(Boolean)) return true;
    const named = variable('DOCKER_CONTEXT').filter(Boolean);
    const current = parseObject(fileText('config.json') ?? '')?.['currentContext'];
    const contexts = named.length > 0 ? named : [String(current ?? '')];
    const addresses = [
      ...ADDRESS_VARIABLES.flatMap(variable),
      ...contexts.map((name) => addressOfContext(name, fileText)),
    ];
    if (!isComplete()) return true;
    return addresses.some((address) => address === undefined || !OWN_ADDRESS.test(address));
  }
}

/**
 * Returns the destinations of a command whose daemon may be remote. The rules take `host=docker`
 * for the job's own.
 */
export function withUnknownHost(destinations: readonly string[] = []): readonly string[] {
  const others = destinations.filter((one) => one !== 'host=docker');
  return others.length > 0 ? others : [`host=${UNKNOWN}`];
}

/** The words before the subcommand. A word after an option may be its value, and so counts too. */
function leadingOptions(words: readonly string[]): readonly string[] {
  const isOption = (word = ''): boolean => word.startsWith('-');
  const end = words.findIndex((word, at) => !isOption(word) && !isOption(words[at - 1]));
  return end < 0 ? words : words.slice(0, end);
}

/**
 * Returns a context's daemon. Docker stores a context in a folder that is named after the digest of
 * the context's name.
 */
function addressOfContext(name: string, fileText: DaemonSettings['fileText']): string | undefined {
  if (name === '' || name === 'default') return '';
  const stored = parseObject(fileText(`contexts/meta/${hash('sha256', name)}/meta.json`) ?? '');
  const address = valueAt(stored ?? {}, ['Endpoints', 'docker', 'Host']);
  return typeof address === 'string' ? address : undefined;
}
