/**
 * The schema of `providers` and `mcp` in `gateway.yaml`, which list the servers that the gateway
 * forwards to, and the checks for settings that conflict within one entry.
 */
import { array, defaulted, define, type Infer, object, optional, record } from 'superstruct';
import { priceFactor } from '#pricing/price-file.js';
import { durationMs } from '#runtime/time/duration.js';
import { flag, name, text, word } from '#runtime/yaml/yaml-values.js';
import { cloudSettings } from '../clouds/cloud.js';
import { isListed, tableEntries } from '../clouds/rewrites.js';
import { isSettable } from '../http/headers.js';

const ROUTE_AT_END = /\/(chat\/completions|responses|embeddings|messages)\/*$/;
/** `dropFields` cannot remove these: the call would not run or be metered as it was admitted. */
const NEEDED_FIELD = /^(model|stream|stream_options(\..*)?|max_\w*tokens)$/;
/** `dropHeaders` cannot remove these, which the gateway sets or every request needs. */
const NEEDED_HEADERS = [
  'authorization',
  'x-api-key',
  'content-type',
  'accept-encoding',
  'anthropic-version',
];
/** The gateway signs these for a cloud, takes them from its credential, or moves them. */
const CLOUD_OWN_HEADER = /^(x-amz-.*|x-goog-user-project|anthropic-version)$/;
const USER_SERVER_KEYS = ['name', 'auth', 'proxyKeyFile', 'headers'];
const SCOPE_CHARACTERS_MAX = 2_000;

/** An upstream server's URL. It may have a query. */
export const upstreamUrl = define<string>('a URL', (one) => {
  const url = typeof one === 'string' && URL.canParse(one) ? new URL(one) : undefined;
  if (url === undefined || !/^https?:$/.test(url.protocol)) return 'must be an http or https URL';
  if (url.username + url.password + url.hash !== '') return 'must have no credentials or fragment';
  const route = ROUTE_AT_END.exec(url.pathname)?.[1];
  return route === undefined || `must not include /${route}`;
});

