/**
 * Obtains, saves and renews a CI job's Halos tokens, one for each audience. Each is exchanged for
 * the ID token of the job's issuer, such as GitHub.
 *
 * The tokens are saved, because a client can start its hook and its key helper without the job's
 * variables, and an ID token can expire before the job ends. The credential that requests ID tokens
 * is never saved: with it, the agent could obtain a token for a cloud. So only a process that has
 * the credential can renew a token.
 */

import { guardTagOf } from '#coding-agents/hooks/secret-placeholder.js';
import { MODEL_AUDIENCE } from '#coding-agents/settings/commands.js';
import { HOOKS_AUDIENCE } from '#identity/job.js';
import { parseObject } from '#runtime/json.js';
import { unverifiedClaims } from '#runtime/jwt-payload.js';
import { attempt } from '../attempt.js';
import type { Host } from '../host.js';
import { CallError, isOutage } from '../server-client.js';
import type { StateDirectory } from '../state.js';
import type { Workload } from '../workload.js';

export const EGRESS_AUDIENCE = 'halo:egress';
/**
 * A second token for the gateway, which declares the guard: the hook's check for placeholders of
 * hidden secrets. Both tokens are saved. Only the key helper (`halod token`) learns whether its
 * session has the hook, and by then it may be unable to obtain a token.
 */
export const GUARDED_GATEWAY = 'guarded-gateway';
const NAMES = {
  [HOOKS_AUDIENCE]: 'job-hook',
  [MODEL_AUDIENCE]: 'job-gateway',
  [GUARDED_GATEWAY]: 'job-gateway-guarded',
  [EGRESS_AUDIENCE]: 'job-egress',
} as const;
/** A token is renewed this long before it expires, or at half its lifetime if that is later. */
const RENEWAL_MS = 60_000;

type TokenKind = keyof typeof NAMES;
type JobAudience = Exclude<TokenKind, typeof GUARDED_GATEWAY>;

interface SavedToken {
  /** Identifies the job that saved the token. */
  readonly fingerprint: string;
  readonly token: string;
  readonly renewAtMs: number;
  /** Absent in a token that `halod` 1.6 saved, which is then not used as a fallback. */
  readonly expiresAtMs?: number;
}

/** This process cannot obtain a valid ID token. Halos itself may be up. */
class NoIdToken extends Error {
  constructor(
    override readonly cause: Error,
    hadToken: boolean,
  ) {
    super(
      hadToken
        ? `the job’s token has expired, and cannot be renewed (${cause.message}). ` +
            'Set a ttl in workloads.yaml that outlasts the job.'
        : `the job has no token from its issuer: ${cause.message}`,
    );
  }
}

export function isJobAudience(audience: string): audience is JobAudience {
  return audience !== GUARDED_GATEWAY && Object.hasOwn(NAMES, audience);
}

/** The saved tokens of one job. Callers try `fresh` first, and then `renewed` or `obtain`. */
export class JobTokens {
  private readonly state: StateDirectory;

  constructor(
    private readonly workload: Workload,
    private readonly host: Host,
  ) {
    this.state = workload.folder?.state ?? workload.state;
  }

  /** The saved token, unless it is due for renewal. */
  async fresh(kind: TokenKind): Promise<string | undefined> {
    const saved = await this.saved(kind);
    return saved && this.host.clock.wallMs() < saved.renewAtMs ? saved.token : undefined;
  }

  /**
   * Returns a new token, or else the saved one while it lasts. Never hides a rejection by Halos.
   */
  async renewed(kind: TokenKind, timeoutMs?: number): Promise<string> {
    const saved = await this.saved(kind);
    const unexpiredToken =
      this.host.clock.wallMs() < (saved?.expiresAtMs ?? 0) ? saved?.token : undefined;
    let idToken: string;
    try {
      idToken = await this.workload.subject();
      // Without a saved token, the server reports the expiry.
      if (saved && this.hasExpired(idToken)) throw new Error('its ID token has expired too');
    } catch (error) {
      if (unexpiredToken !== undefined) return unexpiredToken;
      throw new NoIdToken(error as Error, saved !== undefined);
    }
    try {
      return await this.exchange(idToken, kind, timeoutMs);
    } catch (error) {
      const isUnavailable = isOutage(error) || (error instanceof CallError && error.isTransient);
      if (isUnavailable && unexpiredToken !== undefined) return unexpiredToken;
      throw error;
    }
  }

  /** As `renewed`, for a command that can wait for a restart of the server. */
  async obtain(kind: TokenKind): Promise<string> {
    try {
      return await this.workload.client.retrying(() => this.renewed(kind));
    } catch (error) {
      // A job that never had a token is set up wrongly, which the cause reports as a usage error.
      const isFirst = error instanceof NoIdToken && (await this.saved(kind)) === undefined;
      throw isFirst ? error.cause : error;
    }
  }

  /** The saved token, even if it has expired. */
  async last(kind: TokenKind): Promise<string | undefined> {
    return (await this.saved(kind))?.token;
  }

  forget(): void {
    for (const name of Object.values(NAMES)) this.state.saveToken(name, undefined);
  }

  /** Reads the saved token, unless its fingerprint shows that another job has left it there. */
  private async saved(kind: TokenKind): Promise<SavedToken | undefined> {
    const saved = parseObject(attempt(() => this.state.savedToken(NAMES[kind])) ?? '');
    if (typeof saved?.['token'] !== 'string') return undefined;
    const fingerprint = await this.workload.fingerprint().catch(() => undefined);
    // A process without the job's variables cannot compute the fingerprint. It trusts the token
    // only if the folder is private to one job.
    const isOfThisJob =
      fingerprint === undefined
        ? this.workload.folder !== undefined
        : fingerprint === saved['fingerprint'];
    return isOfThisJob ? (saved as unknown as SavedToken) : undefined;
  }

  private hasExpired(idToken: string): boolean {
    return Number(unverifiedClaims(idToken)['exp']) * 1_000 <= this.host.clock.wallMs();
  }

  private async exchange(idToken: string, kind: TokenKind, timeoutMs?: number) {
    const { workload } = this;
    const fingerprint = await workload.fingerprint();
    const startMs = this.host.clock.wallMs();
    const request =
      kind === GUARDED_GATEWAY
        ? { audiences: [MODEL_AUDIENCE], guard: guardTagOf(workload.url) }
        : { audiences: [kind] };
    const { token, ttlMs } = await workload.exchange(idToken, request, timeoutMs);
    const expiresAtMs = startMs + ttlMs;
    const renewAtMs = expiresAtMs - Math.min(RENEWAL_MS, ttlMs / 2);
    const saved: SavedToken = { fingerprint, token, renewAtMs, expiresAtMs };
    attempt(() => workload.folder?.create());
    this.state.saveToken(NAMES[kind], JSON.stringify(saved));
    return token;
  }
}
