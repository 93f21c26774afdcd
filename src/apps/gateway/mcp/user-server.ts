/**
 * Serves an MCP server with `auth: user`, which acts with each user's own OAuth token. Each message
 * gets its caller's access token from Halos, together with the URL to send it to. The gateway keeps
 * no token after the call. If the server rejects the token, Halos renews it and the message is sent
 * again, unless it is a tool call, which may already have had an effect.
 *
 * Until the user has connected their account, the "placeholder" responds instead of the server. It
 * is a minimal MCP server in the gateway (`placeholder.ts`). Its only tool, the connect tool,
 * returns "the link": the URL of the Halos page on which the user connects (`page`).
 *
 * A client is in one of three kinds of MCP session:
 * - A real session, which the MCP server opened.
 * - `PLACEHOLDER_SESSION`, which the placeholder opened because the user had no usable token.
 * - `rejectedSession(token)`, which the placeholder opened because the server rejected the token.
 *
 * Once the user has a new token, the client of a placeholder session is told to start a new one.
 */

import type { IncomingMessage } from 'node:http';
import type {
  CallerConnection,
  ConnectionAdmission,
  UserToken,
} from '#client/admissions/connection-types.js';
import { BoundedCache } from '#runtime/collections/bounded-cache.js';
import { type Clock, repeat } from '#runtime/time/clock.js';
import type { Admission } from '../admission/admission.js';
import type { Pass } from '../admission/pass.js';
import type { UserServerSettings } from '../config/upstream-settings.js';
import { Rejection } from '../errors.js';
import { Upstream } from '../http/upstream.js';
import type { ConnectionClient } from './connection-client.js';
import {
  announceTools,
  CONNECT_TOOL,
  openEvents,
  PLACEHOLDER_SESSION,
  type PlaceholderCall,
  respondAsConnected,
  respondAsPlaceholder,
} from './placeholder.js';

/**
 * How often Halos is asked whether a waiting client's user has connected: at `POLL_MS` for
 * `EXPECTED_MS` after the user got the link, and otherwise at `IDLE_POLL_MS`.
 */
const POLL_MS = 1_000;
const IDLE_POLL_MS = 30_000;
const EXPECTED_MS = 5 * 60_000;
const EXPECTED_USERS_MAX = 10_000;

/** Where one message goes, and with which secrets. */
export interface Target {
  readonly upstream: Upstream;
  readonly url: string;
  readonly accessToken?: string;
}

export interface UserCall extends Omit<PlaceholderCall, 'server'> {
  readonly request: IncomingMessage;
  readonly pass: Pass;
  /** The MCP server's own session ID. */
  readonly session: string | undefined;
  /** Decides a tool call, and relays the message once. Resolves with why it failed, if it did. */
  readonly forward: (target: Target) => Promise<Rejection | undefined>;
}

export interface UserServerParts {
  readonly admission: Admission;
  readonly connections: ConnectionClient;
  readonly clock: Clock;
}

export class UserServer {
  /**
   * The connections to the server, by URL and proxy, which change only with the policy directory.
   */
  private readonly upstreams = new Map<string, Upstream>();
  /** When each user last got the link, on the monotonic clock. */
  private readonly linkedAtMs = new BoundedCache<string | undefined, number>(EXPECTED_USERS_MAX);

  constructor(
    private readonly settings: UserServerSettings,
    private readonly parts: UserServerParts,
  ) {}

