/** The options for a company's proxy and private CA. Pure: their files are read later. */
import { exceptionsIn, isValidException } from '#http/outbound/no-proxy.js';
import { UsageError } from '../program/exit-codes.js';
import { environmentName, type GivenOptions, type OptionSpec } from './option-table.js';
import { parsePath } from './option-values.js';

const GROUP = 'Outbound requests:';

export const OUTBOUND_OPTIONS = [
  {
    name: 'outbound-proxy',
    value: 'URL',
    group: GROUP,
    help: 'HTTP proxy for the server’s own requests (default: none; HTTPS_PROXY is ignored)',
  },
  {
    name: 'outbound-proxy-key-file',
    value: 'FILE',
    group: GROUP,
    help: 'File with the proxy’s user:password',
  },
  {
    name: 'outbound-no-proxy',
    value: 'HOST,…',
    group: GROUP,
    help: 'Hosts, domains and networks to reach without the proxy, as in NO_PROXY',
  },
  {
    name: 'outbound-ca-file',
    value: 'FILE',
    group: GROUP,
    help: 'Certificates of a private CA, trusted in addition to the public roots',
  },
] as const satisfies ReadonlyArray<OptionSpec<string>>;

type Name = (typeof OUTBOUND_OPTIONS)[number]['name'];
type Given = Pick<GivenOptions<Name>, 'text' | 'origin'>;
export type Variables = Readonly<Record<string, string | undefined>>;

export interface OutboundChoices {
  readonly proxyUrl: string | undefined;
  readonly proxyKeyFile: string | undefined;
  readonly exceptions: readonly string[];
  readonly caFile: string | undefined;
}

/** Validates the options. Throws `UsageError`. */
export function readOutboundOptions(given: Given): OutboundChoices {
  const pathOf = (name: Name): string | undefined => {
    const text = given.text(name);
    return text === undefined ? undefined : parsePath(given.origin(name), text);
  };
  const proxyUrl = readProxyUrl(given);
  const proxyKeyFile = pathOf('outbound-proxy-key-file');
  if (proxyKeyFile !== undefined && proxyUrl === undefined) {
    const origin = given.origin('outbound-proxy-key-file');
    throw new UsageError(`${origin} requires ${sibling(origin, 'outbound-proxy')}`);
  }
  const caFile = pathOf('outbound-ca-file');
  return { proxyUrl, proxyKeyFile, exceptions: readExceptions(given), caFile };
}

/** Reads the options from variables alone, for `halo`, which has no flags for them. */
export function outboundOptionsIn(variables: Variables): OutboundChoices {
  const text = (name: Name) => variables[environmentName(name)] || undefined;
  return readOutboundOptions({ text, origin: environmentName });
}

/** Validates the proxy's URL. The messages never repeat it, because it may contain a password. */
function readProxyUrl(given: Given): string | undefined {
  const text = given.text('outbound-proxy')?.trim();
  if (text === undefined) return undefined;
  const origin = given.origin('outbound-proxy');
  if (text.includes('@')) {
    throw new UsageError(
      `${origin} must not contain a user or password, because process listings show it: put ` +
        `user:password into a file, and name that in ${sibling(origin, 'outbound-proxy-key-file')}`,
    );
  }
  const url = text.includes('://') ? text : `http://${text}`;
  if (/^https?:\/\/[^\s/?#]+\/?$/i.test(url) && URL.canParse(url)) return new URL(url).origin;
  throw new UsageError(
    `${origin} must be a URL such as http://proxy.example.com:3128; SOCKS proxies and PAC files ` +
      'are not supported',
  );
}

function readExceptions(given: Given): string[] {
  const exceptions = exceptionsIn(given.text('outbound-no-proxy') ?? '');
  const at = exceptions.findIndex((entry) => !isValidException(entry));
  if (at < 0) return exceptions;
  throw new UsageError(
    `entry ${at + 1} of ${given.origin('outbound-no-proxy')} must be a host, a domain such as ` +
      '.example.com, or a network such as 10.0.0.0/8; separate entries with commas',
  );
}

/** Another option's name, as a flag or a variable like `origin`. */
function sibling(origin: string, name: Name): string {
  return origin.startsWith('--') ? `--${name}` : environmentName(name);
}
