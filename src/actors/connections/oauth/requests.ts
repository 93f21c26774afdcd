/** The OAuth requests for one MCP server: registration, the code and refresh grants, revocation. */
import * as openid from 'openid-client';
import { parseObject } from '#runtime/json.js';
import type { Clock } from '#runtime/time/clock.js';
import { declaredIssuer, SCOPE } from '../settings.js';
import { discover, requireEndpoint } from './discovery.js';
import {
  isRejectionCode,
  oauthCodeOf,
  RejectedError,
  rejectsClient,
  statusOf,
  UpstreamError,
} from './failure.js';
import { guardedRequest, type Reach, readNamedFile } from './guarded-request.js';
import { authorizationParameters, tokenParameters } from './parameters.js';
import { asRegistration, asTokenResponse, type Fields } from './responses.js';
import type {
  AuthenticationMethod,
  Authority,
  Grant,
  Issued,
  OAuthClient,
  Party,
  Pending,
} from './types.js';

/** A usable access token. It goes into a header, and servers rarely accept longer ones. */
const ACCESS_TOKEN = /^[!-~]{1,16384}$/;
const BASIC = 'client_secret_basic';
const POST = 'client_secret_post';
/**
 * The methods that a registered client prefers over Basic, in this order. The secrets of registered
 * clients often expire, and servers that are built on the MCP Python SDK offer Basic, but reject it
 * unless the body has the ID too.
 */
const REGISTERED_METHODS = ['none', POST];
const TOO_MANY_REQUESTS = 429;

/** The query of the callback. */
export interface AuthorizationResponse {
  readonly code?: string | undefined;
  readonly iss?: string | undefined;
  readonly error?: string | undefined;
}

/**
 * Sends OAuth requests with the `openid-client` library, through `guardedRequest`. An `Authority`
 * is a discovered authorization server, a `Party` adds the client that Halos uses there, and a
 * `Grant` adds a user’s tokens. Describe this class’s errors only with `reasonOf`, because the
 * library’s own messages can contain tokens.
 */
export class OAuthRequests {
  constructor(
    private readonly reach: Reach,
    private readonly clock: Clock,
  ) {}

  discover(): Promise<Authority> {
    return discover(this.reach);
  }

  requireEndpoint(): Promise<void> {
    return requireEndpoint(this.reach);
  }

  /** The client of `connections.yaml`, if there is one. */
  async configuredClient(authority: Authority): Promise<OAuthClient | undefined> {
    const { client } = this.reach.server;
    if (client === undefined) return undefined;
    if (client.secretFile === undefined) return { id: client.id, method: 'none' };
    // Fails before the user has given their consent for nothing.
    await readNamedFile(this.reach, client.secretFile);
    return { id: client.id, method: configuredMethod(authority) };
  }

  /** Throws if only a configured client can connect. Sends nothing. */
  requireRegistration({ issuer, registrationEndpoint }: Authority, redirectUri: string): void {
    if (registrationEndpoint !== undefined) return;
    throw new UpstreamError(`${issuer} has no dynamic registration, ${needsClient(redirectUri)}`);
  }

  async register(authority: Authority, redirectUri: string): Promise<OAuthClient> {
    this.requireRegistration(authority, redirectUri);
    return this.sendRegistration(authority, redirectUri).catch((error: unknown) => {
      // Some servers register only the clients or redirect URIs that they know.
      const status = statusOf(error);
      if (status === undefined || status === TOO_MANY_REQUESTS) throw error;
      const code = oauthCodeOf(error) ?? `status ${status}`;
      const rejected = `${authority.issuer} rejected the registration with ${code}`;
      throw new RejectedError(`${rejected}, ${needsClient(redirectUri)}`);
    });
  }

