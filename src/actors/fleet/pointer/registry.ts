/**
 * Downloads the release pointer, a signed statement of the release that devices must run, from the
 * URL in `posture.yaml`. The same address restrictions apply as for webhooks.
 */

import { privateAddressRule } from '#http/outbound/address-rule.js';
import type { OutboundClient } from '#http/outbound/client.js';
import {
  ADDRESS_REJECTED,
  codeOf,
  HOST_NOT_FOUND,
  isStalled,
  reasonOf,
} from '#http/outbound/outbound-error.js';
import { CodedError } from '#runtime/failure.js';
import { readCapped } from '#runtime/read-capped.js';
import { decodeText, TextError } from '#runtime/text/decode-text.js';
import type { Clock } from '#runtime/time/clock.js';
import { UNREACHABLE } from './contract.js';
import { POINTER_BYTES_MAX } from './schemas.js';

export const FETCH_MAX_MS = 5_000;

const HEADERS = {
  'cache-control': 'no-cache',
  'accept-encoding': 'identity',
};

export interface RegistryEnvironment {
  readonly clock: Clock;
  readonly outbound: OutboundClient;
}

interface Registry {
  readonly url: string;
  readonly allowPrivate: boolean;
}

/** The file's text, without surrounding whitespace. Rejects with `CodedError`. */
export async function fetchPointer(
  registry: Registry,
  { clock, outbound }: RegistryEnvironment,
  signal: AbortSignal,
): Promise<string> {
  const stop = new AbortController();
  const abort = (): void => stop.abort();
  const timer = clock.schedule(abort, FETCH_MAX_MS);
  signal.addEventListener('abort', abort);
  try {
    return decodeText(await download(registry, outbound, stop.signal)).trim();
  } catch (error) {
    if (!isStalled(error, stop.signal)) throw toCodedError(error);
    throw unreachable(`did not respond within ${FETCH_MAX_MS / 1000} seconds`);
  } finally {
    timer.cancel();
    signal.removeEventListener('abort', abort);
    abort();
  }
}

async function download(registry: Registry, outbound: OutboundClient, signal: AbortSignal) {
  const url = new URL(registry.url);
  const rule = privateAddressRule(registry.allowPrivate);
  const response = await outbound.send({ url, method: 'GET', headers: HEADERS, signal, rule });
  const { statusCode = 0 } = response;
  if (statusCode !== 200) {
    response.destroy();
    const note = response.headers.location === undefined ? '' : ', and redirects are not followed';
    throw unreachable(`returned status ${statusCode}${note}`);
  }
  const message = `The pointer exceeds ${POINTER_BYTES_MAX} bytes.`;
  return readCapped(response, POINTER_BYTES_MAX, () => new CodedError('too_large', message));
}

/** Converts a download error. Its message omits the URL, whose query may hold a secret. */
function toCodedError(error: unknown): CodedError {
  if (error instanceof TextError) return new CodedError('malformed', 'The pointer is not text.');
  if (error instanceof CodedError) return error;
  if (codeOf(error) === ADDRESS_REJECTED) {
    return unreachable('is in a private network, which needs release.allowPrivate');
  }
  const reason = reasonOf(error);
  if (reason === HOST_NOT_FOUND) return unreachable('has a host name that was not found');
  return unreachable(`cannot be reached (${reason})`);
}

function unreachable(why: string): CodedError {
  return new CodedError(UNREACHABLE, `The release registry ${why}.`);
}