export const origin = define<string>('an origin', (one) => {
  const isOrigin = typeof one === 'string' && /^https?:\/\/[^\s/?#@"]+\/?$/.test(one);
  return (isOrigin && URL.canParse(one)) || 'must be an http or https URL without a path';
});

function matching(pattern: RegExp, expected: string) {
  const test = (one: unknown) => typeof one === 'string' && pattern.test(one);
  return define<string>(expected, (one) => test(one) || `must be ${expected}`);
}

const headerName = matching(/^[\w-]{1,64}$/, 'a header name');
/** A header's value. A number needs quotes, because YAML would change `1.10` or `007`. */
const headerValue = define<string | boolean>('a header value', (one) => {
  if (typeof one === 'boolean') return true;
  const isText = typeof one === 'string' && /^[ -~]{1,4096}$/.test(one);
  return isText || 'must be one line of up to 4,096 ASCII characters, in quotes';
});
const betaFlag = matching(/^[\w.-]+$/, 'one beta flag');
const fieldPath = matching(/^[\w-]+(\.[\w-]+){0,7}$/, 'a field name such as tools.strict');

const proxyUrl = define<string>('a URL', (one) =>
  String(one).includes('@')
    ? 'must have no credentials: put user:password into a proxyKeyFile'
    : (origin.validate(one)[0]?.message ?? true),
);

/** Converts a duration in `gateway.yaml` to milliseconds; NaN if it is invalid. */
export function configMs(text: unknown): number {
  return durationMs(text, ['ms', 's', 'm', 'h']);
}

const stallTimeout = define<string>('a duration', (one) => {
  const isValid = configMs(one) >= configMs('1s') && configMs(one) <= configMs('1h');
  return isValid || 'must be a duration such as 2m, from 1s to 1h';
});

const connection = {
  keyFile: optional(name),
  keyHeader: optional(headerName),
  headers: optional(record(headerName, headerValue)),
  headerFiles: optional(record(headerName, name)),
  proxy: optional(proxyUrl),
  proxyKeyFile: optional(name),
};

export const provider = object({
  name,
  dialect: word('openai', 'anthropic'),
  url: optional(upstreamUrl),
  cloud: optional(cloudSettings),
  ...connection,
  addBetas: optional(array(betaFlag)),
  dropBetas: optional(array(matching(/^(?=.)[\w.-]*\*?$/, 'one beta flag, or a prefix and *'))),
  renameBetas: optional(record(betaFlag, betaFlag)),
  dropFields: optional(array(fieldPath)),
  dropHeaders: optional(array(matching(/^[\w-]{1,64}\*?$/, 'a header name, or a prefix and *'))),
  adapt: optional(flag),
  keep: optional(array(name)),
  stallTimeout: optional(stallTimeout),
  priceFactor: optional(priceFactor),
  outputLimit: defaulted(word('max_completion_tokens', 'max_tokens'), 'max_completion_tokens'),
});

export const mcpServer = object({
  name: matching(/^\w[\w.-]{0,62}$/, 'up to 63 letters, digits, dots, hyphens and underscores'),
  url: optional(upstreamUrl),
  auth: optional(word('user')),
  ...connection,
  basic: optional(
    object({ user: matching(/^[^:]{1,256}$/, 'a name without a colon'), passwordFile: name }),
  ),
  oauth: optional(
    object({
      tokenUrl: upstreamUrl,
      clientId: name,
      clientSecretFile: name,
      scope: optional(text(SCOPE_CHARACTERS_MAX)),
      resource: optional(name),
      audience: optional(name),
    }),
  ),
  callerToken: optional(flag),
});

export type WrittenProvider = Infer<typeof provider>;
export type WrittenServer = Infer<typeof mcpServer>;

/** Returns what is wrong with the combination of an entry's keys, if anything. */
export function conflictOf(written: WrittenProvider | WrittenServer): string | undefined {
  if ('auth' in written && written.auth === 'user') return userServerConflict(written);
  if (written.proxyKeyFile && !written.proxy) return 'proxyKeyFile needs a proxy';
  return 'dialect' in written ? providerConflict(written) : serverConflict(written);
}

function providerConflict(written: WrittenProvider): string | undefined {
  const { url, cloud, keyFile, dropFields } = written;
  if (url === undefined && cloud === undefined) return 'a provider needs a url or a cloud';
  if (cloud?.type === 'vertex' && keyFile !== undefined) {
    return 'Vertex takes no keyFile: use cloud.credentialsFile';
  }
  if (cloud?.type === 'bedrock' && cloud.catalogIds && cloud.inferenceProfile === undefined) {
    return 'cloud.catalogIds needs an inferenceProfile';
  }
  const entries = tableEntries(cloud);
  const unknown = written.keep?.find((entry) => !entries.includes(entry));
  if (unknown !== undefined) {
    const known = entries.join(', ') || 'empty';
    return `keep cannot include ${unknown}: this provider’s defaults are ${known}`;
  }
  const dropped = written.dropHeaders?.map((header) => header.toLowerCase()) ?? [];
  const header = [...NEEDED_HEADERS, written.keyHeader?.toLowerCase()].find(
    (one) => one && isListed(dropped, one),
  );
  if (header !== undefined) return `dropHeaders cannot include ${header}`;
  if (written.addBetas !== undefined) {
    if (written.dialect !== 'anthropic') return 'addBetas needs the dialect anthropic';
    if (setsBetaHeader(written) || isListed(dropped, 'anthropic-beta')) {
      return 'addBetas cannot be used if headers, headerFiles or dropHeaders has anthropic-beta';
    }
  }
  const needed = dropFields?.find((field) => NEEDED_FIELD.test(field));
  if (needed !== undefined) return `dropFields cannot include ${needed}`;
  const credential = keyFile ? keyHeaderOf(written) : cloud && 'authorization';
  return headerConflict(written, [credential], cloud && CLOUD_OWN_HEADER);
}

export function setsBetaHeader({ headers, headerFiles }: WrittenProvider): boolean {
  const names = Object.keys({ ...headers, ...headerFiles });
  return names.some((header) => header.toLowerCase() === 'anthropic-beta');
}

export function keyHeaderOf({ keyHeader, dialect, cloud }: WrittenProvider): string {
  const isApiKey = dialect === 'anthropic' && cloud?.type !== 'bedrock';
  return keyHeader?.toLowerCase() ?? (isApiKey ? 'x-api-key' : 'authorization');
}

function userServerConflict(written: WrittenServer): string | undefined {
  const [key] =
    Object.entries(written).find(
      ([one, value]) => value !== undefined && !USER_SERVER_KEYS.includes(one),
    ) ?? [];
  if (key === undefined) return headerConflict(written, ['authorization']);
  return `auth: user takes no ${key}: the policy’s connections.yaml describes the server`;
}

function serverConflict(written: WrittenServer): string | undefined {
  if (written.url === undefined) return 'an MCP server needs a url, or auth: user';
  if (written.keyFile && written.oauth) {
    return 'oauth cannot be combined with keyFile: use headerFiles';
  }
  const { keyFile, keyHeader = 'authorization', basic, oauth } = written;
  return headerConflict(written, [
    keyFile && keyHeader.toLowerCase(),
    basic && 'authorization',
    oauth && 'authorization',
  ]);
}

/**
 * Returns an error if the entry sets a reserved header, or sets one twice. `supplied` has the
 * headers that its credentials use.
 */
function headerConflict(
  written: WrittenProvider | WrittenServer,
  supplied: readonly (string | undefined)[],
  alsoReserved?: RegExp,
): string | undefined {
  const own: string[] = [];
  for (const key of ['headers', 'headerFiles'] as const) {
    const names = Object.keys(written[key] ?? {}).map((header) => header.toLowerCase());
    const reserved = names.find((header) => !isSettable(header) || alsoReserved?.test(header));
    if (reserved !== undefined) return `${key} cannot set ${reserved}`;
    own.push(...names);
  }
  const all = [...own, ...supplied];
  const twice = all.find((header, at) => header && all.indexOf(header) < at);
  return twice && `two settings supply the header ${twice}`;
}
