/**
 * Carries the choice of a provider from one call of a client's session to the next, for `Failover`.
 *
 * Prompt caches are per provider, so a session stays with the provider that last served it. If its
 * last call failed instead, the next call avoids that provider. Auxiliary calls, such as token
 * counting, follow the session's provider, but never change it.
 */
import type { Clock } from '#runtime/time/clock.js';
import { isAuxiliary } from '../endpoints.js';
import type { ModelState } from '../model-state.js';
import type { ModelRequest } from '../request/model-request.js';

/** A prompt cache lasts at most an hour, so a session that is idle for longer can move freely. */
const STICKY_MS = 60 * 60_000;

/** One call's view of its session. Without a `session`, it has no preference and stores nothing. */
export class SessionAffinity {
  /** The provider that last served the session, and so has its prompt cache. */
  readonly cachedAt: string | undefined;
  /** The provider that failed the session's last call. */
  readonly avoided: string | undefined;

  constructor(
    private readonly providers: ModelState['sessionProviders'],
    private readonly session: string | undefined,
    private readonly clock: Clock,
  ) {
    const last = session === undefined ? undefined : providers.get(session);
    if (last && clock.monotonicMs() - last.atMs < STICKY_MS) {
      if (last.hasFailed) this.avoided = last.provider;
      else this.cachedAt = last.provider;
    }
  }

  /** Makes the session's next call prefer this request's provider. */
  prefer(request: ModelRequest): void {
    this.store(request, false);
  }

  /** Makes the session's next call avoid this request's provider. */
  avoid(request: ModelRequest): void {
    this.store(request, true);
  }

  /** Expires the session's failure, so that its next call avoids no provider. */
  stopAvoiding({ endpoint }: ModelRequest): void {
    if (this.session === undefined || isAuxiliary(endpoint)) return;
    const last = this.providers.get(this.session);
    if (last?.hasFailed) this.providers.set(this.session, { ...last, atMs: -Infinity });
  }

  private store({ model, endpoint }: ModelRequest, hasFailed: boolean): void {
    if (this.session === undefined || isAuxiliary(endpoint)) return;
    const provider = model.provider.name;
    const last = this.providers.get(this.session);
    // A concurrent call of the session may already have found a provider that works.
    if (hasFailed && last?.hasFailed === false && last.provider !== provider) return;
    this.providers.set(this.session, { provider, hasFailed, atMs: this.clock.monotonicMs() });
  }
}
