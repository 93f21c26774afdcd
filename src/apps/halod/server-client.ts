/**
 * The HTTP client with which `halod` calls the Halos API and gateways, and the errors that it
 * throws. Each call has its own connection, so an idle daemon holds none.
 *
 * There are two levels of retries. `call` quickly repeats a request that one bad replica has
 * failed, within its timeout. `retrying` wraps whole operations, and waits out a restart or a
 * failover.
 */

import { once } from 'node:events';
import { request as httpRequest, type IncomingMessage } from 'node:http';
import { request as httpsRequest, type RequestOptions } from 'node:https';
import { isIP } from 'node:net';
import { createSecureContext, type SecureContext } from 'node:tls';
import type { ApiRequest } from '#client/api/operations.js';
import { AttemptBudget } from '#client/repeats/attempt-budget.js';
import { type Outage, outageOfConnection, outageOfResponse } from '#client/repeats/outage.js';
import {
  ATTEMPTS_BURST,
  type RepeatedRequest,
  repeatRequest,
  type WriteIdentity,
} from '#client/repeats/repeat-request.js';
import { isLoopback, isLoopbackUrl } from '#command-line/options/option-values.js';
import { type Console, printable } from '#command-line/program/console.js';
import { UsageError } from '#command-line/program/exit-codes.js';
import { hostOf } from '#http/outbound/no-proxy.js';
import { secureTunnel } from '#http/outbound/tunnel-tls.js';
import { parseObject } from '#runtime/json.js';
import { readCapped } from '#runtime/read-capped.js';
import { delay } from '#runtime/time/clock.js';
import { retryAfterMs } from '#runtime/time/retry-after.js';
import type { Host } from './host.js';
import { openTunnel, proxyFor, UnsupportedProxy } from './proxy.js';
import { START_ADVICE } from './stopped-server.js';

/** The default timeout. It is longer than the bundled proxies wait for Halos. */
const CALL_MS_MAX = 15_000;
/** The timeout for probing a gateway's route, which responds without calling the server. */
const PROBE_MS_MAX = 5_000;
/** The largest response. A posture with 100 failing rules and their hints is far smaller. */
const RESPONSE_BYTES_MAX = 1_048_576;
/** The timeout for downloading `halod`. Even a slow mobile link delivers its 1 MB in this time. */
const DOWNLOAD_MS_MAX = 120_000;
const PROGRAM_BYTES_MAX = 16 * 1_048_576;
/** Interactive commands ride out a restart or failover, and then give up. */
const RETRY_DELAYS_MS = [250, 1_000, 2_000];
const RETRY_DELAY_MS_MIN = 250;
const RETRY_AFTER_MS_MAX = 10_000;
export const SIGN_IN_REQUIRED = 'device_sign_in_required';
const BAD_CERTIFICATE = /CERT|UNABLE_TO_VERIFY/;
const UNTRUSTED = /SELF_SIGNED|UNABLE_TO_(VERIFY|GET_ISSUER)/;

/** The code of a call that got no response in time. */
export const TIMED_OUT = 'timed_out';

/**
 * A failed call. `status` is 0 without a response. `code` is the server's error code,
 * `certificate`, `timed_out` or ''.
 */
export class CallError extends Error {
  /** Set if another replica may succeed. */
  outage: Outage | undefined;

  constructor(
    message: string,
    readonly status = 0,
    readonly code = '',
    readonly retryAfterMs = 0,
  ) {
    super(printable(message));
  }

  /**
   * Whether the server does not know the credential. `too_many_failures` counts too, because the
   * server returns it only after rejecting the credential.
   */
  get isUnknownCredential(): boolean {
    return this.code === 'device_unknown' || this.code === 'too_many_failures';
  }

  /** Whether Halos is unavailable. A 500 does not count: the call itself may have caused it. */
  get isOutage(): boolean {
    return [0, 502, 503, 504].includes(this.status);
  }

  get isTransient(): boolean {
    const { status } = this;
    if (status === 0) return this.code !== 'certificate';
    return status === 408 || status === 429 || status >= 500;
  }
}

