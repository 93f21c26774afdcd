/** Starts a Halos server, `halo-gateway`, its baselines and the provider behind them. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { PROGRAM, writeGatewayFiles } from '#test/fixtures/gateway/site.js';
import type { LoadOptions } from '../harness/options.js';
import type { RunContext } from '../harness/run-context.js';
import { LoadDatabases } from './databases.js';
import { startHalo } from './halo-servers.js';
import { makeHaloStorage } from './halo-store.js';
import { ServerProcess } from './server-process.js';

const BUDGETS = JSON.stringify({
  budgets: ['spend', 'team', 'tree'].map((name) => ({
    name,
    unit: 'microusd',
    period: 'month',
    limit: 9e14,
  })),
});
const PORTKEY = '@portkey-ai/gateway/build/start-server.js';

/** Everything stops with the run. */
export interface GatewayServers {
  readonly databases: LoadDatabases | undefined;
  readonly halos: ServerProcess;
  readonly provider: ServerProcess;
  readonly gateway: ServerProcess;
  readonly bare: ServerProcess;
  /** Undefined unless it is installed. */
  readonly portkey: ServerProcess | undefined;
  readonly gatewayToken: string;
  /** One per connection, each for a different user. */
  readonly credentials: readonly string[];
  /**
   * Calls a path below `/api/v1`: a POST with `body`, or else a GET. Defaults to the admin token.
   */
  api(path: string, body?: object, token?: string): Promise<Record<string, string>>;
  /** Starts another gateway; `config` replaces top-level keys. */
  addGateway(name: string, config: object): Promise<ServerProcess>;
  /** The total charged to the users of `credentials`, including holds. */
  spent(): Promise<number>;
  /** Starts another program of `load/baselines`. */
  baseline(name: string, ...args: string[]): Promise<ServerProcess>;
}

/** A profile's additions to the default model gateway setup. */
export interface GatewayExtras {
  /** The baseline that runs behind the proxies. */
  readonly upstream?: string;
  readonly policy?: readonly (readonly [name: string, text: string])[];
  readonly config?: (upstreamUrl: string) => object;
  readonly args?: readonly string[];
  readonly serverArgs?: readonly string[];
}

export async function startGatewayServers(
  options: LoadOptions,
  context: RunContext,
  extras: GatewayExtras = {},
): Promise<GatewayServers> {
  const { directory, onEnd } = context;
  const databases =
    options.backend === 'postgres' ? await LoadDatabases.start(directory) : undefined;
  if (databases !== undefined) onEnd(() => databases.stop());
  const policy = join(directory, 'policy');
  mkdirSync(policy);
  writeFileSync(join(policy, 'budgets.yaml'), BUDGETS);
  for (const [name, text] of extras.policy ?? []) writeFileSync(join(policy, name), text);
  const storage = await makeHaloStorage(options.backend, 'halos', directory, databases);
  const extraArgs = ['--policy-dir', policy, ...(extras.serverArgs ?? []), ...options.serverArgs];
  const started = await startHalo({ name: 'halos', directory, storage, replicas: 1, extraArgs });
  const halos = started.servers[0] as ServerProcess;
  onEnd(() => halos.stop());
  const api = async (path: string, body?: object, token = started.adminToken) => {
    const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
    const sent = body && { method: 'POST', body: JSON.stringify(body) };
    const response = await fetch(`${halos.url}/api/v1${path}`, { headers, ...sent });
    if (!response.ok) throw new Error(`${path} returned ${await response.text()}`);
    return (await response.json()) as Record<string, string>;
  };
  const baseline = (name: string, ...args: string[]) => startBaseline(context, name, ...args);

  const users = usersOf(options);
  const credentials: string[] = [];
  for (const user of users) {
    const { token } = await api('/enrollment-tokens', { user });
    credentials.push(
      (await api('/enroll', { token, name: 'a', platform: 'linux' })).credential ?? '',
    );
  }
  const provider = await baseline(extras.upstream ?? 'model-provider');
  const { token: gatewayToken = '' } = await api('/gateways', { name: 'load' });
  const addGateway = (name: string, config?: object): Promise<ServerProcess> => {
    const files = writeGatewayFiles(directory, provider.url, config);
    writeFileSync(join(files, 'token'), gatewayToken);
    return start(
      context,
      name,
      PROGRAM,
      'serve',
      '--config-file',
      join(files, 'gateway.yaml'),
      '--usage-dir',
      join(files, 'usage'),
      '--server-url',
      halos.url,
      '--gateway-token-file',
      join(files, 'token'),
      '--listen',
      '127.0.0.1:0',
      ...(extras.args ?? []),
    );
  };
  const gateway = await addGateway('gateway', extras.config?.(provider.url));
  const bare = await baseline('bare-proxy', '--provider', provider.url);
  const program = portkeyProgram();
  const portkey =
    program === undefined ? undefined : await baseline('portkey', '--program', program);
  const spent = async (): Promise<number> => {
    const all = await Promise.all(users.map((user) => api(`/budgets/spend?explain=${user}`)));
    return all.reduce((sum, { used }) => sum + Number(used), 0);
  };
  const processes = { halos, provider, gateway, bare, portkey };
  return { databases, ...processes, gatewayToken, credentials, spent, baseline, api, addGateway };
}

/** Starts a program of `load/baselines`, which stops with the run. */
export function startBaseline(
  context: RunContext,
  name: string,
  ...args: string[]
): Promise<ServerProcess> {
  const script = fileURLToPath(new URL(`../baselines/${name}.js`, import.meta.url));
  return start(context, name, script, ...args);
}

async function start(context: RunContext, name: string, script: string, ...args: string[]) {
  const { directory, onEnd } = context;
  const server = await ServerProcess.start({ name, script, args, directory, readyWithinMs: 60e3 });
  onEnd(() => server.stop());
  return server;
}

/** In the order of `credentials`. */
export function usersOf({ connections }: LoadOptions): string[] {
  return Array.from({ length: connections }, (_, index) => `user-${index}`);
}

function portkeyProgram(): string | undefined {
  try {
    return createRequire(import.meta.url).resolve(PORTKEY);
  } catch {
    return undefined;
  }
}
