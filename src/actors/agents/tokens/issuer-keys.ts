/**
 * Caches the public keys of one workload issuer, and verifies signatures with them. The keys are
 * reloaded when they expire, and at a limited rate when a token names an unknown key, as after a
 * rotation. The last good keys stay in use during an outage.
 */

import { compactVerify, createLocalJWKSet, errors, type JWK } from 'jose';
import { parseObject } from '#runtime/json.js';
import type { Clock } from '#runtime/time/clock.js';
import { DAY_MS } from '#runtime/time/units.js';
import type { LoadedKeys } from './jwks-source.js';
import { EXTERNAL_ALGORITHMS, parseJws } from './jws.js';

/** The shortest caching time, and the pause between refreshes that unknown keys trigger. */
const REFRESH_PAUSE_MS = 30_000;
const MAX_AGE_DEFAULT_MS = 5 * 60_000;
const MAX_AGE_MAX_MS = DAY_MS;
/** The retry delay until keys have been loaded for the first time. */
const RETRY_PAUSE_MS = 5_000;
const OPTIONS = { algorithms: EXTERNAL_ALGORITHMS };

type KeySet = ReturnType<typeof createLocalJWKSet>;

/** `unavailable`: the key that signed the token may exist, but cannot be loaded now. */
export type Verdict = 'valid' | 'invalid' | 'unavailable';

/** Each HTTP thread has one instance per key source. */
export class IssuerKeys {
  private keys: KeySet | undefined;
  /** On the monotonic clock, like `throttledUntilMs`. */
  private freshUntilMs = Number.NEGATIVE_INFINITY;
  private throttledUntilMs = Number.NEGATIVE_INFINITY;
  private loading: Promise<boolean> | undefined;

  constructor(
    private readonly load: () => Promise<LoadedKeys>,
    private readonly clock: Clock,
    private readonly onFailure: (error: unknown) => void,
  ) {}

  /**
   * Verifies the token’s signature. Expired keys are reloaded first. If the token’s key is then
   * unknown, the keys are reloaded and tried again, unless they were just loaded, `seeksKey` is
   * false or the rate limit applies.
   */
  async verify(token: string, seeksKey = true): Promise<Verdict> {
    const isDue = this.clock.monotonicMs() >= this.freshUntilMs;
    const isLoaded = isDue && (await this.refresh());
    const { keys } = this;
    if (keys === undefined) return 'unavailable';
    const verdict = await verifyWith(keys, token);
    // A token without a `kid` that was signed with a new key looks like a bad signature. So a
    // failure is final only if the token names its key.
    const isDefinitelyInvalid = verdict === 'invalid' && parseJws(token)?.header['kid'];
    if (verdict === 'valid' || isDefinitelyInvalid) {
      return verdict;
    }
    const withoutRefresh = verdict === 'invalid' ? 'invalid' : 'unavailable';
    if (isDue) return isLoaded ? 'invalid' : withoutRefresh;
    if (!seeksKey) return withoutRefresh;
    if (this.keys === keys && !(await this.refreshForUnknownKey())) return withoutRefresh;
    return (await verifyWith(this.keys ?? keys, token)) === 'valid' ? 'valid' : 'invalid';
  }

  private async refreshForUnknownKey(): Promise<boolean> {
    if (this.loading !== undefined) return await this.loading;
    const nowMs = this.clock.monotonicMs();
    if (nowMs < this.throttledUntilMs) return false;
    this.throttledUntilMs = nowMs + REFRESH_PAUSE_MS;
    return await this.refresh();
  }

  /**
   * Reloads the keys, and resolves with whether that worked. Concurrent callers share a request.
   */
  private refresh(): Promise<boolean> {
    this.loading ??= this.replaceKeys().finally(() => {
      this.loading = undefined;
    });
    return this.loading;
  }

  private async replaceKeys(): Promise<boolean> {
    try {
      const { text, maxAgeMs = MAX_AGE_DEFAULT_MS } = await this.load();
      this.keys = keySetOf(text);
      const keptMs = Math.min(Math.max(maxAgeMs, REFRESH_PAUSE_MS), MAX_AGE_MAX_MS);
      this.freshUntilMs = this.clock.monotonicMs() + keptMs;
      return true;
    } catch (error) {
      const pauseMs = this.keys === undefined ? RETRY_PAUSE_MS : REFRESH_PAUSE_MS;
      this.freshUntilMs = Math.max(this.freshUntilMs, this.clock.monotonicMs() + pauseMs);
      this.onFailure(error);
      return false;
    }
  }
}

export function keySetOf(text: string): KeySet {
  const keys = parseObject(text)?.['keys'];
  if (!Array.isArray(keys)) throw new Error('the content is not a JSON Web Key Set');
  // A SPIFFE bundle marks its token keys `jwt-svid`; jose accepts only `sig`.
  const usable = (keys as JWK[]).map((key) =>
    key?.use === 'jwt-svid' ? { ...key, use: 'sig' } : key,
  );
  return createLocalJWKSet({ keys: usable });
}

async function verifyWith(keys: KeySet, token: string): Promise<Verdict | 'unknown key'> {
  try {
    await compactVerify(token, keys, OPTIONS);
    return 'valid';
  } catch (error) {
    if (error instanceof errors.JWKSNoMatchingKey) return 'unknown key';
    if (!(error instanceof errors.JWKSMultipleMatchingKeys)) return 'invalid';
    // The token has no `kid`.
    for await (const key of error) {
      if (await compactVerify(token, key, OPTIONS).catch(() => undefined)) return 'valid';
    }
    return 'invalid';
  }
}