/** Something other than Halos responded, such as a sign-in page, a firewall or a CDN. */
export class ForeignResponse extends CallError {
  override get isOutage(): boolean {
    return true;
  }
}

export function isRejected(error: unknown, ...codes: readonly string[]): error is CallError {
  return error instanceof CallError && codes.includes(error.code);
}

/** True if the call did not reach Halos, whatever responded instead, or Halos is unavailable. */
export function isOutage(error: unknown): boolean {
  return error instanceof CallError ? error.isOutage : error instanceof UnsupportedProxy;
}

/** Validates a server URL, and returns it without a trailing slash. */
export function serverUrl(origin: string, text: string): string {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url?.protocol !== 'https:' && !(url?.protocol === 'http:' && isLoopback(url.hostname))) {
    throw new UsageError(`${origin} must be an https:// URL; http:// is allowed only on loopback`);
  }
  if (url.username || url.password || url.search || url.hash) {
    throw new UsageError(`${origin} must have no user, password, query or fragment`);
  }
  return url.href.replace(/\/+$/, '');
}

/** An `operation`, or a request to another service, with the options of its call. */
export interface DeviceRequest<Response = unknown>
  extends ApiRequest<Response>,
    Pick<RepeatedRequest<unknown>, 'identity' | 'budget' | 'mustTryAgain'> {
  readonly credential?: string;
  /** `URLSearchParams` are sent as a form, and any other object as JSON. */
  readonly body?: object | undefined;
  /** Creates the body of each further attempt, if a body can be used only once. */
  readonly renewBody?: () => object;
  readonly headers?: Readonly<Record<string, string>>;
  /** The response is a program, so `NODE_TLS_REJECT_UNAUTHORIZED` does not apply. */
  readonly isProgram?: boolean;
}

export interface ServerAccess {
  readonly url: string;
  readonly ca?: string | undefined;
  readonly environment: Console['environment'];
  readonly stop?: AbortSignal | undefined;
  /** Whether the URL is a gateway's, whose 2xx responses need no JSON body. */
  readonly isGateway?: boolean;
}

/** Creates the idempotency key and attempt counter that all attempts of one write share. */
export function newWrite({ random }: Pick<Host, 'random'>): WriteIdentity {
  return { key: Buffer.from(random.bytes(16)).toString('hex'), attempts: 0 };
}

/**
 * Calls one server or gateway, through a proxy if one is set. It follows no redirects.
 *
 * A request passes through `exchange` (the deadline and the quick repetitions, as far as its route
 * allows them), `attempt` (one try, with its failure as a `CallError`), and `send` (the socket).
 */
export class ServerClient {
  private readonly url: string;
  /** Limits the quick repetitions, so that they do not multiply the load during an outage. */
  private readonly budget = new AttemptBudget(ATTEMPTS_BURST);

  constructor(
    private readonly access: ServerAccess,
    private readonly host: Host,
  ) {
    this.url = serverUrl('the server URL', access.url);
  }

  /**
   * Evaluated lazily, so that an invalid proxy setting does not break commands that make no call.
   */
  private get proxy(): URL | undefined {
    return proxyFor(new URL(this.url), this.access.environment);
  }

  /**
   * Sends a request, and returns its JSON body, or `{}` for 204. Any field can be absent, because
   * the server can be older. Throws `CallError`, or `UsageError` for an invalid proxy setting.
   */
  call<T>(call: DeviceRequest<T>, timeoutMs = CALL_MS_MAX): Promise<Partial<T>> {
    return this.exchange(
      call,
      timeoutMs,
      async (response) => this.interpret(call, response, await bodyOf(response)) as Partial<T>,
    );
  }

  /** Returns the bytes of a program. Throws like `call`. */
  download(request: ApiRequest): Promise<Buffer> {
    const call = { ...request, isProgram: true };
    return this.exchange(call, DOWNLOAD_MS_MAX, async (response) => {
      if (response.statusCode === 200) return readCapped(response, PROGRAM_BYTES_MAX, tooLarge);
      throw this.failureOf(call, response, await bodyOf(response));
    });
  }

