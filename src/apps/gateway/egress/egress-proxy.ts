/**
 * The CONNECT proxy of `--egress-listen`, which agents use as `HTTPS_PROXY`. For each tunnel, it
 * authenticates the caller, has the policy decide on the host and port, connects, and copies bytes
 * until either side closes or a kill ends the tunnel. It does not inspect TLS.
 */

import { createServer, type IncomingMessage, type RequestListener, STATUS_CODES } from 'node:http';
import type { Socket } from 'node:net';
import type { ListenAddress } from '#command-line/options/option-values.js';
import { ConnectionWatch } from '#http/front/connection-watch.js';
import { canonicalHost } from '#policy/request/egress.js';
import { hostGroups } from '#policy/request/resource-groups.js';
import { describe } from '#runtime/failure.js';
import type { Log } from '#runtime/log/log.js';
import type { Random } from '#runtime/random.js';
import { type Clock, delay } from '#runtime/time/clock.js';
import type { Admission } from '../admission/admission.js';
import type { Presented } from '../admission/credentials.js';
import type { Pass } from '../admission/pass.js';
import type { CallRecorder } from '../calls/call-recorder.js';
import type { EgressConfig } from '../config/config.js';
import { quoted, Rejection } from '../errors.js';
import { listenOn } from '../http/listen.js';
import { newRequestId, REQUEST_ID_HEADER, withRequestId } from '../http/request-id.js';
import { sendJson } from '../http/respond.js';
import { CONNECTION_TIMEOUTS } from '../http/timeouts.js';
import type { Limits } from '../limits.js';
import type { GatewayMetrics } from '../metrics.js';
import { allowedAddresses, connectTo, type Resolver } from './destination.js';
import { downloadTo, runTunnel } from './tunnel.js';

/** The audience that an agent token needs for tunnels. */
const EGRESS_AUDIENCE = 'halo:egress';
/** The longest DNS name, and a port. */
const TARGET_LENGTH_MAX = 260;
const IDLE_POLL_MS = 20;

export interface EgressOptions {
  readonly egress: EgressConfig;
  readonly resolve: Resolver;
  readonly admission: Admission;
  readonly metrics: GatewayMetrics;
  readonly recorder: CallRecorder;
  readonly random: Random;
  readonly limits: Limits;
  readonly clock: Clock;
  readonly log: Log;
}

/** One CONNECT request. Its optional fields are set as the tunnel is established. */
interface Attempt {
  readonly request: IncomingMessage;
  readonly client: Socket;
  readonly requestId: string;
  target?: string;
  decision?: string | undefined;
  pass?: Pass;
  /** The identity whose limit this tunnel counts against. */
  counted?: string;
  upstream?: Socket;
}

/** Call `listen`, then `drain`, then `close`. */
export class EgressProxy {
  private readonly server = createServer();
  private readonly watch = new ConnectionWatch(this.server, CONNECTION_TIMEOUTS);
  private readonly attempts = new Set<Attempt>();
  /** The number of open tunnels of each caller's identity. */
  private readonly counts = new Map<string, number>();

  constructor(private readonly options: EgressOptions) {
    this.server.on('connect', (request: IncomingMessage, client: Socket, head: Buffer) => {
      client.on('error', () => undefined);
      this.watch.release(client);
      if (head.length > 0) client.unshift(head);
      void this.serve({ request, client, requestId: newRequestId(options.random) });
    });
    const rejectMethod: RequestListener = (_request, response) => {
      this.watch.began(response);
      const code = 'method_not_allowed';
      const message = 'This proxy accepts only CONNECT. Use an https URL.';
      options.metrics.rejected(code);
      sendJson(
        response,
        405,
        { error: { code, message } },
        { allow: 'CONNECT', [REQUEST_ID_HEADER]: newRequestId(options.random) },
      );
    };
    this.server.on('request', rejectMethod).on('checkExpectation', rejectMethod);
    // Node's parser rejects some targets itself, and by default sends no explanation.
    this.server.on('clientError', ({ code }: NodeJS.ErrnoException, client: Socket) => {
      if (!client.writable || !code?.startsWith('HPE_')) return void client.destroy();
      const message = `Send CONNECT HOST:PORT in ASCII over plain HTTP/1.1 (${code}).`;
      options.metrics.rejected('request_invalid');
      reject(client, new Rejection('request_invalid', message), newRequestId(options.random));
    });
  }

