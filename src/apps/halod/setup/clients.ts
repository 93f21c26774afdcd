/** The settings that connect each coding agent to a gateway. */
import { join, resolve } from 'node:path';
import { shellWord } from '#cli/program/shell-word.js';
import { hookSetting, promptHookSetting } from '#coding-agents/settings/hook-settings.js';
import type { Setting } from './settings.js';

/** The inputs from which a client's settings are built. */
export interface Target {
  readonly home: string;
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** Returns the full command line that runs `halod` with these arguments for this device. */
  readonly halod: (...words: string[]) => string[];
  readonly agent: string;
  /** For a workload, the options of `halod token` that replace `--agent`. */
  readonly workload?: readonly string[];
  /** Whether the `halod` that will run is known to have `token --explain`. */
  readonly canExplain?: boolean;
  /** Undefined leaves the client's model calls and its login alone. */
  readonly gatewayUrl: string | undefined;
  /** The Codex providers that are redirected to the gateway, for the sessions that they began. */
  readonly earlierProviders?: readonly string[];
  /** Whether every model of the client's dialect allows the provider's web search. */
  readonly allowsWebSearch: boolean;
  /**
   * Undefined if the policy does not cover local actions. No hook is installed then, because it
   * would deny every call.
   */
  readonly hookMode: string | undefined;
  /** For the link that clients show while the hook waits. */
  readonly serverUrl?: string;
  readonly mcp: readonly { readonly name: string; readonly url: string }[];
}

export interface Client {
  readonly title: string;
  readonly program: string;
  /** The name of its subscription login. */
  readonly vendor: string;
  /** The key of its MCP servers. */
  readonly mcpKey: string;
  readonly dialect: 'anthropic' | 'openai';
  /** Environment variables that take precedence over the settings. */
  readonly overrides: readonly string[];
  /** The environment variable that overrides its settings directory. */
  readonly directoryVariable: string;
  /** The main settings file comes first. */
  settings(target: Target): Setting[];
}

export const MODEL_AUDIENCE = 'halo:gateway';
/** Well within the default token lifetime of 15 minutes, and equal to Claude Code's interval. */
const REFRESH_MS = 300_000;
/** Covers `halod`'s retries during a server restart. */
const HELPER_TIMEOUT_MS = 20_000;
/**
 * Codex shows nothing during the retries of a request, but shows the error between those of a
 * stream. Seven of them take about 25 s, as long as its defaults together.
 */
const CODEX_RETRIES = { request_max_retries: 1, stream_max_retries: 7 };
const CLAUDE_OVERRIDES = [
  'ANTHROPIC_API_KEY',
  'ANTHROPIC_AUTH_TOKEN',
  'CLAUDE_CODE_USE_BEDROCK',
  'CLAUDE_CODE_USE_VERTEX',
  'CLAUDE_CODE_USE_FOUNDRY',
];

/** An absolute path, or undefined for the client's default directory. */
export function movedDirectory(
  { directoryVariable }: Client,
  environment: Target['environment'],
): string | undefined {
  const directory = environment[directoryVariable];
  return directory ? resolve(directory) : undefined;
}

/** A client's main settings file, and the one with its MCP servers. */
export function filesOf(
  name: ClientName,
  home: string,
  environment: Target['environment'],
): { readonly file: string; readonly mcpFile: string } {
  const directory = movedDirectory(CLIENTS[name], environment);
  if (name === 'codex') {
    const file = join(directory ?? join(home, '.codex'), 'config.toml');
    return { file, mcpFile: file };
  }
  const file = join(directory ?? join(home, '.claude'), 'settings.json');
  return { file, mcpFile: join(directory ?? home, '.claude.json') };
}

function shellCommand(words: readonly string[]): string {
  return words.map(shellWord).join(' ');
}

function tokenCommand(target: Target, audience: string, ...more: string[]): string[] {
  const { halod, agent, workload = ['--agent', agent] } = target;
  return halod('token', ...workload, '--audience', audience, ...more);
}

