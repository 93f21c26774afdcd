/** Downloads the release pointer, with the same address restrictions as webhooks. */

import type { HostLookup } from '../../../../effects/host-lookup.js';
import { sendPinned } from '../../../../effects/pinned-request.js';
import { CodedError } from '../../../../runtime/failure.js';
import { readCapped } from '../../../../runtime/read-capped.js';
import { decodeText, TextError } from '../../../../runtime/text/decode-text.js';
import type { Clock } from '../../../../runtime/time/clock.js';
import { UNREACHABLE } from './contract.js';
import { POINTER_BYTES_MAX } from './schemas.js';

export const FETCH_MAX_MS = 5_000;

const HEADERS = {
  'user-agent': 'halos',
  'cache-control': 'no-cache',
  'accept-encoding': 'identity',
};

export interface RegistryEnvironment {
  readonly clock: Clock;
  readonly hosts: HostLookup;
}

interface Registry {
  readonly url: string;
  readonly allowPrivate: boolean;
}

/** The file's text, without surrounding whitespace. Rejects with `CodedError`. */
export async function fetchPointer(
  registry: Registry,
  { clock, hosts }: RegistryEnvironment,
  signal: AbortSignal,
): Promise<string> {
  const stop = new AbortController();
  const abort = (): void => stop.abort();
  const timer = clock.schedule(abort, FETCH_MAX_MS);
  signal.addEventListener('abort', abort);
  // A name lookup cannot be aborted, so the deadline does not wait for it.
  const stopped = new Promise<never>((_resolve, reject) => {
    const late = unreachable(`did not respond within ${FETCH_MAX_MS / 1000} seconds`);
    stop.signal.addEventListener('abort', () => reject(late));
  });
  try {
    return decodeText(await Promise.race([stopped, download(registry, hosts, stop.signal)])).trim();
  } catch (error) {
    throw toCodedError(error);
  } finally {
    timer.cancel();
    signal.removeEventListener('abort', abort);
    abort();
  }
}

async function download(registry: Registry, hosts: HostLookup, signal: AbortSignal) {
  const url = new URL(registry.url);
  const addresses = await hosts.find(url.hostname, registry.allowPrivate);
  signal.throwIfAborted();
  const options = { method: 'GET', headers: { ...HEADERS, host: url.host }, signal };
  const response = await sendPinned(url, addresses, options);
  const { statusCode = 0 } = response;
  if (statusCode !== 200) {
    response.destroy();
    const note = response.headers.location === undefined ? '' : ', and redirects are not followed';
    throw unreachable(`returned status ${statusCode}${note}`);
  }
  const message = `The pointer exceeds ${POINTER_BYTES_MAX} bytes.`;
  return readCapped(response, POINTER_BYTES_MAX, () => new CodedError('too_large', message));
}

/** Messages omit the URL, whose query may hold a secret. */
function toCodedError(error: unknown): CodedError {
  if (error instanceof TextError) return new CodedError('malformed', 'The pointer is not text.');
  const { code } = error as { code?: unknown };
  if (code === 'webhook_unreachable') return unreachable('has a host name that was not found');
  if (code === 'webhook_address_refused') {
    return unreachable('is in a private network, which needs release.allowPrivate');
  }
  if (error instanceof CodedError) return error;
  return unreachable(`cannot be reached${typeof code === 'string' ? ` (${code})` : ''}`);
}

function unreachable(why: string): CodedError {
  return new CodedError(UNREACHABLE, `The release registry ${why}.`);
}
