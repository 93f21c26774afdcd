/**
 * `halo-gateway check --connect` and `--call`: sends one request to each provider and MCP server,
 * and turns the response into a verdict with advice. With `--connect`, a provider gets a request
 * without input, which is free: if it complains about the input, it has accepted the credentials.
 *
 * The check looks for that particular complaint, because providers also use status 400 for an
 * unknown model or an empty balance. A provider may validate the input first, so only `--call`
 * proves that calls work.
 */

import type { Probe } from '#coding-agents/parts/gateway.js';
import { PRODUCTS } from '#coding-agents/registry/product.js';
import { isLoopbackUrl } from '#command-line/options/option-values.js';
import { isRecord, parseJson } from '#runtime/json.js';
import type { Clock } from '#runtime/time/clock.js';
import type { GatewayConfig, McpServer, Provider } from '../config/config.js';
import { Upstream, type UpstreamSettings } from '../http/upstream.js';
import { errorIn, isOutOfCredit, type ProviderError } from '../models/providers/provider-errors.js';
import { ResponseReader } from '../models/response/response-reader.js';
import { CredentialError } from './credential.js';
import { emptyProbe, realProbe, type Target, targetOf } from './probes.js';

/** Time to obtain a credential and to connect, which have ten seconds each, and to respond. */
const CHECK_MS = 25_000;
const BODY_BYTES_MAX = 64 * 1024;
const QUOTED_MAX = 300;
const INVALID = [400, 422];
/** How providers reject a request without input. */
const NO_INPUT = new RegExp(
  [
    'at least one (?:[\\w-]+ )?message',
    'One of .{1,2}input',
    'empty_array',
    '\\bno messages',
    '\\b(?:messages|input|contents)\\b.{0,80}(?:empty|required|too short|at least|minimum|missing)',
  ].join('|'),
  'i',
);
/** How an MCP server rejects a ping outside a session. */
const NO_SESSION = /jsonrpc|session|initializ/i;
/** A response of any of the model APIs has one of these. */
const RESULT_FIELDS = ['content', 'choices', 'output', 'data'];
const REJECTED_ADVICE = ' To omit what it rejects, set dropBetas, dropFields or dropHeaders.';
const ADAPT_ADVICE = ' To omit what this cloud is known to reject, remove adapt: false.';
const PERMISSIONS = {
  bedrock: 'The role needs bedrock:InvokeModel and bedrock:InvokeModelWithResponseStream.',
  vertex: 'The account needs roles/aiplatform.user, and the model must be enabled in the project.',
  azure: 'The identity needs the Cognitive Services User role on the resource.',
};

export interface Finding {
  readonly name: string;
  /** `unsure`: the server responded, but that does not prove that the settings are correct. */
  readonly result: 'ok' | 'unsure' | 'failed';
  /** Contains no secret and no control character. */
  readonly detail: string;
}

type Verdict = Omit<Finding, 'name'>;

interface Reply {
  readonly status: number;
  readonly text: string;
}

type Outcome = Reply | { readonly error: Error };

/** Tests all servers concurrently. With `isReal`, each provider gets a small billed call. */
export function checkConnections(
  config: GatewayConfig,
  clock: Clock,
  isReal = false,
): Promise<Finding[]> {
  const checkProvider = async (provider: Provider): Promise<Finding> => {
    const target = targetOf(config, provider);
    const probe = isReal ? realProbe(target, provider) : emptyProbe(target);
    const outcome = await send(provider, probe, clock);
    const keyPath = config.keyFiles.find(({ key }) => key === provider.key)?.path;
    const verdict =
      'error' in outcome
        ? unreachable(provider, outcome.error)
        : providerVerdict(provider, target, outcome, { isReal, keyPath });
    return { name: provider.name, ...verdict };
  };
  const checkMcpServer = async (
    server: GatewayConfig['mcp']['servers'][number],
  ): Promise<Finding> => {
    if ('auth' in server) {
      const detail =
        'It acts as each user. To test its sign-in and see the scopes that it requests, run ' +
        `\`halo connection check ${server.name}\`.`;
      return { name: server.name, result: 'unsure', detail };
    }
    const path = new URL(server.url).pathname.endsWith('/') ? '/' : '';
    const headers = ['accept', 'application/json, text/event-stream'];
    const body = { jsonrpc: '2.0', id: 1, method: 'ping' };
    const outcome = await send(server, { path, headers, body }, clock, false);
    const verdict =
      'error' in outcome ? unreachable(server, outcome.error) : serverVerdict(server, outcome);
    return { name: server.name, ...verdict };
  };
  return Promise.all([
    ...config.providers.map(checkProvider),
    ...config.mcp.servers.map(checkMcpServer),
  ]);
}

/** Formats one line for each finding. */
export function findingsText(findings: readonly Finding[]): string {
  return findings
    .map(({ name, result, detail }) => `${result.padEnd(8)} ${name}: ${detail}\n`)
    .join('');
}

/**
 * Interprets a provider's reply, in this order: out of credit, the expected result, denied access
 * or an outage, and any other error. `isReal` means that the probe was a billed call.
 */
