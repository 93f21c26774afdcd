/** `halod setup`: finds the gateway, verifies it as the client's agent, and writes the settings. */
import { hash } from 'node:crypto';
import { homedir } from 'node:os';
import { join } from 'node:path';
import type { Catalog } from '../../../actors/control/catalog/contract.js';
import { type Console, printable } from '../../../command-line/console.js';
import { UsageError } from '../../../command-line/exit-codes.js';
import { isLoopback } from '../../../command-line/option-values.js';
import type { Device } from '../device.js';
import type { Host } from '../host.js';
import type { StateDirectory } from '../state.js';
import {
  CLIENTS,
  type Client,
  type ClientName,
  MODEL_AUDIENCE,
  movedDirectory,
  type Target,
} from './clients.js';
import { replaceSettings, settingsAlone } from './settings.js';

/** Enough to tell one user's directories apart. */
const DIGEST_LENGTH = 12;
const INITIALIZE = {
  jsonrpc: '2.0',
  id: 1,
  method: 'initialize',
  params: {
    protocolVersion: '2025-06-18',
    capabilities: {},
    clientInfo: { name: 'halod', version: '1' },
  },
};

export interface Setup {
  readonly name: ClientName;
  readonly state: StateDirectory;
  readonly console: Console;
  readonly host: Host;
  /** The name of a gateway, if the user chose one. */
  readonly gateway: string | undefined;
}

/** Changes nothing unless the gateway accepts the agent. */
export async function setUp(setup: Setup, device: Device): Promise<void> {
  const { name, console, host } = setup;
  const client: Client = CLIENTS[name];
  const offered = await targetOf(setup, device);
  await verify(device, name, MODEL_AUDIENCE, `${offered.gatewayUrl}/v1/models`);
  const mcp: Target['mcp'][number][] = [];
  for (const server of offered.mcp) {
    try {
      await verify(device, name, server.url, server.url, INITIALIZE);
      mcp.push(server);
    } catch (error) {
      warn(console, `skipped the MCP server ${server.name}: ${(error as Error).message}`);
    }
  }
  const settings = client.settings({ ...offered, mcp });
  const files = await replaceSettings(recordFile(setup), settings, host.random);
  const hook = settings.find(({ path }) => path[0] === 'hooks');
  if (hook !== undefined) {
    const checked = await client.checkHook(hook, console.environment, host.clock);
    await replaceSettings(recordFile(setup), [...settings, ...checked.settings], host.random);
    if (checked.warning !== undefined) warn(console, checked.warning);
  }
  for (const variable of client.overrides.filter((one) => console.environment[one])) {
    warn(console, `unset ${variable}, which ${client.title} prefers to these settings`);
  }
  const lines = [
    `${client.title} uses ${offered.gatewayUrl} as the agent ${name} of ${device.identity.user}.`,
    ...(mcp.length === 0 ? [] : [`MCP servers: ${mcp.map((one) => one.name).join(', ')}`]),
    ...(hook === undefined ? [] : [`Its tool calls are checked in ${offered.hookMode} mode.`]),
    ...files.map((file) => `Updated ${file}`),
    `Run \`${client.program}\` as usual. To revert, run \`halod setup ${name} --undo\`.`,
  ];
  console.out(lines.map((line) => `${printable(line)}\n`).join(''));
}

/** Prints settings for use on other machines, so they contain none of this machine's paths. */
export async function printSettings(setup: Setup, device: Device): Promise<void> {
  const { console } = setup;
  const halod = (...words: string[]) => ['halod', ...words];
  const target = { ...(await targetOf(setup, device)), halod, home: '~', environment: {} };
  const [main, ...others] = settingsAlone(CLIENTS[setup.name].settings(target));
  console.out(main?.[1] ?? '');
  for (const [file, text] of others) console.err(`\nIn addition, for ${file}:\n${text}`);
}

/** Needs no server. */
export async function undo(setup: Setup): Promise<void> {
  const files = await replaceSettings(recordFile(setup), [], setup.host.random);
  const lines = files.map((file) => `Restored ${printable(file)}\n`);
  setup.console.out(lines.join('') || 'Nothing to undo.\n');
}

/** One per settings directory, so that setting up a second one does not revert the first. */
function recordFile({ state, name, console }: Setup): string {
  const { environment } = console;
  const directory = movedDirectory(CLIENTS[name], environment);
  const usual = join(environment['HOME'] || homedir(), `.${CLIENTS[name].program}`);
  const isUsual = directory === undefined || directory === usual;
  const suffix = isUsual ? '' : `-${hash('sha256', directory).slice(0, DIGEST_LENGTH)}`;
  return join(state.path, `setup-${name}${suffix}.json`);
}

function warn(console: Console, message: string): void {
  console.err(`halod: warning: ${printable(message)}\n`);
}

async function targetOf(setup: Setup, device: Device): Promise<Target> {
  const { name, state, host, console } = setup;
  const { dialect, title } = CLIENTS[name];
  const { items = [] } = await device.client.retrying(() =>
    device.call<{ items: Catalog[] }>({ path: '/catalog' }),
  );
  // Prefers gateways with a public URL, because a loopback URL works only on the gateway's machine.
  const all = items
    .filter((one) => setup.gateway === undefined || one.name === setup.gateway)
    .toSorted((one, other) => Number(isLocal(one)) - Number(isLocal(other)));
  const modelsOf = ({ models }: Catalog) => models.filter((one) => one.dialect === dialect);
  const gateway = all.find((one) => modelsOf(one).length > 0);
  if (gateway === undefined) {
    const which = setup.gateway === undefined ? 'no gateway' : `no gateway named ${setup.gateway}`;
    const advice = 'add a provider and a model to gateway.yaml, and check that the gateway runs';
    throw new UsageError(`${which} serves the ${dialect} API, which ${title} needs: ${advice}`);
  }
  const mcp = all.flatMap((one) => one.mcp);
  const hooks = await device.client.retrying(() =>
    device.call<{ mode: string; onOutage: string }>({ path: '/hooks' }),
  );
  // An outage can come before the hook's first call.
  state.allowsDuringOutage = hooks.onOutage === 'allow';
  const { environment } = console;
  return {
    home: environment['HOME'] || homedir(),
    environment,
    halod: (...words) => [...host.program(), ...words, '--state-dir', state.path],
    agent: name,
    gatewayUrl: gateway.url,
    hookMode: hooks.mode,
    allowsWebSearch: modelsOf(gateway).every((one) => one.providerTools.includes('web_search')),
    mcp: mcp.filter((one, at) => mcp.findIndex((first) => first.name === one.name) === at),
  };
}

function isLocal({ url }: Catalog): boolean {
  return isLoopback(new URL(url).hostname);
}

/** Obtains a token as the client's helper will, and makes a free call with it. */
async function verify(device: Device, agent: string, audience: string, url: string, body?: object) {
  const credential = await device.agentToken({ agent, audiences: [audience] }).catch((error) => {
    if (error.code !== 'invalid_target') throw error;
    throw new Error(`add ${audience} to the audiences of ${agent} in workloads.yaml`);
  });
  await device.client.callGateway(url, { credential, ...(body && { body }) });
}