  get open(): number {
    return this.attempts.size;
  }

  /** Starts listening, and resolves with the proxy's URL. */
  listen(address: ListenAddress): Promise<string> {
    return listenOn(this.server, address, 'serve egress', this.options.log);
  }

  /** Accepts no more connections, and resolves when all tunnels are closed or the time is up. */
  async drain(withinMs: number): Promise<void> {
    const { clock } = this.options;
    this.server.close();
    const untilMs = clock.monotonicMs() + withinMs;
    while (this.attempts.size > 0 && clock.monotonicMs() < untilMs) {
      await delay(clock, IDLE_POLL_MS);
    }
  }

  close(): void {
    this.server.closeAllConnections();
    for (const { client } of this.attempts) client.destroy();
  }

  /** Handles one CONNECT request to its end, and then releases, records and logs it. */
  private async serve(attempt: Attempt): Promise<void> {
    const { admission, metrics, clock, log } = this.options;
    const { client, request, requestId } = attempt;
    const startMs = clock.monotonicMs();
    const peer = client.remoteAddress;
    this.attempts.add(attempt);
    let rejection: Rejection | undefined;
    try {
      rejection = await this.tunnel(attempt);
    } catch (error) {
      if (error instanceof Rejection) rejection = error;
      else log.error({ error: describe(error) }, 'Unexpected error in a tunnel.');
      rejection ??= new Rejection('internal_error', 'Unexpected error; see the gateway’s log.');
      reject(client, rejection, requestId);
    }
    const { pass, upstream, counted, target: host } = attempt;
    upstream?.destroy();
    this.attempts.delete(attempt);
    if (pass !== undefined) admission.release(pass);
    if (counted !== undefined) this.count(counted, -1);
    if (rejection !== undefined) metrics.rejected(rejection.code);
    const bytes = { sentBytes: upstream?.bytesWritten, receivedBytes: upstream?.bytesRead };
    const caller = { client: peer, ...pass?.caller };
    const durationMs = Math.round(clock.monotonicMs() - startMs);
    const outcome = rejection?.code ?? 'ok';
    metrics.tunnelClosed(outcome, bytes.sentBytes ?? 0, bytes.receivedBytes ?? 0);
    // Without a target, the credential has not been read.
    if (host !== undefined) {
      const presented = () => presentedToProxy(request);
      const context = { request, requestId, startMs, pass, presented, rejection };
      const { decision } = attempt;
      this.options.recorder.record(context, { kind: 'tunnel', outcome, host, decision });
    }
    log.info({ requestId, host, outcome, durationMs, ...bytes, ...caller }, 'Tunnel closed.');
  }

  /** Runs the tunnel, and returns why it was cut, if it was. Throws if it cannot be established. */
  private async tunnel(attempt: Attempt): Promise<Rejection | undefined> {
    const { admission, egress } = this.options;
    const { request, client } = attempt;
    const target = targetOf(request.url ?? '');
    attempt.target = target;
    const pass = await admission.open(presentedToProxy(request));
    attempt.pass = pass;
    pass.watch([target, ...hostGroups(target)].map((id) => ({ kind: 'host', id })));
    attempt.counted = pass.identified.identity;
    if (this.count(attempt.counted, 1) > egress.tunnelsPerCaller) {
      const message = `A caller can have at most ${egress.tunnelsPerCaller} open tunnels.`;
      throw new Rejection('too_many_tunnels', message, { 'retry-after': '1' });
    }
    // Decide before resolving the host, because even a DNS query can exfiltrate data.
    const resource = { type: 'Host', id: target };
    const grant = await admission.admit(pass, { decision: { action: 'egress', resource } });
    attempt.decision = grant.decision?.ref;
    const upstream = await this.connect(attempt, target, pass);
    pass.throwIfEnded();
    if (client.destroyed || upstream.destroyed) {
      throw new Rejection('host_unreachable', `The connection to ${target} was closed.`);
    }
    pass.silenceMs = egress.idleMs;
    pass.hasMoved = true;
    const header = `${REQUEST_ID_HEADER}: ${attempt.requestId}`;
    client.write(`HTTP/1.1 200 Connection Established\r\n${header}\r\n\r\n`);
    return runTunnel(client, upstream, pass);
  }

