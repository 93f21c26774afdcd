/**
 * Connects a signed-in user to an MCP server with OAuth's authorization code flow, and disconnects
 * them. Each HTTP thread has one instance.
 *
 * 1. `begin` discovers the authorization server, registers a client if none is configured, stores
 *    an encrypted attempt that is bound to the session, and returns the authorization URL.
 * 2. The user consents at the authorization server, which redirects to `CALLBACK_PATH`.
 * 3. `finish` consumes the attempt, exchanges the code, and stores the encrypted tokens.
 */

import type { Party } from '#audit/format/event.js';
import { httpProblems } from '#http/problems/problems.js';
import type { UserCaller } from '#http/routes/route.js';
import type { Info } from '#http/schema/info.js';
import type { Ask } from '#runtime/actors/contract.js';
import { CodedError } from '#runtime/failure.js';
import { problemError } from '#runtime/problem.js';
import { directoryProblems } from '../directory/problems.js';
import { type Check, checkRoute, checkSignIn } from './check.js';
import { type ConnectionKey, connections, renewalErrorOf } from './contract.js';
import { isOutdated } from './granted-scopes.js';
import type { GrantServices, Grants } from './grants.js';
import { isRejection, oauthCodeOf, reasonOf } from './oauth/failure.js';
import type { AuthorizationResponse, OAuthRequests } from './oauth/requests.js';
import { withoutAddedScope } from './oauth/scopes.js';
import type { Authority, OAuthClient, Pending } from './oauth/types.js';
import { connectionProblems } from './problems.js';
import type { connection } from './schemas.js';
import { connectionsFile, type DeclaredServer } from './settings.js';
import { documentId } from './state.js';

export const CALLBACK_PATH = '/auth/connections';
export const PAGE_PATH = '/console/me/connections';
/** The timeout for all requests of one step. It is shorter than the console's own. */
const STEP_MS = 9_000;
/** The most concurrent steps, which bounds the sockets that a slow server can tie up. */
const STEPS_MAX = 64;
/** 256 bits, as RFC 7636 §7.1 recommends for the verifier. */
const SECRET_BYTES = 32;
/**
 * The least time between repeated registrations. Servers limit how often an address can register.
 */
const REGISTER_AGAIN_MS = 60_000;
const RETRY_WARNING = 'Connecting is retried without offline_access, so renewal may not work.';

export interface FlowServices extends GrantServices {
  readonly ask: Ask;
}

export class ConnectFlow {
  private steps = 0;
  /** When a client was last registered again, by server name, on the monotonic clock. */
  private readonly registeredAgainAtMs = new Map<string, number>();

  constructor(
    private readonly grants: Grants,
    /** This server's browser-facing origin. */
    private readonly origin: string,
    private readonly services: FlowServices,
  ) {}

  /** Returns the console page for connecting. It has no secret, and opening it starts nothing. */
  pageOf(server: string): string {
    return `${this.origin}${PAGE_PATH}?server=${server}`;
  }

  /** The declared servers, then the user's connections to servers that are no longer declared. */
  async list(user: string): Promise<Info<typeof connection>[]> {
    const declared = this.declared();
    const { items } = await this.services.ask(connections).ofUser(user);
    const names = new Set([...declared.keys(), ...items.map(({ server }) => server)]);
    return [...names].map((server) => {
      const stored = items.find((one) => one.server === server);
      const url = declared.get(server)?.url ?? stored?.url ?? '';
      const facts = { server, host: new URL(url).host, page: this.pageOf(server) };
      if (stored === undefined) return { ...facts, status: 'none' };
      const known = { connectedAtMs: stored.connectedAtMs, ...facts };
      const entry = declared.get(server);
      if (entry === undefined) return { status: 'retired', ...known };
      const grant = stored.url === url ? this.grants.vault.openGrant(stored) : undefined;
      if (grant === undefined || isOutdated(stored, grant, entry)) {
        return { status: 'ended', ...known };
      }
      const renewalError = renewalErrorOf(stored);
      if (renewalError === undefined) return { status: 'connected', ...known };
      // The user must connect again, as after any other end.
      return { status: 'ended', renewalError, ...known };
    });
  }

