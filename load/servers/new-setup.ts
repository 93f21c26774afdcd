/** `halo up` on what `halo init` writes, with engineers who have set up Claude Code. */
import { execFileSync } from 'node:child_process';
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { GUARD_VERSION_PARAMETERS } from '#coding-agents/hooks/secret-placeholder.js';
import { postJson } from '../data/devices.js';
import { OTHER_CHECKOUT } from '../harness/device-auth-targets.js';
import type { LoadOptions } from '../harness/options.js';
import type { RunContext } from '../harness/run-context.js';
import { untilVerified } from '../harness/warm-up.js';
import { programOf } from './halo-servers.js';
import { ServerProcess } from './server-process.js';

export interface RunningSetup {
  readonly server: ServerProcess;
  readonly gatewayUrl: string;
  enrollmentToken(user: string): Promise<string>;
  /** One per connection, each for a different user. */
  readonly agentTokens: readonly string[];
  /** Reports a tool call of that engineer's session, as the hook does. */
  callHook(engineer: number, session: string): Promise<void>;
  /** The devices whose sessions ran tools without their hook, from which nothing is hidden. */
  flaggedDevices(): Promise<number>;
  /** The calls that the spend report counts. */
  recordedCalls(): Promise<number>;
}

interface Engineer {
  readonly credential: string;
  readonly agentToken: string;
}

export interface SetupVariant {
  /** Runs the build of another checkout. */
  readonly checkout?: string | undefined;
  /** Default: true, as in any new setup. */
  readonly hidesSecrets?: boolean;
}

export async function startNewSetup(
  options: LoadOptions,
  { directory, onEnd }: RunContext,
  providerUrl: string,
  { checkout, hidesSecrets = true }: SetupVariant = {},
): Promise<RunningSetup> {
  const script = programOf('halo', checkout);
  const ownName = hidesSecrets ? 'halo-up' : 'halo-up-not-hiding';
  const name = checkout === undefined ? ownName : OTHER_CHECKOUT;
  const setup = join(directory, name);
  const keyFile = join(directory, 'provider-key');
  writeFileSync(keyFile, 'sk-ant-of-a-load-run', { mode: 0o600 });
  const provider = ['--provider-key-file', keyFile, '--provider-url', `${providerUrl}/v1`];
  const init = ['init', setup, '--user', 'ann', '--provider', 'anthropic', ...provider];
  execFileSync(process.execPath, [script, ...init]);
  if (!hidesSecrets) appendFileSync(join(setup, 'gateway.yaml'), 'hideSecrets: false\n');

  const listen = ['--listen', '127.0.0.1:0', '--metrics-listen', '127.0.0.1:0'];
  const args = ['up', setup, ...listen, ...options.serverArgs];
  const spec = { name, script, args, directory, readyWithinMs: 60_000 };
  const server = await ServerProcess.start(spec);
  onEnd(() => server.stop());
  await untilVerified([server]);

  const api = `${server.url}/api/v1`;
  const adminToken = readFileSync(join(setup, 'secrets/admin-token'), 'utf8').trim();
  const enrollmentToken = async (user: string): Promise<string> =>
    (await postJson<{ token: string }>(`${api}/enrollment-tokens`, { user }, adminToken)).token;
  const engineers: Engineer[] = [];
  for (let index = 0; index < options.connections; index += 1) {
    engineers.push(await setUpEngineer(api, await enrollmentToken(`user-${index}`)));
  }
  const read = async <Body>(path: string): Promise<Body> => {
    const headers = { authorization: `Bearer ${adminToken}` };
    return (await fetch(`${api}${path}`, { headers })).json() as Promise<Body>;
  };
  return {
    server,
    gatewayUrl: server.ready.gatewayUrl ?? '',
    enrollmentToken,
    agentTokens: engineers.map(({ agentToken }) => agentToken),
    callHook: async (engineer, session) => {
      await postJson(`${api}/hooks/calls`, hookCallOf(session), engineers[engineer]?.credential);
    },
    flaggedDevices: async () => {
      const { problems } = await read<{ problems: { code: string }[] }>('/overview');
      return problems.filter(({ code }) => code === 'hook_missing').length;
    },
    recordedCalls: async () => (await read<{ total: { calls: number } }>('/spend')).total.calls,
  };
}

async function setUpEngineer(api: string, token: string): Promise<Engineer> {
  const post = postJson<Record<string, string>>;
  const { credential = '' } = await post(`${api}/enroll`, {
    token,
    name: 'laptop',
    platform: 'linux',
  });
  const wanted = { agent: 'claude-code', audiences: ['halo:gateway'] };
  const query = new URLSearchParams({ guard: '0123abcd', ...GUARD_VERSION_PARAMETERS });
  const issued = await post(`${api}/agent-credentials?${query}`, wanted, credential);
  return { credential, agentToken: issued['access_token'] ?? '' };
}

function hookCallOf(session: string): object {
  const path = '/srv/shop/src/order.ts';
  return {
    agent: 'claude-code',
    session,
    tool: 'Read',
    directory: '/srv/shop',
    project: '/srv/shop',
    arguments: { file_path: path },
    actions: [{ action: 'file:read', resource: path }],
  };
}
