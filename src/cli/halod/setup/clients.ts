/** The settings that connect each coding agent to a gateway. */
import { join, resolve } from 'node:path';
import { shellWord } from '../../../command-line/shell-word.js';
import { checkClaudeHook, hookSetting, trustCodexHook } from './hook-settings.js';
import type { Setting } from './settings.js';

/** The inputs from which a client's settings are built. */
export interface Target {
  readonly home: string;
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** Returns the full command line that runs `halod` with these arguments for this device. */
  readonly halod: (...words: string[]) => string[];
  readonly agent: string;
  readonly gatewayUrl: string;
  /** Whether every model of the client's dialect allows the provider's web search. */
  readonly allowsWebSearch: boolean;
  /**
   * Undefined if the policy does not cover local actions. No hook is installed then, because it
   * would deny every call.
   */
  readonly hookMode: string | undefined;
  readonly mcp: readonly { readonly name: string; readonly url: string }[];
}

export interface Client {
  readonly title: string;
  readonly program: string;
  readonly dialect: 'anthropic' | 'openai';
  /** Environment variables that take precedence over the settings. */
  readonly overrides: readonly string[];
  /** The environment variable that overrides its settings directory. */
  readonly directoryVariable: string;
  /** The main settings file comes first. */
  settings(target: Target): Setting[];
  /** Runs once the hook's setting is written. */
  readonly checkHook: typeof trustCodexHook;
}

export const MODEL_AUDIENCE = 'halo:gateway';
/** Well within the default token lifetime of 15 minutes, and equal to Claude Code's interval. */
const REFRESH_MS = 300_000;
/** Covers `halod`'s retries during a server restart. */
const HELPER_TIMEOUT_MS = 20_000;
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

function shellCommand(words: readonly string[]): string {
  return words.map(shellWord).join(' ');
}

function tokenCommand({ halod, agent }: Target, audience: string, ...more: string[]): string[] {
  return halod('token', '--agent', agent, '--audience', audience, ...more);
}

function hookSettings({ halod, agent, mcp, hookMode }: Target, file: string): Setting[] {
  const servers = mcp.map(({ name }) => clientName(name)).join();
  const words = halod('hook', agent, ...(servers === '' ? [] : ['--gateway-mcp', servers]));
  return hookMode === undefined ? [] : [hookSetting(file, words)];
}

function claudeCode(target: Target): Setting[] {
  const directory = movedDirectory(CLIENTS['claude-code'], target.environment);
  const file = join(directory ?? join(target.home, '.claude'), 'settings.json');
  const mcpFile = join(directory ?? target.home, '.claude.json');
  return [
    { file, path: ['apiKeyHelper'], value: shellCommand(tokenCommand(target, MODEL_AUDIENCE)) },
    { file, path: ['env', 'ANTHROPIC_BASE_URL'], value: target.gatewayUrl },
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
  const directory =
    movedDirectory(CLIENTS.codex, target.environment) ?? join(target.home, '.codex');
  const file = join(directory, 'config.toml');
  const [command, ...args] = tokenCommand(target, MODEL_AUDIENCE);
  const auth = { command, args, timeout_ms: HELPER_TIMEOUT_MS, refresh_interval_ms: REFRESH_MS };
  const base = { name: 'Halos', base_url: `${target.gatewayUrl}/v1`, wire_api: 'responses' };
  return [
    { file, path: ['model_provider'], value: 'halos' },
    // Codex includes this tool in every request, so the gateway would otherwise reject them all.
    ...(target.allowsWebSearch ? [] : [{ file, path: ['web_search'], value: 'disabled' }]),
    { file, path: ['model_providers', 'halos'], value: { ...base, auth } },
    ...hookSettings(target, file),
    ...target.mcp.map(({ name, url }) => {
      const helper = shellCommand(tokenCommand(target, url, '--header'));
      const value = { url, http_headers_helper: helper };
      return { file, path: ['mcp_servers', clientName(name)], value };
    }),
  ];
}

/** Neither client accepts a dot in the name of an MCP server. */
function clientName(name: string): string {
  return name.replaceAll('.', '-');
}

/** Keyed by the client's name, which is also its agent name. */
export const CLIENTS = {
  'claude-code': {
    title: 'Claude Code',
    program: 'claude',
    dialect: 'anthropic',
    overrides: CLAUDE_OVERRIDES,
    directoryVariable: 'CLAUDE_CONFIG_DIR',
    settings: claudeCode,
    checkHook: checkClaudeHook,
  },
  codex: {
    title: 'Codex',
    program: 'codex',
    dialect: 'openai',
    overrides: [],
    directoryVariable: 'CODEX_HOME',
    settings: codex,
    checkHook: trustCodexHook,
  },
} as const satisfies Record<string, Client>;

export type ClientName = keyof typeof CLIENTS;