  /** What connecting to that server, or to each one, would request. */
  async check(name: string | undefined): Promise<Check[]> {
    const servers = [...this.declared().values()].filter((one) => one.name === (name ?? one.name));
    const { grants } = this;
    const keyless = !grants.vault.hasKey && { error: 'the server has no --connection-key-file' };
    const checkOne = async (declared: DeclaredServer): Promise<Check> => {
      const redirectUri = this.redirectUriOf(declared.name);
      const found = await grants.withRequests(declared, STEP_MS, (requests) =>
        checkSignIn(requests, redirectUri),
      );
      const route = checkRoute(declared, this.services.outbound);
      return { server: declared.name, redirectUri, ...keyless, ...found, ...route };
    };
    return this.withinStepLimit(() => Promise.all(servers.map(checkOne)));
  }

  /** Returns the authorization URL. Only this session can complete the attempt. */
  async begin(caller: UserCaller, server: string): Promise<string> {
    const declared = this.serverNamed(server);
    const redirectUri = this.redirectUriOf(server);
    const key = { user: caller.user, server };
    return this.runStep(declared, async (requests) => {
      const attempt = async (authority: Authority): Promise<string> => {
        const client =
          (await requests.configuredClient(authority)) ??
          (await this.registeredClient(key, requests, authority, redirectUri));
        return this.openAttempt(caller, requests, { declared, authority, client, redirectUri });
      };
      const authority = await requests.discover();
      return attempt(authority).catch((error: unknown) => {
        // Halos may have added the scope `offline_access` to get a refresh token. If the server
        // rejects the request, try again without it.
        const narrowed = isRejection(error) && withoutAddedScope(authority, declared);
        if (!narrowed) throw error;
        this.services.log.warn({ server }, RETRY_WARNING);
        return attempt(narrowed);
      });
    });
  }

  /** Exchanges the code, and stores the tokens. Or returns another authorization URL to try. */
  async finish(
    caller: UserCaller,
    server: string,
    response: AuthorizationResponse & { readonly state?: string | undefined },
  ): Promise<string | undefined> {
    const { user, session } = caller;
    const { grants } = this;
    const { ask, clock } = this.services;
    const declared = this.serverNamed(server);
    const binding = documentId(session, response.state ?? '');
    const attempt = await ask(connections).resume({ user, server, binding });
    const purpose = ['attempt', user, server, binding];
    const pending = grants.vault.open<Pending>(purpose, attempt?.sealed ?? null);
    if (attempt === null || pending?.declared.url !== declared.url) {
      throw problemError(connectionProblems.connection_attempt_invalid);
    }
    const authority = withoutAddedScope(pending.authority, pending.declared);
    if (response.error === 'invalid_scope' && authority !== undefined) {
      this.services.log.warn({ server }, RETRY_WARNING);
      const narrowed = { ...pending, authority };
      return this.runStep(declared, (requests) => this.openAttempt(caller, requests, narrowed));
    }
    const { grant, expiresAtMs, scope } = await this.runStep(declared, (requests) =>
      requests.exchange(pending, response).catch(async (error: unknown) => {
        const { registration: id } = pending.client;
        if (id !== undefined && oauthCodeOf(error) === 'invalid_client') {
          await ask(connections).register({ id, sealed: null });
        }
        throw error;
      }),
    );
    const owner = { user, server, url: declared.url, issuer: grant.authority.issuer };
    // A replaced grant is not revoked, because many servers would end the new one with it.
    const sealed = grants.vault.sealGrant(owner, grant);
    const stored = ask(connections).connect({
      ...owner,
      generation: attempt.generation,
      revision: grants.newId(),
      sealed,
      lifetimeMs: expiresAtMs === undefined ? null : expiresAtMs - clock.monotonicMs(),
      scope: scope ?? grant.authority.scope ?? null,
    });
    await stored.catch(async (error: unknown) => {
      const isDeprovisioned =
        error instanceof CodedError && error.code === directoryProblems.user_inactive.code;
      if (isDeprovisioned) await grants.revoke({ ...owner, sealed });
      throw error;
    });
    return undefined;
  }