  private async sendRegistration(authority: Authority, redirectUri: string): Promise<OAuthClient> {
    const { issuer, authenticationMethods, scope } = authority;
    const wanted = REGISTERED_METHODS.find((one) => authenticationMethods.includes(one)) ?? BASIC;
    const metadata = {
      client_name: 'Halos',
      application_type: redirectUri.startsWith('https:') ? 'web' : 'native',
      redirect_uris: [redirectUri],
      grant_types: ['authorization_code', 'refresh_token'],
      response_types: ['code'],
      token_endpoint_auth_method: wanted,
      ...(scope !== undefined && { scope }),
    };
    const registered = await openid.dynamicClientRegistration(
      new URL(issuer),
      metadata,
      undefined,
      {
        execute: [openid.allowInsecureRequests],
        // The library would repeat the discovery, and could get other metadata than was verified.
        [openid.customFetch]: async (url, options) =>
          options.method === 'GET'
            ? Response.json(serverMetadata(authority))
            : this.send(url, options, asRegistration),
      },
    );
    const client = registered.clientMetadata();
    const { client_id: id, client_secret: secret } = client;
    const granted = client['token_endpoint_auth_method'] ?? wanted;
    if (!secret || granted === 'none') return { id, method: 'none' };
    return { id, secret, method: granted === POST ? POST : BASIC };
  }

  async authorizationUrl(pending: Pending, state: string): Promise<string> {
    const url = openid.buildAuthorizationUrl(await this.configurationOf(pending), {
      redirect_uri: pending.redirectUri,
      state,
      code_challenge: await openid.calculatePKCECodeChallenge(pending.verifier),
      code_challenge_method: 'S256',
      ...authorizationParameters(pending.authority),
    });
    return url.href;
  }

  /**
   * Exchanges the code for tokens. The caller must have checked `state`. It tries both ways to send
   * a secret, because metadata can omit one.
   */
  async exchange(pending: Pending, response: AuthorizationResponse): Promise<Issued> {
    const { redirectUri, verifier, ...party } = pending;
    const { issuer, sendsIssuer } = party.authority;
    if (response.iss === undefined ? sendsIssuer : response.iss !== issuer) {
      throw new UpstreamError(
        `the response is not from ${issuer}; check issuer in connections.yaml`,
      );
    }
    const url = new URL(redirectUri);
    for (const name of ['code', 'iss', 'error'] as const) {
      if (response[name] !== undefined) url.searchParams.set(name, response[name]);
    }
    const exchangeAs = (client: OAuthClient): Promise<Issued> =>
      this.obtain({ ...party, client }, (configuration) =>
        openid.authorizationCodeGrant(
          configuration,
          url,
          { pkceCodeVerifier: verifier },
          tokenParameters(party.authority),
        ),
      );
    const { client } = party;
    return exchangeAs(client).catch((error: unknown) => {
      if (client.method === 'none' || !rejectsClient(error)) throw error;
      return exchangeAs({ ...client, method: client.method === POST ? BASIC : POST });
    });
  }

  /** Refreshes with one request. A server that does not rotate the refresh token returns none. */
  refresh(grant: Grant, refreshToken: string): Promise<Issued> {
    return this.obtain(grant, (configuration) =>
      openid.refreshTokenGrant(configuration, refreshToken, tokenParameters(grant.authority)),
    );
  }

  async revoke(grant: Grant): Promise<void> {
    const configuration = await this.configurationOf(grant);
    const revoke = (token: string, type: string): Promise<void> =>
      openid.tokenRevocation(configuration, token, { token_type_hint: type });
    if (grant.refreshToken === undefined) return revoke(grant.accessToken, 'access_token');
    await revoke(grant.refreshToken, 'refresh_token');
    // Servers need not support this (RFC 7009 §2), and the token expires anyway.
    await revoke(grant.accessToken, 'access_token').catch(() => undefined);
  }