  /** Resolves the host, and connects to an allowed address. A kill or a timeout aborts the wait. */
  private connect(attempt: Attempt, target: string, pass: Pass): Promise<Socket> {
    const { egress, resolve: resolver, limits, clock } = this.options;
    const colon = target.lastIndexOf(':');
    const host = target.slice(0, colon).replace(/^\[(.*)\]$/, '$1');
    const unreachable = (why: string): Rejection =>
      new Rejection('host_unreachable', `The connection to ${target} failed (${why}).`);
    pass.throwIfEnded();
    const timer = clock.schedule(() => pass.end(unreachable('timeout')), limits.connectMs);
    return new Promise<Socket>((resolve, fail) => {
      pass.onEnd = fail;
      allowedAddresses(host, egress.privateNetworks, resolver)
        .then((addresses) => {
          pass.throwIfEnded();
          const onread = downloadTo(attempt.client, pass, () => attempt.upstream?.resume());
          const port = Number(target.slice(colon + 1));
          const upstream = connectTo(host, port, addresses, onread).pause();
          attempt.upstream = upstream;
          upstream.on('error', ({ code }: NodeJS.ErrnoException) => fail(unreachable(`${code}`)));
          upstream.once('connect', () => resolve(upstream));
        })
        .catch(fail);
    }).finally(() => timer.cancel());
  }

  private count(identity: string, change: number): number {
    const count = (this.counts.get(identity) ?? 0) + change;
    if (count === 0) this.counts.delete(identity);
    else this.counts.set(identity, count);
    return count;
  }
}

function targetOf(text: string): string {
  const target = text.length > TARGET_LENGTH_MAX ? undefined : canonicalHost(text);
  if (target !== undefined) return target;
  throw new Rejection('request_invalid', `The target ${quoted(text)} must be HOST:PORT.`);
}

/** Reads the credential: a bearer token, or else Basic authentication's password or user name. */
function presentedToProxy({ headers, socket }: IncomingMessage): Presented {
  const [, scheme = '', value = ''] =
    /^(\w+) +(\S+)$/.exec(headers['proxy-authorization'] ?? '') ?? [];
  let credential = scheme.toLowerCase() === 'bearer' ? value : '';
  if (scheme.toLowerCase() === 'basic') {
    const [user = '', password] = Buffer.from(value, 'base64').toString().split(':');
    credential = password || user;
  }
  if (credential === '') {
    const message = 'Send a Halos device credential or agent token as the proxy password.';
    throw new Rejection('credential_missing', message);
  }
  // Ignore `X-Forwarded-For`: no HTTP proxy is in front of this listener, so only the client could
  // set it.
  return {
    credential,
    audience: EGRESS_AUDIENCE,
    clientAddress: socket.remoteAddress ?? 'unknown',
  };
}

function reject(client: Socket, rejection: Rejection, requestId: string): void {
  const { code, message, headers, status: usual } = withRequestId(rejection, requestId);
  const status = usual === 401 ? 407 : usual;
  const body = JSON.stringify({ error: { code, message } });
  const lines = Object.entries({
    'content-type': 'application/json',
    'content-length': Buffer.byteLength(body),
    connection: 'close',
    // Most clients discard the body, but `curl -v` shows headers.
    'x-halo-error': code,
    [REQUEST_ID_HEADER]: requestId,
    ...(status === 407 && { 'proxy-authenticate': 'Basic realm="halos"' }),
    ...headers,
  }).map(([name, value]) => `${name}: ${value}\r\n`);
  const head = `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\n${lines.join('')}\r\n`;
  // The write is blocked if the client has not read the responses to its earlier requests.
  client.setTimeout(CONNECTION_TIMEOUTS.sendingMs, () => client.destroy());
  client.resume().end(head + body, () => client.destroy());
}
