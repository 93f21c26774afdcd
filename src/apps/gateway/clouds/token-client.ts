/**
 * The HTTP client that the cloud libraries and the OAuth grant use to request tokens. Unlike the
 * libraries' own clients, it uses the upstream server's `proxy`, and ignores `HTTPS_PROXY`.
 */
import { Agent, type buildConnector, fetch, type RequestInit, type Response } from 'undici';
import { HTTP_1_ONLY } from '#http/outbound/http-version.js';
import type { Clock } from '#runtime/time/clock.js';

/** A token response has a few kilobytes. */
const RESPONSE_BYTES_MAX = 1024 * 1024;
/**
 * Limits the wait for the headers, and each pause within the body. It is no total deadline: it ends
 * a silent request that is still open after `RenewedCredential` has stopped waiting for it.
 */
const SILENCE_MS = 10_000;

const OPTIONS = {
  ...HTTP_1_ONLY,
  maxResponseSize: RESPONSE_BYTES_MAX,
  headersTimeout: SILENCE_MS,
  bodyTimeout: SILENCE_MS,
};

/**
 * The agent for requests without a proxy. It is never closed, because Azure's library keeps the
 * first client that it is given, also across reloads.
 */
let direct: Agent | undefined;

export class TokenClient {
  private readonly proxied: Agent | undefined;

  constructor(
    connect: buildConnector.connector | undefined,
    private readonly clock: Clock,
  ) {
    this.proxied = connect && new Agent({ ...OPTIONS, connect });
  }

  /**
   * Sends a request. Only HTTPS uses the proxy: metadata services are local, and use plain HTTP.
   */
  async fetch(url: string | URL, init: RequestInit): Promise<Response> {
    direct ??= new Agent(OPTIONS);
    const dispatcher = (String(url).startsWith('https:') && this.proxied) || direct;
    try {
      return await fetch(url, { ...init, dispatcher, redirect: 'manual' });
    } catch (error) {
      throw (error as Error).cause ?? error;
    }
  }

  signalAfter(timeoutMs: number): AbortSignal {
    const controller = new AbortController();
    this.clock.schedule(() => controller.abort(), timeoutMs);
    return controller.signal;
  }

  async close(): Promise<void> {
    await this.proxied?.destroy();
  }
}