  private async obtain(
    party: Party & Pick<Grant, 'refreshToken'>,
    request: (configuration: openid.Configuration) => Promise<openid.TokenEndpointResponse>,
  ): Promise<Issued> {
    const configuration = await this.configurationOf(party);
    const startMs = this.clock.monotonicMs();
    const tokens = await request(configuration);
    const { access_token: accessToken, expires_in: seconds = 0, scope = '' } = tokens;
    if (!ACCESS_TOKEN.test(accessToken) || tokens.token_type !== 'bearer') {
      throw new UpstreamError('the authorization server did not issue a bearer token');
    }
    return {
      grant: { ...party, accessToken, refreshToken: tokens.refresh_token ?? party.refreshToken },
      expiresAtMs: seconds > 0 ? startMs + seconds * 1_000 : undefined,
      scope: SCOPE.test(scope) ? scope : undefined,
    };
  }

  private async configurationOf(party: Party): Promise<openid.Configuration> {
    const { authority, client } = party;
    const withSecret = client.method === POST ? openid.ClientSecretPost : basicAuthentication;
    const configuration = new openid.Configuration(
      serverMetadata(authority),
      client.id,
      undefined,
      client.method === 'none' ? openid.None() : withSecret(await this.secretOf(party)),
    );
    // `guardedRequest` decides where plain http is allowed.
    openid.allowInsecureRequests(configuration);
    configuration[openid.customFetch] = (url, options) => this.send(url, options, asTokenResponse);
    return configuration;
  }

  /** Returns the client's secret. A configured one is read each time, so that it can be rotated. */
  private async secretOf({ client, declared }: Party): Promise<string> {
    if (client.secret !== undefined) return client.secret;
    const current = this.reach.server;
    const isSame =
      current.client?.id === client.id && declaredIssuer(current) === declaredIssuer(declared);
    const file = (isSame ? current : declared).client?.secretFile;
    if (file === undefined) throw new UpstreamError('the client needs a secretFile');
    return readNamedFile(this.reach, file);
  }

  private async send(
    url: string,
    { method, headers, body }: openid.CustomFetchOptions,
    adapt: (fields: Fields) => Response,
  ): Promise<Response> {
    const { status, text } = await guardedRequest(this.reach, url, {
      method,
      headers,
      body: String(body ?? ''),
    });
    const isSuccess = status >= 200 && status < 300;
    const fields = parseObject(text) ?? {};
    if (isSuccess) return adapt(fields);
    if (status >= 400 && status < 500) return Response.json(fields, { status });
    const returned = `${new URL(url).host} returned status ${status}`;
    const { error } = fields;
    if (isRejectionCode(error)) throw new RejectedError(`${returned} and ${error}`);
    throw status < 400 ? new RejectedError(returned) : new UpstreamError(returned);
  }
}

function needsClient(redirectUri: string): string {
  return `so connections.yaml needs a client of that issuer with the redirect URI ${redirectUri}`;
}

/**
 * Sends the client's secret with HTTP Basic. The library's version also encodes `-`, `_` and `.`,
 * which fails at servers that do not decode credentials. Those that do accept both forms.
 */
function basicAuthentication(secret: string): openid.ClientAuth {
  return (_server, { client_id: id }, _body, headers) => {
    const credentials = [id, secret].map(encodeURIComponent).join(':');
    headers.set('authorization', `Basic ${Buffer.from(credentials).toString('base64')}`);
  };
}

/** Chooses how a configured client sends its secret. It most likely has the default, Basic. */
function configuredMethod({ authenticationMethods: methods }: Authority): AuthenticationMethod {
  return methods.includes(POST) && !methods.includes(BASIC) ? POST : BASIC;
}

function serverMetadata(authority: Authority): openid.ServerMetadata {
  const { registrationEndpoint, revocationEndpoint } = authority;
  return {
    issuer: authority.issuer,
    authorization_endpoint: authority.authorizationEndpoint,
    token_endpoint: authority.tokenEndpoint,
    ...(registrationEndpoint !== undefined && { registration_endpoint: registrationEndpoint }),
    ...(revocationEndpoint !== undefined && { revocation_endpoint: revocationEndpoint }),
  };
}
