/** Loads a workload issuer's keys from the URL or file in its `workloads.yaml` entry. */

import type { IncomingMessage } from 'node:http';
import { readTextInside, whyUnreadable } from '#command-line/files/private-file.js';
import type { OutboundClient } from '#http/outbound/client.js';
import { isStalled, OutboundError } from '#http/outbound/outbound-error.js';
import { readCapped } from '#runtime/read-capped.js';
import { decodeText } from '#runtime/text/decode-text.js';
import type { Clock } from '#runtime/time/clock.js';
import type { Workload } from '../settings.js';

const FETCH_WITHIN_MS = 5_000;
const JWKS_BYTES_MAX = 1024 * 1024;

export type KeySource = Pick<Workload, 'jwksUrl' | 'jwksFile' | 'caFile' | 'tokenFile'>;

export interface KeyServices {
  readonly outbound: OutboundClient;
  readonly clock: Clock;
}

export interface LoadedKeys {
  readonly text: string;
  /** From `Cache-Control`; undefined if the source does not specify it. */
  readonly maxAgeMs: number | undefined;
}

/** Loads the key set as text. Rejects with an `Error` whose message is fit for the log. */
export async function loadKeys(
  source: KeySource,
  filesDir: string | null,
  { outbound, clock }: KeyServices,
): Promise<LoadedKeys> {
  const { jwksUrl, jwksFile = '', caFile, tokenFile } = source;
  if (jwksUrl === undefined) return { text: await readInside(filesDir, jwksFile), maxAgeMs: 0 };
  const ca = caFile === undefined ? undefined : await readInside(filesDir, caFile);
  const token = tokenFile === undefined ? undefined : await readInside(filesDir, tokenFile);
  const abort = new AbortController();
  const timer = clock.schedule(() => abort.abort(), FETCH_WITHIN_MS);
  const headers = {
    accept: 'application/jwk-set+json, application/json',
    ...(token === undefined ? {} : { authorization: `Bearer ${token.trim()}` }),
  };
  const { signal } = abort;
  try {
    const request = { url: new URL(jwksUrl), method: 'GET', headers, ca, signal };
    return await readResponse(await outbound.send(request));
  } catch (error) {
    if (isStalled(error, signal)) throw new Error('jwksUrl did not respond within 5 seconds');
    if (error instanceof OutboundError)
      throw new Error(`jwksUrl is unreachable (${error.message})`);
    throw error;
  } finally {
    timer.cancel();
  }
}

async function readResponse(response: IncomingMessage): Promise<LoadedKeys> {
  if (response.statusCode !== 200) {
    response.destroy();
    throw new Error(`jwksUrl returned status ${response.statusCode}`);
  }
  const tooLarge = (): Error => new Error('jwksUrl returned more than 1 MiB');
  const body = await readCapped(response, JWKS_BYTES_MAX, tooLarge);
  const control = response.headers['cache-control'] ?? '';
  const seconds = /no-store|no-cache/i.test(control) ? '0' : /max-age=(\d+)/i.exec(control)?.[1];
  const maxAgeMs = seconds === undefined ? undefined : Number(seconds) * 1000;
  return { text: decodeText(body), maxAgeMs };
}

/**
 * Reads a file in `--workload-files-dir`, and no other. A policy must not be able to send the
 * server's other files to its `jwksUrl`.
 */
export async function readInside(filesDir: string | null, name: string): Promise<string> {
  if (filesDir === null) throw new Error(`reading ${name} requires --workload-files-dir`);
  try {
    return await readTextInside(filesDir, name);
  } catch (error) {
    throw new Error(`cannot read ${name}: ${whyUnreadable(error)}`);
  }
}