  /** Handles one message, or a GET for notifications. Throws `Rejection`. */
  async serve(call: UserCall): Promise<void> {
    const { message, response } = call;
    const { name } = this.settings;
    const connection = await this.connectionOf(call);
    if (connection.token === undefined) return this.serveUnconnected(call, connection);
    // The placeholder keeps serving the session of a rejected token. Its client would otherwise
    // lose the session while it is still starting.
    if (call.session === rejectedSession(connection.token)) {
      return this.serveRejected(call, connection.page, connection.token);
    }
    if (message?.tool?.name === CONNECT_TOOL) return respondAsConnected(response, message.id, name);
    if (call.session?.startsWith(PLACEHOLDER_SESSION)) {
      throw new Rejection('session_not_found', `${name} is connected now. Start a new session.`);
    }
    if (await this.tryForward(call, connection.token)) return;
    const renewed = await this.connectionOf(call, connection.token.revision);
    if (renewed.status === 'rejected') {
      return this.serveRejected(call, renewed.page, connection.token);
    }
    if (renewed.token === undefined) return this.serveUnconnected(call, renewed);
    // A server can also return 401 after a tool has begun, when one of its own requests fails.
    if (message?.tool !== undefined) {
      throw new Rejection(
        'connection_required',
        `${name} rejected the user’s token, and Halos has renewed it. The call was not repeated: ` +
          `make it again if it had no effect. If that fails too, connect again at ${renewed.page}`,
      );
    }
    if (await this.tryForward(call, renewed.token)) return;
    return this.serveRejected(call, renewed.page, renewed.token);
  }

  async close(): Promise<void> {
    await Promise.all([...this.upstreams.values()].map((upstream) => upstream.close()));
  }

  /**
   * Has Halos admit the message, and returns the user's OAuth connection. `rejected` is the
   * revision of a token that the MCP server has rejected, which makes Halos renew it.
   */
  private async connectionOf(
    { pass, message }: UserCall,
    rejected?: string,
  ): Promise<CallerConnection> {
    const { admission, connections } = this.parts;
    const server = this.settings.name;
    const decision = { action: 'mcp:use', resource: { type: 'Mcp_Server', id: server } };
    // For a call of the server's tools, `precedesTool` tells Halos that a `tool:call` decision
    // follows before the token is used. None follows for the connect tool, because the gateway
    // responds to that tool itself.
    const precedesTool = message?.tool !== undefined && message.tool.name !== CONNECT_TOOL;
    const grant: ConnectionAdmission = await admission.admit(
      pass,
      { decision },
      ({ decision: _, ...checks }) =>
        connections.admit({ ...checks, server, rejected }, precedesTool),
    );
    return grant.connection as CallerConnection;
  }

  /**
   * Forwards the message. Returns false, with nothing sent to the client, if the token is rejected.
   */
  private async tryForward(call: UserCall, token: UserToken): Promise<boolean> {
    const { url, accessToken } = token;
    const rejection = await call.forward({ upstream: this.upstreamOf(token), url, accessToken });
    if (rejection !== undefined && rejection.code !== 'provider_key_refused') throw rejection;
    return rejection === undefined;
  }

  private upstreamOf({ url, proxy: proxyUrl }: UserToken): Upstream {
    const { settings } = this;
    const key = JSON.stringify([url, proxyUrl]);
    const known = this.upstreams.get(key);
    if (known !== undefined) return known;
    const proxy = {
      url: proxyUrl ?? '',
      get key() {
        return settings.proxyKeyFile?.key ?? null;
      },
    };
    const upstream = new Upstream(
      {
        url,
        key: null,
        keyHeader: 'authorization',
        proxy: proxyUrl ? proxy : undefined,
        plainHeaders: settings.plainHeaders,
      },
      this.parts.clock,
    );
    this.upstreams.set(key, upstream);
    return upstream;
  }

  private serveRejected(call: UserCall, page: string, token: UserToken): Promise<void> {
    return this.serveUnconnected(call, { status: 'rejected', page }, rejectedSession(token));
  }