function providerVerdict(
  provider: Provider,
  target: Target,
  reply: Reply,
  { isReal, keyPath }: { readonly isReal: boolean; readonly keyPath: string | undefined },
): Verdict {
  const { host } = new URL(provider.url);
  const { model, isServed } = target;
  const client = target.client && PRODUCTS[target.client].title;
  const { status } = reply;
  const { error, isComplete } = contentOf(reply, target);
  if (error !== undefined && isOutOfCredit(status, error)) {
    const detail = `${host} is out of credit or at its spending limit: ${summaryOf(reply, error)}`;
    return { result: 'failed', detail };
  }
  if (isReal && isComplete) {
    return {
      result: 'ok',
      detail: `${host} completed a call to ${model}${client ? ` as ${client} sends it` : ''}.`,
    };
  }
  // Some servers respond to an empty conversation instead of rejecting it.
  const isExpected = isComplete || (INVALID.includes(status) && NO_INPUT.test(reply.text));
  if (!isReal && isExpected) {
    const more = `\`halo-gateway check --call\` also tests ${model}.`;
    return { result: 'ok', detail: `${host} accepted the credentials. ${more}` };
  }
  const summary = summaryOf(reply, error);
  const known = accessVerdict(provider, status, summary, keyPath);
  // `--call` must prove that calls work, so for it even an `unsure` verdict is a failure.
  if (known !== undefined) return isReal ? { ...known, result: 'failed' } : known;
  const remedy = provider.cloud && provider.adapt === false ? ADAPT_ADVICE : REJECTED_ADVICE;
  const advice = isReal && INVALID.includes(status) ? remedy : '';
  const detail = `${host} returned ${summary}. Check the url and ${model}.${advice}`;
  return { result: isServed || status < 400 ? 'failed' : 'unsure', detail };
}

/** Returns a reply's error, and whether it is a whole, successful response of the model API. */
function contentOf({ status, text }: Reply, { endpoint }: Target) {
  const body = parseJson(text);
  if (status >= 300) return { error: errorIn(body), isComplete: false };
  const reader = new ResponseReader(endpoint, false);
  if (body === undefined) reader.takeEvents(text);
  else reader.takeBody(text);
  const isWhole = isRecord(body) ? RESULT_FIELDS.some((key) => key in body) : reader.isComplete;
  return { error: reader.error, isComplete: isWhole && !reader.hasFailed };
}

function serverVerdict(server: McpServer, reply: Reply): Verdict {
  const { host } = new URL(server.url);
  const { status, text } = reply;
  if (server.callerToken && [401, 403].includes(status)) {
    return {
      result: 'unsure',
      detail: `Status ${status}, possibly because the check has no caller token.`,
    };
  }
  if (status < 300 || (INVALID.includes(status) && NO_SESSION.test(text))) {
    return { result: 'ok', detail: `${host} accepted the credentials.` };
  }
  const summary = summaryOf(reply, undefined);
  const detail = `${host} returned ${summary}. Check the url.`;
  return accessVerdict(server, status, summary) ?? { result: 'failed', detail };
}

function accessVerdict(
  { url, cloud }: UpstreamSettings,
  status: number,
  summary: string,
  keyPath?: string,
): Verdict | undefined {
  const { host } = new URL(url);
  if (status === 401 || status === 403) {
    const where = keyPath === undefined ? '' : ` in ${keyPath}. A new key needs no restart`;
    const advice = cloud === undefined ? `Check the key${where}.` : PERMISSIONS[cloud.type];
    return { result: 'failed', detail: `${host} denied access: ${summary}. ${advice}` };
  }
  if (status !== 429 && status < 500) return undefined;
  return { result: 'unsure', detail: `${host} is unavailable: ${summary}` };
}

function unreachable({ url, proxy }: UpstreamSettings, error: Error): Verdict {
  const code = (error as NodeJS.ErrnoException).code ?? error.name;
  const advice = adviceFor(code, proxy?.url ?? url);
  const way = proxy === undefined ? '' : ` through ${proxy.url}`;
  const detail =
    error instanceof CredentialError
      ? `${error.message} ${error.hint}`
      : `Cannot connect to ${new URL(url).host}${way} (${code}).${advice}`;
  return { result: 'failed', detail };
}

function summaryOf({ status, text }: Reply, error: ProviderError | undefined): string {
  const quoted = (error?.message || text).replace(/[^!-~]+/g, ' ').slice(0, QUOTED_MAX);
  return `${status} ${quoted}`.trim().replace(/\.$/, '');
}

/** `url` is the first hop: the proxy, if there is one. */
function adviceFor(code: string, url: string): string {
  if (code === 'PROXY_407') return ' Put user:password into its proxyKeyFile.';
  if (code.startsWith('PROXY_')) return '';
  if (/CERT|SIGNATURE/.test(code)) return ' For a private CA, set NODE_EXTRA_CA_CERTS.';
  if (isLoopbackUrl(url)) return ' Start that server on this machine, or check the address.';
  return ' Check the address, or set proxy: HTTPS_PROXY is ignored.';
}

/**
 * Sends the probe, and reads the reply. An MCP server may keep a successful response open, so
 * `readsSuccess` is false for it.
 */
async function send(
  settings: UpstreamSettings,
  probe: Probe,
  clock: Clock,
  readsSuccess = true,
): Promise<Outcome> {
  const upstream = new Upstream(settings, clock);
  const { mask } = upstream;
  const { promise, resolve } = Promise.withResolvers<Outcome>();
  const error = Object.assign(new Error('timeout'), { code: 'ETIMEDOUT' });
  const timer = clock.schedule(() => resolve({ error }), CHECK_MS);
  let status = 0;
  let text = '';
  upstream.forward(
    { method: 'POST', url: '', headers: {}, rawHeaders: probe.headers },
    { path: probe.path, body: Buffer.from(JSON.stringify(probe.body)), credential: '\n' },
    {
      onHeaders: (received) => {
        status = received;
        if (!readsSuccess && status >= 200 && status < 300) resolve({ status, text });
        return true;
      },
      onData: (chunk) => {
        if (text.length < BODY_BYTES_MAX) text += chunk.toString('latin1');
        return true;
      },
      onComplete: () => resolve({ status, text: mask.text(text) }),
      onError: (error) => resolve({ error }),
    },
  );
  const outcome = await promise;
  timer.cancel();
  await upstream.close();
  return outcome;
}
