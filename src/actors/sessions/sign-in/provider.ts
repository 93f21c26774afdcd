/** The OIDC client for the identity provider: OpenID Connect Core 1.0 with PKCE. */
import type * as openid from 'openid-client';
import type { OutboundClient } from '#http/outbound/client.js';
import type { Log } from '#runtime/log/log.js';
import { problemError } from '#runtime/problem.js';
import type { Clock } from '#runtime/time/clock.js';
import type { SignOutByProvider } from '../contract.js';
import type { ProviderOptions } from '../options.js';
import { sessionProblems } from '../problems.js';
import { type Claims, isIncomplete, namesUser, withUserInfo } from './claims.js';
import { readClientSecret } from './client-secret.js';
import { CLOCK_SKEW_SECONDS, type DiscoveredProvider, Discovery } from './discovery.js';
import type { LoginState } from './login-state.js';
import { verifyLogoutToken } from './logout-token.js';
import { ProviderCalls, unavailable } from './provider-calls.js';
import { causeOf, failedAtProvider, httpStatusOf, oauthError } from './provider-failure.js';

export interface ProviderResponse {
  readonly code: string;
  /** The issuer of the response (RFC 9207). */
  readonly iss?: string | undefined;
}

export interface VerifiedSignIn {
  readonly issuer: string;
  readonly subject: string;
  readonly session: string | undefined;
  readonly issuedAtMs: number;
  readonly idToken: string;
  readonly claims: Claims;
}

/** The discovery timeout at sign-out. It is short, because the local session has already ended. */
const SIGN_OUT_TIMEOUT_MS = 2_000;
/** The longest ID token to send as `id_token_hint`. Many servers limit URLs to 8 KB. */
const HINT_LENGTH_MAX = 6_000;

/** One HTTP thread's client. Its failed requests become declared problems. */
export class Provider {
  private readonly discovery: Discovery;
  private readonly calls: ProviderCalls;
  private secret = '';
  /**
   * Whether the secret goes in the form. The client starts with HTTP Basic, which most providers
   * expect, and switches if that is rejected.
   */
  private postsSecret = false;

  constructor(
    readonly options: ProviderOptions,
    /** This server's browser-facing origin. */
    private readonly origin: string,
    outbound: OutboundClient,
    clock: Clock,
    private readonly log: Log,
  ) {
    this.calls = new ProviderCalls(clock);
    const authentication =
      ({ ClientSecretBasic, ClientSecretPost }: typeof openid): openid.ClientAuth =>
      (...request) =>
        (this.postsSecret ? ClientSecretPost : ClientSecretBasic)(this.secret)(...request);
    this.discovery = new Discovery(options, authentication, outbound, clock, log);
  }

  /** The authorization URL. `forcePrompt` prompts even if the provider has a session. */
  signInUrl({ nonce, verifier }: LoginState, state: string, forcePrompt: boolean): Promise<string> {
    return this.withProvider(async ({ openid, configuration }) => {
      const url = openid.buildAuthorizationUrl(configuration, {
        redirect_uri: this.redirectUri,
        scope: this.options.scopes,
        state,
        nonce,
        code_challenge: await openid.calculatePKCECodeChallenge(verifier),
        code_challenge_method: 'S256',
        // Of the values that allow switching accounts, only this one is universally supported.
        ...(forcePrompt ? { prompt: 'login' } : {}),
      });
      return url.href;
    });
  }

  /**
   * Exchanges the authorization code. Rejects with `login_state_invalid` if it was already used.
   */
  exchangeCode(response: ProviderResponse, state: LoginState): Promise<VerifiedSignIn> {
    return this.withProvider(async (found) => {
      requireIssuer(found, response);
      await this.readSecret();
      const tokens = await this.exchange(found, response, state);
      const idToken = tokens.id_token ?? '';
      await this.verifyIdToken(found, idToken);
      const claims = tokens.claims();
      if (claims === undefined) throw new Error('the provider sent no ID token');
      const { iss, sub, sid, iat } = claims;
      return {
        issuer: iss,
        subject: sub,
        session: typeof sid === 'string' && sid !== '' ? sid : undefined,
        issuedAtMs: iat * 1_000,
        idToken,
        claims: await this.complete(found, tokens.access_token, claims),
      };
    });
  }