function hookSettings(target: Target, file: string): Setting[] {
  const { halod, agent, mcp, hookMode, workload, serverUrl } = target;
  if (workload !== undefined) return [];
  const servers = mcp.map(({ name }) => clientName(name)).join();
  const words = halod('hook', agent, ...(servers === '' ? [] : ['--gateway-mcp', servers]));
  const prompt = promptHookSetting(file, halod('prompt', agent));
  return hookMode === undefined ? [prompt] : [hookSetting(file, words, serverUrl), prompt];
}

function claudeCode(target: Target): Setting[] {
  const { file, mcpFile } = filesOf('claude-code', target.home, target.environment);
  if (target.gatewayUrl === undefined) return hookSettings(target, file);
  return [
    { file, path: ['apiKeyHelper'], value: shellCommand(tokenCommand(target, MODEL_AUDIENCE)) },
    { file, path: ['env', 'ANTHROPIC_BASE_URL'], value: target.gatewayUrl },
    // Adds the prompt's ID to each call, for the cap per prompt.
    { file, path: ['env', 'CLAUDE_CODE_GATEWAY_HINT_HEADERS'], value: '1' },
    ...CLAUDE_OVERRIDES.map((name) => ({ file, path: ['env', name], value: undefined })),
    ...hookSettings(target, file),
    ...target.mcp.map(({ name, url }) => {
      const headersHelper = shellCommand(tokenCommand(target, url, '--header'));
      const value = { type: 'http', url, headersHelper };
      return { file: mcpFile, path: ['mcpServers', clientName(name)], value };
    }),
  ];
}

function codex(target: Target): Setting[] {
  const { file } = filesOf('codex', target.home, target.environment);
  if (target.gatewayUrl === undefined) return hookSettings(target, file);
  const explain = target.canExplain ? ['--explain'] : [];
  const [command, ...args] = tokenCommand(target, MODEL_AUDIENCE, ...explain);
  const auth = { command, args, timeout_ms: HELPER_TIMEOUT_MS, refresh_interval_ms: REFRESH_MS };
  const base = {
    name: 'Halos',
    base_url: `${target.gatewayUrl}/v1`,
    wire_api: 'responses',
    ...CODEX_RETRIES,
  };
  return [
    { file, path: ['model_provider'], value: 'halos' },
    // Codex includes this tool in every request, so the gateway would otherwise reject them all.
    ...(target.allowsWebSearch ? [] : [{ file, path: ['web_search'], value: 'disabled' }]),
    { file, path: ['model_providers', 'halos'], value: { ...base, auth } },
    ...(target.earlierProviders ?? []).map((name) =>
      // Codex lets only the URL of its built-in provider be changed.
      name === 'openai'
        ? { file, path: ['openai_base_url'], value: base.base_url }
        : { file, path: ['model_providers', name], value: { ...base, auth } },
    ),
    ...hookSettings(target, file),
    ...target.mcp.map(({ name, url }) => {
      const helper = shellCommand(tokenCommand(target, url, '--header'));
      const value = { url, http_headers_helper: helper };
      return { file, path: ['mcp_servers', clientName(name)], value };
    }),
  ];
}

/** Neither client accepts a dot in the name of an MCP server. */
export function clientName(name: string): string {
  return name.replaceAll('.', '-');
}

/** Keyed by the client's name, which is also its agent name. */
export const CLIENTS = {
  'claude-code': {
    title: 'Claude Code',
    program: 'claude',
    vendor: 'Claude',
    mcpKey: 'mcpServers',
    dialect: 'anthropic',
    overrides: CLAUDE_OVERRIDES,
    directoryVariable: 'CLAUDE_CONFIG_DIR',
    settings: claudeCode,
  },
  codex: {
    title: 'Codex',
    program: 'codex',
    vendor: 'ChatGPT',
    mcpKey: 'mcp_servers',
    dialect: 'openai',
    overrides: [],
    directoryVariable: 'CODEX_HOME',
    settings: codex,
  },
} as const satisfies Record<string, Client>;

export type ClientName = keyof typeof CLIENTS;
