/**
 * Caches and renews the short-lived credential of one upstream server, such as AWS credentials or
 * an OAuth token.
 *
 * The first call obtains it, and concurrent calls share that request. Shortly before it expires, a
 * call starts a renewal in the background. Calls wait only if there is no usable credential, or the
 * server has rejected it with 401 or 403.
 *
 * The gateway has its own cache, because the cloud libraries' caches cannot be told of a rejection.
 * Azure's managed identity still returns its cached token until that is about to expire.
 */
import type { Clock, Timer } from '#runtime/time/clock.js';
import type { KeyMask } from '../http/key-mask.js';
import type { UpstreamHandlers as Handlers } from '../http/upstream-handlers.js';
import {
  type Credential,
  CredentialError,
  type CredentialSource,
  failure,
  type Unsigned,
} from './credential.js';
import type { TokenClient } from './token-client.js';

/** Renew this long before expiry, but not before half the lifetime. AWS rotates 5 min ahead. */
const AHEAD_MS = 4 * 60_000;
/** Stop using a credential this long before expiry, so that it cannot expire in transit. */
const MARGIN_MS = 10_000;
/** A credential without an expiry is read again this often, in case its file has changed. */
const REREAD_MS = 5 * 60_000;
/** The longest that calls wait for a credential. */
const OBTAIN_MS = 10_000;
/** The pause after a failed renewal, and between renewals that 401 or 403 responses trigger. */
const PAUSE_MS = 2_000;
/** AWS's 403 errors for a bad credential. They become 401, since no permission is missing. */
const AWS_REJECTION = /^(ExpiredToken|UnrecognizedClient|InvalidSignature|InvalidClientTokenId)/;

/** The cached credential. Times are on the monotonic clock. */
interface CachedCredential {
  readonly credential: Credential;
  readonly renewAtMs: number;
  readonly usableUntilMs: number;
  isRejected: boolean;
}

export class RenewedCredential {
  private cached: CachedCredential | undefined;
  private renewing: Promise<void> | undefined;
  private failed: CredentialError | undefined;
  private pausedUntilMs = -Infinity;

  constructor(
    private readonly source: CredentialSource,
    private readonly client: TokenClient,
    private readonly mask: KeyMask,
    private readonly clock: Clock,
  ) {}

  /**
   * Returns the request's headers with the credential, and handlers that notice if the server
   * rejects it. Throws `CredentialError`.
   */
  async authorize(request: Unsigned, handlers: Handlers): Promise<[string[], Handlers]> {
    const cached = await this.current();
    const added = await cached.credential.headersFor(request, this.clock.wallMs());
    return [[...request.headers, ...added], watching(handlers, cached)];
  }

  /** Returns a usable credential. It starts a renewal if one is due, and waits only if it must. */
  private async current(): Promise<CachedCredential> {
    const nowMs = this.clock.monotonicMs();
    const before = this.usable();
    const mustWait = before === undefined || before.isRejected;
    const isPaused = nowMs < this.pausedUntilMs && (before ?? this.failed) !== undefined;
    if ((mustWait || nowMs >= before.renewAtMs) && !isPaused) {
      this.renewing ??= this.renew().finally(() => {
        this.renewing = undefined;
      });
    }
    if (mustWait) await this.renewing;
    // If renewal fails, a rejected credential is still tried: the 403 may concern one model only.
    const cached = this.usable();
    if (cached === undefined) throw this.failed ?? this.errorOf(failure('expired'));
    return cached;
  }

  private usable(): CachedCredential | undefined {
    const { cached } = this;
    return cached !== undefined && this.clock.monotonicMs() < cached.usableUntilMs
      ? cached
      : undefined;
  }

  /** Obtains a new credential, or stores the error in `failed`. Never rejects. */
  private async renew(): Promise<void> {
    const { clock } = this;
    let timer: Timer | undefined;
    const timeout = new Promise<never>((_, reject) => {
      timer = clock.schedule(() => reject(failure('timeout')), OBTAIN_MS);
    });
    try {
      const wasRejected = this.cached?.isRejected;
      const obtaining = this.source.obtain(this.client, clock.wallMs());
      this.cached = this.withDeadlines(await Promise.race([obtaining, timeout]));
      this.failed = undefined;
      if (wasRejected) this.pausedUntilMs = clock.monotonicMs() + PAUSE_MS;
    } catch (error) {
      this.failed = this.errorOf(error);
      this.pausedUntilMs = clock.monotonicMs() + PAUSE_MS;
    } finally {
      timer?.cancel();
    }
  }

  private withDeadlines(credential: Credential): CachedCredential {
    const { token, expiresAtMs = Infinity } = credential;
    const nowMs = this.clock.monotonicMs();
    const leftMs = expiresAtMs - this.clock.wallMs();
    if (!(leftMs > 0)) throw failure('expired');
    if (token !== undefined) this.mask.add(token);
    const freshMs = leftMs === Infinity ? REREAD_MS : leftMs - Math.min(AHEAD_MS, leftMs / 2);
    const usableUntilMs = nowMs + leftMs - Math.min(MARGIN_MS, leftMs / 10);
    return { credential, renewAtMs: nowMs + freshMs, usableUntilMs, isRejected: false };
  }

  private errorOf(cause: unknown): CredentialError {
    return new CredentialError(this.source, cause, this.source.hint);
  }
}

/** Wraps the handlers, so that status 401 or 403 marks the credential as rejected. */
function watching(handlers: Handlers, cached: CachedCredential): Handlers {
  return {
    onConnect: (abort) => handlers.onConnect?.(abort),
    onRequestSent: () => handlers.onRequestSent?.(),
    onResponseStarted: () => handlers.onResponseStarted?.(),
    onHeaders(status, raw, resume) {
      if (status === 401 || status === 403) cached.isRejected = true;
      const reported = status === 403 && isAwsRejection(raw) ? 401 : status;
      return handlers.onHeaders(reported, raw, resume);
    },
    onData: (chunk) => handlers.onData(chunk),
    onComplete: () => handlers.onComplete(),
    onError: (error) => handlers.onError(error),
  };
}

function isAwsRejection(raw: readonly Buffer[]): boolean {
  const at = raw.findIndex((one, index) => index % 2 === 0 && /^x-amzn-errortype$/i.test(`${one}`));
  return at >= 0 && AWS_REJECTION.test(`${raw[at + 1]}`);
}