  /** The provider's logout URL. Undefined if it has no valid one or is unreachable. */
  async signOutUrl(idToken: string | undefined): Promise<string | undefined> {
    const known = this.calls.bounded(() => this.discovery.provider(), SIGN_OUT_TIMEOUT_MS);
    const found = await known.catch(() => undefined);
    if (found?.metadata.end_session_endpoint === undefined) return undefined;
    const hint =
      idToken === undefined || idToken.length > HINT_LENGTH_MAX ? {} : { id_token_hint: idToken };
    const home = { post_logout_redirect_uri: `${this.origin}/` };
    try {
      return found.openid.buildEndSessionUrl(found.configuration, { ...hint, ...home }).href;
    } catch {
      return undefined;
    }
  }

  /** Verifies a back-channel logout token. Rejects with `logout_token_invalid`. */
  signedOut(token: string): Promise<SignOutByProvider> {
    return this.withProvider((found) =>
      verifyLogoutToken(token, found, this.options.clientId, this.log),
    );
  }

  /** Rereads the secret. If that fails it keeps the last, because the file may be mid-rotation. */
  private async readSecret(): Promise<void> {
    try {
      this.secret = await readClientSecret(this.options.clientSecretFile);
    } catch (error) {
      this.log.warn({ reason: causeOf(error) }, 'The client secret could not be reread.');
      if (this.secret === '') throw unavailable();
    }
  }

  private get redirectUri(): string {
    return `${this.origin}/auth/callback`;
  }

  private withProvider<T>(work: (found: DiscoveredProvider) => Promise<T>): Promise<T> {
    return this.calls.bounded(async () => {
      const found = await this.discovery.provider();
      try {
        return await work(found);
      } catch (error) {
        throw failedAtProvider(error, this.log);
      }
    });
  }

  /** Tries both Basic and POST client authentication, since not all providers advertise theirs. */
  private async exchange(
    { openid, configuration }: DiscoveredProvider,
    response: ProviderResponse,
    state: LoginState,
  ): ReturnType<typeof openid.authorizationCodeGrant> {
    const url = new URL(this.redirectUri);
    url.searchParams.set('code', response.code);
    if (response.iss !== undefined) url.searchParams.set('iss', response.iss);
    const checks = { pkceCodeVerifier: state.verifier, expectedNonce: state.nonce };
    const grant = (): ReturnType<typeof openid.authorizationCodeGrant> =>
      openid.authorizationCodeGrant(configuration, url, checks);
    const { postsSecret } = this;
    try {
      return await grant();
    } catch (error) {
      if (!isClientUnknown(error)) throw error;
      // Client authentication failed first, so the code is still unused.
      this.postsSecret = !postsSecret;
      return await grant();
    }
  }

  private async verifyIdToken(
    { jose, keys, metadata }: DiscoveredProvider,
    token: string,
  ): Promise<void> {
    const expected = { issuer: metadata.issuer, audience: this.options.clientId };
    const checks = { ...expected, clockTolerance: CLOCK_SKEW_SECONDS };
    try {
      await jose.jwtVerify(token, keys, checks);
    } catch (error) {
      if (!(error instanceof jose.errors.JWKSNoMatchingKey)) throw error;
      // The token came directly from the provider, so its keys were rotated. Skip the cooldown.
      await keys.reload();
      await jose.jwtVerify(token, keys, checks);
    }
  }

  /** Adds claims from the userinfo endpoint, because many providers keep the ID token minimal. */
  private async complete(
    { openid, configuration, metadata }: DiscoveredProvider,
    accessToken: string,
    claims: openid.IDToken,
  ): Promise<Claims> {
    if (metadata.userinfo_endpoint === undefined || !isIncomplete(claims, this.options)) {
      return claims;
    }
    try {
      const info = await openid.fetchUserInfo(configuration, accessToken, claims.sub);
      return withUserInfo(claims, info, this.options);
    } catch (error) {
      // AD FS, for one, can reject its own access token here.
      if (!namesUser(claims, this.options)) throw error;
      const fields = { reason: causeOf(error), status: httpStatusOf(error) };
      this.log.warn(fields, 'The userinfo request failed; the user signs in without groups.');
      return claims;
    }
  }
}

/** Prevents mix-up attacks, in which another provider sent the response (RFC 9207 §2.4). */
function requireIssuer({ metadata }: DiscoveredProvider, { iss }: ProviderResponse): void {
  const isExpected = metadata['authorization_response_iss_parameter_supported'] === true;
  if (iss === undefined ? isExpected : iss !== metadata.issuer) {
    throw problemError(sessionProblems.login_state_invalid);
  }
}

/** Whether the provider rejected our client credentials, with or without an error body. */
function isClientUnknown(error: unknown): boolean {
  return httpStatusOf(error) === 401 || oauthError(error) === 'invalid_client';
}
