/**
 * Sends one request to an address that an MCP server chose, guarded against server-side request
 * forgery. It reaches only public addresses and the server's `privateNetworks`, prefers the
 * declared proxy, and follows no redirect.
 */
import { readTextInside, whyUnreadable } from '#command-line/files/private-file.js';
import { isWebhookAddress } from '#delivery/webhook-address.js';
import type { AddressRule, Hosts } from '#http/outbound/address-rule.js';
import { OutboundClient } from '#http/outbound/client.js';
import { isAllowed, isWithin, parseNetwork } from '#http/outbound/networks.js';
import {
  ADDRESS_REJECTED,
  ADDRESS_UNKNOWN,
  codeOf,
  HOST_NOT_FOUND,
  isStalled,
  OutboundError,
  reasonOf,
} from '#http/outbound/outbound-error.js';
import { readCapped } from '#runtime/read-capped.js';
import type { DeclaredServer } from '../settings.js';
import { UpstreamError } from './failure.js';

/** Metadata and token responses have a few kilobytes. */
const RESPONSE_BYTES_MAX = 256 * 1024;

/** How to reach one MCP server and its authorization server, until `signal` aborts. */
export interface Reach {
  readonly server: DeclaredServer;
  readonly filesDir: string | null;
  readonly hosts: Hosts;
  /** Default: direct connections, with Node's own CAs. */
  readonly outbound?: OutboundClient;
  readonly signal: AbortSignal;
}

export interface Sent {
  readonly method: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string | undefined;
  /** Discards the body, for a response that may never end. */
  readonly skipsBody?: boolean;
}

export interface Received {
  readonly status: number;
  readonly challenge: string;
  readonly text: string;
}

/** Sends the request, and reads its response. Rejects with `UpstreamError`. */
export async function guardedRequest(reach: Reach, address: string, sent: Sent): Promise<Received> {
  if (!isWebhookAddress(address, true)) throw new UpstreamError('a discovered URL is invalid');
  const url = new URL(address);
  const { server, signal, outbound = new OutboundClient() } = reach;
  const { method, headers, body, skipsBody } = sent;
  const { proxy: proxyUrl, proxyKeyFile } = server;
  const key = proxyKeyFile === undefined ? null : await readNamedFile(reach, proxyKeyFile);
  const proxy = proxyUrl === undefined ? undefined : { url: proxyUrl, key };
  const rule = ruleFor(reach, url);
  try {
    const response = await outbound.send({ url, method, headers, body, signal, rule, proxy });
    const challenge = response.headers['www-authenticate'] ?? '';
    const status = response.statusCode ?? 0;
    if (skipsBody) {
      response.destroy();
      return { status, challenge, text: '' };
    }
    const tooLarge = (): Error => new OutboundError('TOO_LARGE', 'the response is too large');
    const bytes = await readCapped(response, RESPONSE_BYTES_MAX, tooLarge);
    return { status, challenge, text: new TextDecoder().decode(bytes) };
  } catch (error) {
    throw new UpstreamError(whyFailed(error, url, reach));
  }
}

/** Reads a one-line file in `--connection-files-dir`. The policy's authors can name no other. */
export async function readNamedFile(
  { filesDir }: Pick<Reach, 'filesDir'>,
  name: string,
): Promise<string> {
  if (filesDir === null) throw new UpstreamError(`${name} needs --connection-files-dir`);
  const text = await readTextInside(filesDir, name).catch((error: unknown) => {
    throw new UpstreamError(`${name} cannot be read (${whyUnreadable(error)})`);
  });
  if (/^[ -~]+$/.test(text.trim())) return text.trim();
  throw new UpstreamError(`${name} must be one line of ASCII`);
}

function ruleFor({ server, hosts }: Reach, url: URL): AddressRule {
  const networks = server.privateNetworks.flatMap((text) => {
    const network = parseNetwork(text);
    return network === undefined ? [] : [network];
  });
  const isSecure = url.protocol === 'https:';
  const allows = (address: string): boolean => (isSecure ? isAllowed : isWithin)(address, networks);
  return { allows, needsAddress: !isSecure, hosts };
}

function whyFailed(error: unknown, url: URL, { server, signal }: Reach): string {
  const code = codeOf(error);
  if (code === ADDRESS_UNKNOWN && server.proxy === undefined) {
    return `${url.host} uses plain http, so it must be listed in HALO_OUTBOUND_NO_PROXY`;
  }
  if (code === ADDRESS_REJECTED || code === ADDRESS_UNKNOWN) {
    return url.protocol === 'https:'
      ? `${url.host} has an address that is neither public nor in privateNetworks`
      : `${url.host} uses plain http outside privateNetworks`;
  }
  const reason = isStalled(error, signal) ? 'timeout' : reasonOf(error);
  if (reason === HOST_NOT_FOUND) return `${url.hostname} was not found`;
  return `the request to ${url.host} failed (${reason})`;
}