  /** Deletes the tokens. Returns whether the authorization server then revoked them. */
  async disconnect(key: ConnectionKey, by: Party): Promise<boolean> {
    const deleted = await this.services.ask(connections).disconnect({ ...key, by });
    return deleted !== null && (await this.grants.revoke(deleted)) === 'revoked';
  }

  private declared(): ReadonlyMap<string, DeclaredServer> {
    const { settings } = this.services;
    return settings.of(connectionsFile);
  }

  private serverNamed(name: string): DeclaredServer {
    const found = this.declared().get(name);
    if (found === undefined) throw problemError(connectionProblems.connection_server_unknown);
    if (!this.grants.vault.hasKey) throw problemError(connectionProblems.connections_disabled);
    return found;
  }

  /** Each MCP server has its own redirect URI, so that none can pass off another's response. */
  private redirectUriOf(server: string): string {
    return `${this.origin}${CALLBACK_PATH}/${server}`;
  }

  /** Stores an attempt with a new state and verifier, and returns its authorization URL. */
  private async openAttempt(
    { user, session }: UserCaller,
    requests: OAuthRequests,
    wanted: Omit<Pending, 'verifier'>,
  ): Promise<string> {
    const { grants } = this;
    const server = wanted.declared.name;
    const state = grants.newId(SECRET_BYTES);
    const binding = documentId(session, state);
    const pending: Pending = { ...wanted, verifier: grants.newId(SECRET_BYTES) };
    const sealed = grants.vault.seal(['attempt', user, server, binding], pending);
    await this.services.ask(connections).begin({ user, server, binding, sealed });
    return requests.authorizationUrl(pending, state);
  }

  private async registeredClient(
    key: ConnectionKey,
    requests: OAuthRequests,
    authority: Authority,
    redirectUri: string,
  ): Promise<OAuthClient> {
    const { vault } = this.grants;
    const store = this.services.ask(connections);
    const id = documentId(authority.issuer, redirectUri, authority.scope ?? '');
    const known = vault.open<OAuthClient>(['client', id], await store.registration(id));
    if (known !== undefined && !(await this.shouldRegisterAgain(key))) return known;
    const registered = await requests.register(authority, redirectUri).catch((error: unknown) => {
      if (known === undefined) throw error;
      return known;
    });
    const client = { ...registered, registration: id };
    await store.register({ id, sealed: vault.seal(['client', id], client) });
    return client;
  }

  /**
   * Whether to replace the registered client. A server that has deleted the client shows its error
   * only to the user, so the one sign that Halos gets is a user who starts again without having
   * returned.
   */
  private async shouldRegisterAgain(key: ConnectionKey): Promise<boolean> {
    const { ask, clock } = this.services;
    if (!(await ask(connections).hasOpenAttempt(key))) return false;
    const nowMs = clock.monotonicMs();
    const lastMs = this.registeredAgainAtMs.get(key.server) ?? -Infinity;
    if (nowMs - lastMs < REGISTER_AGAIN_MS) return false;
    this.registeredAgainAtMs.set(key.server, nowMs);
    return true;
  }

  /** Runs one step’s OAuth requests with a timeout, and converts their errors for the user. */
  private async runStep<T>(
    server: DeclaredServer,
    work: (requests: OAuthRequests) => Promise<T>,
  ): Promise<T> {
    try {
      return await this.withinStepLimit(() => this.grants.withRequests(server, STEP_MS, work));
    } catch (error) {
      if (error instanceof CodedError) throw error;
      if (oauthCodeOf(error) === 'access_denied') {
        throw problemError(connectionProblems.connection_declined);
      }
      const reason = reasonOf(error);
      this.services.log.warn({ server: server.name, reason }, 'A user could not connect.');
      const detail = `Halos cannot connect to ${server.name}: ${reason}.`;
      throw problemError(connectionProblems.connection_failed, detail);
    }
  }

  private async withinStepLimit<T>(work: () => Promise<T>): Promise<T> {
    if (this.steps >= STEPS_MAX) throw problemError(httpProblems.overloaded);
    this.steps += 1;
    try {
      return await work();
    } finally {
      this.steps -= 1;
    }
  }
}