  private async exchange<T>(
    call: DeviceRequest,
    timeoutMs: number,
    read: (response: IncomingMessage) => Promise<T>,
  ): Promise<T> {
    const { host, access } = this;
    const isWrite = call.method !== 'GET';
    const identity = isWrite ? (call.identity ?? newWrite(host)) : undefined;
    const headers = { ...call.headers, ...(identity && { 'idempotency-key': identity.key }) };
    const deadline = new AbortController();
    const end = (): void => deadline.abort();
    const timer = host.clock.schedule(end, timeoutMs);
    if (access.stop?.aborted) end();
    access.stop?.addEventListener('abort', end);
    const outcome = await repeatRequest({
      method: call.method,
      url: call.url,
      identity,
      withinMs: timeoutMs,
      timers: host.clock,
      budget: call.budget ?? this.budget,
      mustTryAgain: call.mustTryAgain,
      isRenewed: call.renewBody !== undefined,
      send: ({ url, isRepetition, signal }) => {
        const renewed = isRepetition && call.renewBody && { body: call.renewBody() };
        const sent = { ...call, ...renewed, headers, url };
        return this.attempt(sent, [deadline.signal, signal], read);
      },
      outageOf: (error) =>
        error instanceof CallError && !access.isGateway ? error.outage : undefined,
    });
    timer.cancel();
    access.stop?.removeEventListener('abort', end);
    if ('value' in outcome) return outcome.value;
    if (outcome.error instanceof CallError && outcome.error.status === 0) host.onUnreachable?.();
    throw outcome.error;
  }

  /**
   * Sends one attempt, which any of the signals aborts, and turns its failure into a `CallError`.
   */
  private async attempt<T>(
    call: DeviceRequest,
    signals: readonly AbortSignal[],
    read: (response: IncomingMessage) => Promise<T>,
  ): Promise<T> {
    const { proxy } = this;
    const cancel = new AbortController();
    const abort = (): void => cancel.abort();
    for (const signal of signals) signal.addEventListener('abort', abort);
    try {
      if (signals.some(({ aborted }) => aborted)) abort();
      cancel.signal.throwIfAborted();
      return await read(await this.sendTrustingSystem(call, cancel.signal));
    } catch (error) {
      if (error instanceof CallError) throw error;
      const via = proxy === undefined ? '' : ` through the proxy ${proxy.host}`;
      const start = `cannot reach ${this.url}${via}`;
      if (cancel.signal.aborted) throw new CallError(`${start}: no response in time`, 0, TIMED_OUT);
      const code = BAD_CERTIFICATE.test(codeOf(error)) ? 'certificate' : '';
      const isStopped = codeOf(error) === 'ECONNREFUSED' && !proxy && isLoopbackUrl(this.url);
      const reason = isStopped ? `ECONNREFUSED; ${START_ADVICE}` : reasonOf(error);
      const failure = new CallError(`${start}: ${reason}`, 0, code);
      failure.outage = outageOfConnection(codeOf(error));
      throw failure;
    } finally {
      for (const signal of signals) signal.removeEventListener('abort', abort);
    }
  }

  /** Calls a gateway's URL with this client's CA and proxy. Throws unless the call succeeds. */
  async callGateway(url: string, call: Pick<DeviceRequest, 'credential' | 'body'>): Promise<void> {
    const method = call.body === undefined ? 'GET' : 'POST';
    const { client, path } = this.gatewayAt(url);
    await this.retrying(() => client.call({ ...call, method, url: path }));
  }

  /**
   * Whether a POST to this URL reaches a route of a gateway, which then asks for a credential. It
   * does not if a proxy sends it elsewhere. Undefined during an outage.
   */
  async hasGatewayRoute(url: string): Promise<boolean | undefined> {
    const { client, path } = this.gatewayAt(url);
    try {
      await client.call({ method: 'POST', url: path }, PROBE_MS_MAX);
      return false;
    } catch (error) {
      if (!(error instanceof CallError)) throw error;
      if (error.status === 0 || error.isTransient) return undefined;
      return error.status === 401 && !(error instanceof ForeignResponse);
    }
  }