  private async serveUnconnected(
    call: UserCall,
    connection: CallerConnection,
    session = PLACEHOLDER_SESSION,
  ): Promise<void> {
    const server = this.settings.name;
    const advice = adviceFor(server, connection);
    // A client with a real session keeps its tools, and can simply try again.
    if (connection.status === 'unavailable' && !needsPlaceholder(call)) {
      const code = connection.renewalRejected ? 'connection_required' : 'provider_unreachable';
      throw new Rejection(code, advice);
    }
    if (call.request.method === 'GET') return this.listen(call, connection);
    if (call.message?.tool !== undefined) {
      this.linkedAtMs.set(call.pass.caller.user, this.parts.clock.monotonicMs());
    }
    respondAsPlaceholder({ ...call, server }, advice, session);
  }

  /** Holds the client's notification response open, and announces the tools once they exist. */
  private async listen(call: UserCall, { status }: CallerConnection): Promise<void> {
    const { connections, clock } = this.parts;
    const { pass, response } = call;
    const request = { ...pass.presented, server: this.settings.name, statusOnly: true };
    // A rejected token still counts as connected, so polling could not show a change.
    let isWaiting = status !== 'rejected';
    let polledAtMs = clock.monotonicMs();
    const polling = repeat(clock, POLL_MS, async () => {
      const nowMs = clock.monotonicMs();
      const isExpected = nowMs - (this.linkedAtMs.get(pass.caller.user) ?? -Infinity) < EXPECTED_MS;
      if (!isWaiting || (!isExpected && nowMs - polledAtMs < IDLE_POLL_MS)) return;
      polledAtMs = nowMs;
      const { connection } = await connections.admit(request);
      if (!isWaiting || connection?.status !== 'connected') return;
      isWaiting = false;
      announceTools(response);
      // The client's own session goes on, and must listen to the real server again.
      if (call.session !== PLACEHOLDER_SESSION) response.end();
    });
    openEvents(response);
    const rejection = await new Promise<Rejection | undefined>((resolve) => {
      pass.onEnd = resolve;
      response.once('close', () => resolve(undefined));
      if (response.destroyed) resolve(undefined);
    });
    isWaiting = false;
    polling.cancel();
    if (rejection !== undefined) throw rejection;
  }
}

/**
 * Returns whether the placeholder must respond instead of an error. It must in a session that it
 * opened. It also must while a client is starting, because clients drop an MCP server that returns
 * an error at startup.
 */
function needsPlaceholder({ message, session = '' }: UserCall): boolean {
  const isStarting = message?.method === 'initialize' || message?.method === 'server/discover';
  return isStarting || session.startsWith(PLACEHOLDER_SESSION);
}

/** Returns the ID of a placeholder session that lasts until this rejected token is replaced. */
function rejectedSession({ revision }: UserToken): string {
  return `${PLACEHOLDER_SESSION}-${revision}`;
}

/** Returns what the user must do. Throws `Rejection` if connecting would not help. */
function adviceFor(server: string, connection: CallerConnection): string {
  const { status, reason, page, renewalRejected } = connection;
  if (status === 'no_user') {
    const message = `${server} acts as the calling user, but this agent acts for no user.`;
    throw new Rejection('user_required', message);
  }
  if (status === 'misconfigured') {
    throw new Rejection('gateway_misconfigured', `${server} has auth: user, but ${reason}.`);
  }
  if (status === 'unavailable' && !renewalRejected) {
    // Some servers report an ended grant as a server error.
    return (
      `The user is still connected to ${server}, but their token cannot be renewed now: ` +
      `${reason}. If this lasts, ask them to open ${page} and select Connect again.`
    );
  }
  const causes: Partial<Record<CallerConnection['status'], string>> = {
    ended: `The user’s connection to ${server} has ended.`,
    unavailable: `The renewal of the user’s connection to ${server} was rejected: ${reason}.`,
    rejected: `${server} does not accept the user’s token, even after Halos renewed it.`,
  };
  const button = status === 'rejected' || renewalRejected ? 'Connect again' : 'Connect';
  return (
    `${causes[status] ?? `The user has not connected their ${server} account yet.`} Ask them to ` +
    `open ${page} and select ${button}, or to run \`halod connect ${server}\`. Then try again.`
  );
}
