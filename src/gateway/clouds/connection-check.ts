/** `halo-gateway check --connect`: one free request to each provider and MCP server. */
import type { Clock } from '../../runtime/time/clock.js';
import type { GatewayConfig, McpServer, Provider } from '../config/config.js';
import { Upstream, type UpstreamSettings } from '../http/upstream.js';
import { CredentialError } from './credential.js';

/** Time to obtain a credential and to connect, which have ten seconds each, and to respond. */
const CHECK_MS = 25_000;
const BODY_BYTES_MAX = 64 * 1024;
const QUOTED_MAX = 300;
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

type Outcome = { readonly status: number; readonly text: string } | { readonly error: Error };

export function checkConnections(config: GatewayConfig, clock: Clock): Promise<Finding[]> {
  const models = [...config.models.values()].flatMap((one) => one.candidates ?? one);
  const ofProvider = async (provider: Provider): Promise<Finding> => {
    const isAnthropic = provider.dialect === 'anthropic';
    const known = models.findLast((one) => one.provider === provider && !one.pattern);
    const model =
      known?.providerModel ?? known?.name ?? (isAnthropic ? 'claude-sonnet-4-6' : 'gpt-5');
    // Without messages it is invalid, so it is rejected after authentication and costs nothing.
    const body = { model, messages: [], max_tokens: 1 };
    const path = isAnthropic ? '/messages' : '/chat/completions';
    const headers = isAnthropic ? ['anthropic-version', '2023-06-01'] : [];
    const outcome = await send(provider, { path, headers, body }, clock);
    return findingOf(provider, outcome, known ? 'failed' : 'unsure', `the url and ${model}`);
  };
  const ofServer = async (server: McpServer): Promise<Finding> => {
    const path = new URL(server.url).pathname.endsWith('/') ? '/' : '';
    const headers = ['accept', 'application/json, text/event-stream'];
    const body = { jsonrpc: '2.0', id: 1, method: 'ping' };
    const outcome = await send(server, { path, headers, body }, clock);
    if (server.callerToken && 'status' in outcome && [401, 403].includes(outcome.status)) {
      const detail = `Status ${outcome.status}, possibly because the check has no caller token.`;
      return { name: server.name, result: 'unsure', detail };
    }
    return findingOf(server, outcome, 'failed', 'the url');
  };
  return Promise.all([...config.providers.map(ofProvider), ...config.mcp.servers.map(ofServer)]);
}

function findingOf(
  { name, url, cloud, proxy }: Provider | McpServer,
  outcome: Outcome,
  ifNotFound: Finding['result'],
  addressed: string,
): Finding {
  const { host } = new URL(url);
  if ('error' in outcome) {
    const { error } = outcome;
    const code = (error as NodeJS.ErrnoException).code ?? error.name;
    const way = proxy === undefined ? '' : ` through ${proxy.url}`;
    const detail =
      error instanceof CredentialError
        ? `${error.message} ${error.hint}`
        : `Cannot connect to ${host}${way} (${code}).${adviceFor(code)}`;
    return { name, result: 'failed', detail };
  }
  const { status, text } = outcome;
  const summary = `${status} ${text.replace(/[^!-~]+/g, ' ').slice(0, QUOTED_MAX)}`.trim();
  if (status === 401 || status === 403) {
    const advice = cloud === undefined ? 'Check the key.' : PERMISSIONS[cloud.type];
    return { name, result: 'failed', detail: `${host} denied access: ${summary}. ${advice}` };
  }
  if (status < 300 || status === 400 || status === 422) {
    return { name, result: 'ok', detail: `${host} accepted the credentials.` };
  }
  if (status === 429 || status >= 500) {
    return { name, result: 'unsure', detail: `${host} is unavailable: ${summary}` };
  }
  const detail = `${host} returned ${summary}. Check ${addressed}.`;
  return { name, result: status === 404 ? ifNotFound : 'failed', detail };
}

function adviceFor(code: string): string {
  if (code === 'PROXY_407') return ' Put user:password into its proxyKeyFile.';
  if (code.startsWith('PROXY_')) return '';
  if (/CERT|SIGNATURE/.test(code)) return ' For a private CA, set NODE_EXTRA_CA_CERTS.';
  return ' Check the address, or set proxy: HTTPS_PROXY is ignored.';
}

interface Probe {
  readonly path: string;
  readonly headers: string[];
  readonly body: object;
}

async function send(settings: UpstreamSettings, probe: Probe, clock: Clock): Promise<Outcome> {
  const upstream = new Upstream(settings, clock);
  const { mask } = upstream;
  let resolve = (_: Outcome): void => undefined;
  const promise = new Promise<Outcome>((settle) => {
    resolve = settle;
  });
  const error = Object.assign(new Error('timeout'), { code: 'ETIMEDOUT' });
  const timer = clock.schedule(() => resolve({ error }), CHECK_MS);
  let status = 0;
  let text = '';
  upstream.forward(
    { method: 'POST', url: '', headers: {}, rawHeaders: probe.headers },
    { path: probe.path, body: Buffer.from(JSON.stringify(probe.body)), credential: '\n' },
    {
      onConnect: () => undefined,
      onHeaders: (received) => {
        status = received;
        if (status >= 200 && status < 300) resolve({ status, text });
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