  private gatewayAt(url: string): { readonly client: ServerClient; readonly path: string } {
    const { origin, pathname: path } = new URL(serverUrl(`the gateway’s publicUrl (${url})`, url));
    const client = new ServerClient({ ...this.access, url: origin, isGateway: true }, this.host);
    return { client, path };
  }

  /**
   * Waits out a restart or a failover: repeats `work` a few times after transient failures, unless
   * `withinMs` have passed. It must be safe to repeat, so its writes need a lasting `identity`.
   */
  async retrying<T>(work: () => Promise<T>, withinMs = Infinity): Promise<T> {
    const { clock } = this.host;
    const startMs = clock.monotonicMs();
    let dueMs = 0;
    for (const waitMs of RETRY_DELAYS_MS) {
      try {
        return await work();
      } catch (error) {
        const isTransient = error instanceof CallError && error.isTransient;
        if (!isTransient || error.retryAfterMs > RETRY_AFTER_MS_MAX) throw error;
        const elapsedMs = clock.monotonicMs() - startMs;
        if (elapsedMs >= withinMs) throw error;
        // The time of a call's own quick attempts counts toward the delays, instead of adding up.
        dueMs += waitMs;
        const leftMs = Math.min(waitMs, dueMs - elapsedMs);
        await delay(clock, Math.max(leftMs, RETRY_DELAY_MS_MIN, error.retryAfterMs));
      }
    }
    return work();
  }

  private urlOf(call: DeviceRequest): string {
    return this.url + call.url;
  }

  /**
   * Sends a request, and repeats it with the system's certificates if Node's own do not trust the
   * server. Reading those in advance would slow down every hook. A failed handshake has sent
   * nothing, so any request can be repeated.
   */
  private async sendTrustingSystem(
    call: DeviceRequest,
    signal: AbortSignal,
  ): Promise<IncomingMessage> {
    try {
      return await this.send(call, signal);
    } catch (error) {
      if (this.access.ca !== undefined || !UNTRUSTED.test(codeOf(error))) throw error;
      const { systemTrust } = await import('./system-trust.js');
      return this.send(call, signal, await systemTrust(this.access.environment, this.host));
    }
  }

  private async send(
    call: DeviceRequest,
    signal: AbortSignal,
    roots?: string[],
  ): Promise<IncomingMessage> {
    const url = new URL(this.urlOf(call));
    const { method, body: value = method === 'GET' ? undefined : {} } = call;
    const isForm = value instanceof URLSearchParams;
    const body = isForm ? String(value) : value && JSON.stringify(value);
    const type = isForm ? 'application/x-www-form-urlencoded' : 'application/json';
    const headers = {
      ...call.headers,
      host: url.host,
      accept: `application/json${this.access.isGateway ? ', text/event-stream' : ''}`,
      'user-agent': `halod/${this.host.version}`,
      ...(call.credential && { authorization: `Bearer ${call.credential}` }),
      ...(body && { 'content-type': type }),
    };
    const options = { method, headers };
    const request =
      url.protocol === 'https:'
        ? httpsRequest(url, { ...options, ...(await this.connection(call, signal, roots)) })
        : httpRequest(url, { ...options, agent: false });
    // Node's `signal` option does the same, but its first use would slow down every hook.
    const abort = (): void => void request.destroy(signal.reason);
    if (signal.aborted) abort();
    else signal.addEventListener('abort', abort);
    // Errors after the headers also surface on the response.
    request.on('error', () => undefined).end(body);
    const [response] = await once(request, 'response');
    return response as IncomingMessage;
  }

  private async connection(
    call: DeviceRequest,
    signal: AbortSignal,
    roots: string[] | undefined,
  ): Promise<RequestOptions> {
    const trust = {
      secureContext: contextOf(this.access.ca ?? roots),
      ...(call.isProgram && { rejectUnauthorized: true }),
    };
    if (this.proxy === undefined) return { agent: false, ...trust };
    const url = new URL(this.url);
    const socket = await openTunnel(this.proxy, url, signal, roots);
    const host = hostOf(url);
    const servername = isIP(host) === 0 ? host : '';
    return { createConnection: () => secureTunnel(socket, { host, servername, ...trust }) };
  }

