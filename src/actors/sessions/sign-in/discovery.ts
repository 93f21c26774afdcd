/**
 * Identity provider metadata (OpenID Connect Discovery 1.0), fetched on first use so that a
 * provider outage does not stop a replica from starting. The libraries are also loaded then, so a
 * server without a provider pays nothing.
 */

import type * as jose from 'jose';
import type * as openid from 'openid-client';
import type { OutboundClient } from '#http/outbound/client.js';
import { type Fetch, type FetchOptions, fetchWith } from '#http/outbound/fetch.js';
import type { Log } from '#runtime/log/log.js';
import { backoffMs } from '#runtime/time/backoff.js';
import type { Clock } from '#runtime/time/clock.js';
import { HOUR_MS } from '#runtime/time/units.js';
import type { ProviderOptions } from '../options.js';
import { CALL_SECONDS_MAX, unavailable } from './provider-calls.js';
import { causeOf, rejectionBy } from './provider-failure.js';

export interface DiscoveredProvider {
  readonly openid: typeof openid;
  readonly jose: typeof jose;
  readonly configuration: openid.Configuration;
  readonly metadata: openid.ServerMetadata;
  readonly keys: ReturnType<typeof jose.createRemoteJWKSet>;
  readonly foundAtMs: number;
}

/** The delay after the first failure. It doubles with each further one. */
const RETRY_MIN_MS = 500;
/** The longest delay, which bounds how long a recovered provider stays unused. */
const RETRY_MAX_MS = 15_000;
/** When to refresh the metadata. The cached copy is served until the refresh succeeds. */
const METADATA_TTL_MS = HOUR_MS;
/** The minimum time between key fetches that tokens with an unknown `kid` can trigger. */
const KEYS_COOLDOWN_MS = 5_000;
export const CLOCK_SKEW_SECONDS = 60;

/** Fetches and caches the provider's metadata for one HTTP thread. */
export class Discovery {
  private found: DiscoveredProvider | undefined;
  private refreshing: Promise<DiscoveredProvider> | undefined;
  private failures = 0;
  private notBeforeMs = 0;
  /** Set if the last attempt got a 4xx; callers get it until the next attempt. */
  private rejection: Error | undefined;

  constructor(
    private readonly options: Pick<ProviderOptions, 'issuer' | 'clientId'>,
    private readonly authentication: (library: typeof openid) => openid.ClientAuth,
    private readonly outbound: OutboundClient,
    private readonly clock: Clock,
    private readonly log: Log,
  ) {}

  /**
   * Returns the provider, or rejects with an `identity_provider_*` problem. Concurrent callers
   * share one request.
   */
  async provider(): Promise<DiscoveredProvider> {
    const { found } = this;
    const nowMs = this.clock.monotonicMs();
    if (found !== undefined) {
      if (nowMs - found.foundAtMs > METADATA_TTL_MS)
        void this.refresh(nowMs).catch(() => undefined);
      return found;
    }
    return this.refresh(nowMs);
  }

  private refresh(nowMs: number): Promise<DiscoveredProvider> {
    if (this.refreshing !== undefined) return this.refreshing;
    if (nowMs < this.notBeforeMs) return Promise.reject(this.rejection ?? unavailable());
    const refreshing = this.find().finally(() => {
      this.refreshing = undefined;
    });
    this.refreshing = refreshing;
    return refreshing;
  }

  private async find(): Promise<DiscoveredProvider> {
    try {
      const found = await this.discovered();
      if (this.failures > 0) this.log.info({}, 'The identity provider is reachable again.');
      this.failures = 0;
      this.found = found;
      return found;
    } catch (error) {
      this.failures += 1;
      const bounds = { backoffMinMs: RETRY_MIN_MS, backoffMaxMs: RETRY_MAX_MS };
      const pauseMs = backoffMs(this.failures, bounds);
      this.notBeforeMs = this.clock.monotonicMs() + pauseMs;
      this.rejection = rejectionBy(error, this.log);
      if (this.rejection !== undefined) throw this.rejection;
      const { issuer } = this.options;
      const reason = causeOf(error);
      this.log.warn({ issuer, reason, pauseMs }, 'The identity provider cannot be reached.');
      throw unavailable();
    }
  }

  private async discovered(): Promise<DiscoveredProvider> {
    const [openid, jose] = await Promise.all([import('openid-client'), import('jose')]);
    const server = new URL(this.options.issuer);
    const isPlain = server.protocol === 'http:';
    const send = fetchWith(this.outbound);
    const configuration = await openid.discovery(
      server,
      this.options.clientId,
      { [openid.clockTolerance]: CLOCK_SKEW_SECONDS },
      this.authentication(openid),
      {
        // The configuration keeps it for the token and userinfo requests.
        [openid.customFetch]: send,
        timeout: CALL_SECONDS_MAX,
        execute: isPlain ? [openid.allowInsecureRequests] : [],
      },
    );
    const metadata = configuration.serverMetadata();
    const keysAt = URL.canParse(metadata.jwks_uri ?? '') ? new URL(metadata.jwks_uri ?? '') : null;
    if (keysAt === null || (keysAt.protocol !== 'https:' && !isPlain)) {
      throw new Error('the provider has no https URL for its signing keys (jwks_uri)');
    }
    const keys = jose.createRemoteJWKSet(keysAt, {
      timeoutDuration: CALL_SECONDS_MAX * 1_000,
      cooldownDuration: KEYS_COOLDOWN_MS,
      [jose.customFetch]: (url, options) => fetchKeys(send, url, options),
    });
    const foundAtMs = this.clock.monotonicMs();
    return { openid, jose, configuration, metadata, keys, foundAtMs };
  }
}

/** Fetches the signing keys. jose's own error for a failed response would omit the status. */
async function fetchKeys(send: Fetch, url: string, options: FetchOptions): Promise<Response> {
  const response = await send(url, options);
  if (response.status < 400) return response;
  await response.body?.cancel();
  throw new Error('the request for the signing keys (jwks_uri) failed', { cause: response });
}
