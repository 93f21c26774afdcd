/**
 * Reads the proxy password and CA files that the `--outbound-…` options name, and creates the
 * client with which a thread sends requests to other hosts.
 */
import { OutboundClient } from '#http/outbound/client.js';
import { CodedError } from '#runtime/failure.js';
import { ignoredProxyNote } from '#runtime/proxy-environment.js';
import { readCaFile } from '../files/ca-file.js';
import { readText, whyUnreadable } from '../files/private-file.js';
import { type OutboundChoices, outboundOptionsIn, type Variables } from './outbound-options.js';

/** Plain data, which each thread gets when it starts. */
export interface OutboundSettings extends OutboundChoices {
  /** `user:password`, as read at startup. */
  readonly proxyKey: string | null;
  readonly ca: readonly string[] | undefined;
  readonly ignoredProxyNote: string | undefined;
}

/** Reads the files. Throws `CodedError` `usage`, which never quotes a file. */
export async function readOutboundSettings(
  choices: OutboundChoices,
  environment: Variables,
): Promise<OutboundSettings> {
  const { proxyUrl, proxyKeyFile, caFile } = choices;
  const unusable = (what: string, path: string) => (error: unknown) => {
    throw new CodedError('usage', `Cannot use the ${what} ${path} (${whyUnreadable(error)}).`);
  };
  const proxyKey =
    proxyKeyFile === undefined
      ? null
      : await readProxyKey(proxyKeyFile).catch(unusable('outbound proxy key file', proxyKeyFile));
  const ca =
    caFile === undefined
      ? undefined
      : await readCaFile(caFile).catch(unusable('outbound CA file', caFile));
  const unused = proxyUrl === undefined ? ignoredProxyNote(environment) : '';
  return {
    ...choices,
    proxyKey,
    ca,
    ignoredProxyNote: unused === '' ? undefined : `${unused} unless HALO_OUTBOUND_PROXY is set`,
  };
}

export function openOutbound(settings: OutboundSettings | undefined): OutboundClient {
  if (settings === undefined) return new OutboundClient();
  const { proxyUrl: url, proxyKeyFile, exceptions, ca } = settings;
  let lastProxyKey = settings.proxyKey;
  // Keeps the previous password if the read fails, because the file may be mid-rotation.
  const key = async (): Promise<string | null> => {
    if (proxyKeyFile !== undefined)
      lastProxyKey = await readProxyKey(proxyKeyFile).catch(() => lastProxyKey);
    return lastProxyKey;
  };
  const proxy = url === undefined ? undefined : { url, exceptions, key };
  return new OutboundClient({ proxy, ca, ignoredProxyNote: settings.ignoredProxyNote });
}

/** Creates the client of `halo`, which takes its settings from `HALO_OUTBOUND_…` variables. */
export async function openOutboundFrom(variables: Variables): Promise<OutboundClient> {
  return openOutbound(await readOutboundSettings(outboundOptionsIn(variables), variables));
}

/**
 * Reads `user:password`. The password is taken literally, so only a whole line can be a comment.
 */
export async function readProxyKey(path: string): Promise<string> {
  const lines = (await readText(path)).split('\n').map((line) => line.trim());
  const [key = '', ...others] = lines.filter((line) => line !== '' && !line.startsWith('#'));
  if (others.length === 0 && /^[^:]+:(?!\/\/\S*@)/.test(key)) return key;
  throw new Error('it must contain one line, user:password');
}