  private interpret(
    call: DeviceRequest,
    response: IncomingMessage,
    body: object | undefined,
  ): object {
    const { statusCode: status = 0 } = response;
    if (status === 204 || (status < 300 && this.access.isGateway)) return {};
    if (status < 300 && body !== undefined) return body;
    throw this.failureOf(call, response, body);
  }

  /** Builds the error for a response, and marks whether another replica may succeed. */
  private failureOf(
    call: DeviceRequest,
    response: IncomingMessage,
    body: object | undefined,
  ): CallError {
    const failure = this.errorOf(call, response, body);
    const outage = outageOfResponse(failure.status, { ...body });
    // Quick repetitions would only add to an overload, so it gets as few as a refused connection.
    failure.outage = failure.code === 'overloaded' ? 'refused' : outage;
    // A bad replica asks for a short pause. A long one, as during maintenance, concerns them all.
    if (failure.retryAfterMs > RETRY_AFTER_MS_MAX) failure.outage = undefined;
    return failure;
  }

  private errorOf(
    call: DeviceRequest,
    { statusCode: status = 0, headers }: IncomingMessage,
    body: object | undefined,
  ): CallError {
    const waitMs = retryAfterMs(headers['retry-after'], this.host.clock.wallMs());
    const fields = (body ?? {}) as Record<string, unknown>;
    const { code, detail = fields['error_description'], title, error } = fields;
    const reason = (error as { message?: unknown } | undefined)?.message;
    if (this.access.isGateway && typeof reason === 'string') return new CallError(reason, status);
    const Failure = isFromHalos(fields) ? CallError : ForeignResponse;
    if (code === 'server_unreachable') {
      return new Failure(`the proxy at ${this.url} cannot reach the server`, status, code, waitMs);
    }
    if (typeof code === 'string' && code !== 'route_unknown') {
      const link = code === SIGN_IN_REQUIRED ? ` Open ${this.url}/auth/login` : '';
      return new Failure(`${detail ?? title ?? status}${link} (${code})`, status, code, waitMs);
    }
    const redirect = headers.location === undefined ? '' : ` to ${headers.location}`;
    const advice = status < 500 ? '; check the URL, the proxy’s routes and the Halos version' : '';
    const message = `${this.urlOf(call)} returned ${status}${redirect}${advice}`;
    return new Failure(message, status, '', waitMs);
  }
}

let lastContext: { readonly text: string; readonly context: SecureContext } | undefined;

/**
 * Returns a cached TLS context, because parsing the system's certificates takes longer than the
 * rest of a resident process's call.
 */
function contextOf(ca: string | string[] | undefined): SecureContext {
  if (ca === undefined) return createSecureContext();
  const text = String(ca);
  if (lastContext?.text !== text) lastContext = { text, context: createSecureContext({ ca }) };
  return lastContext.context;
}

/** Whether an error body is a Halos problem or an OAuth error. Other servers send a `code` too. */
function isFromHalos({ code, type, error_description }: Record<string, unknown>): boolean {
  if (typeof code !== 'string') return false;
  return type === `/docs/errors#${code}` || error_description !== undefined;
}

function tooLarge(): Error {
  return new Error('the response is too large');
}

function codeOf(error: unknown): string {
  return String((error as NodeJS.ErrnoException).code);
}

/**
 * Parses the body. Undefined unless it is a JSON object: a captive portal returns 200 with a page.
 */
async function bodyOf(response: IncomingMessage): Promise<object | undefined> {
  return parseObject((await readCapped(response, RESPONSE_BYTES_MAX, tooLarge)).toString());
}

function reasonOf(error: unknown): string {
  const { code = '', message } = error as NodeJS.ErrnoException;
  const advice = UNTRUSTED.test(code) ? '; for a private CA, use --ca-file' : '';
  return (message.trim() || code) + advice;
}
