/** The requests with which `halo-gateway check` tests a provider. Pure. */
import type { Dialect } from '#pricing/usage.js';
import type { GatewayConfig, Model, Provider } from '../config/config.js';
import { offered } from '../config/model.js';
import { ENDPOINTS, type Endpoint } from '../models/endpoints.js';

/** What each client requests unless its user chooses a model. */
const CLIENTS = {
  anthropic: { title: 'Claude Code', model: 'claude-opus-5-6' },
  openai: { title: 'Codex', model: 'gpt-6.3-astra' },
} as const;
const PROMPT = 'Reply with OK.';
/** The lowest limit that the Responses API accepts. */
const OUTPUT_TOKENS = 16;
const ANTHROPIC_VERSION = ['anthropic-version', '2023-06-01'];
const CLAUDE_CODE_BETAS = [
  'claude-code-20250219',
  'interleaved-thinking-2025-05-14',
  'context-management-2025-06-27',
  'per-turn-control-2026-07-01',
  'mid-conversation-tool-changes-2026-07-01',
  'thinking-token-count-2026-05-13',
  'advanced-tool-use-2025-11-20',
  'effort-2025-11-24',
];
const NO_ARGUMENTS = { type: 'object', properties: {} };

export interface Probe {
  readonly path: string;
  readonly headers: string[];
  readonly body: object;
}

/** The model to test a provider with. */
export interface Target {
  /** The provider's name for it. */
  readonly model: string;
  readonly endpoint: Endpoint;
  /** The client whose default model it is, if any. */
  readonly client: string | undefined;
  /** False if the configuration does not send this model to the provider. */
  readonly isServed: boolean;
}

/** The client's default model if the provider serves it, or else one that the file names. */
export function targetOf({ models }: GatewayConfig, provider: Provider): Target {
  const { title, model: usual } = CLIENTS[provider.dialect];
  const servedHere = (model: Model | undefined): Model[] =>
    (model ? offered(model) : [])
      .flatMap((one) => one.candidates ?? one)
      .filter((one) => one.provider === provider);
  const [preferred] = servedHere(models.get(usual));
  const named = [...models.values()].flatMap(servedHere).findLast(({ pattern }) => !pattern);
  const chosen = preferred ?? named;
  const model = chosen?.cloudId ?? chosen?.providerModel ?? chosen?.name ?? usual;
  const client = chosen === preferred ? title : undefined;
  const name = endpointName(provider.dialect, model, client);
  const endpoint = ENDPOINTS.find((one) => one.name === name) as Endpoint;
  return { model, endpoint, client, isServed: chosen !== undefined };
}

function endpointName(dialect: Dialect, model: string, client: string | undefined) {
  if (dialect === 'anthropic') return 'messages';
  if (model.includes('embed')) return 'embeddings';
  return client !== undefined || model.includes('codex') ? 'responses' : 'chat';
}

/** Without input it is invalid, so it is rejected after authentication and costs nothing. */
export function emptyProbe({ model, endpoint: { name, path } }: Target): Probe {
  const headers = name === 'messages' ? ANTHROPIC_VERSION : [];
  if (name === 'messages') return { path, headers, body: { model, messages: [], max_tokens: 1 } };
  return { path, headers, body: { model, [name === 'chat' ? 'messages' : 'input']: [] } };
}

/** A real call. For a client's default model, it has that client's flags, headers and fields. */
export function realProbe({ model, endpoint, client }: Target, provider: Provider): Probe {
  const { name, path } = endpoint;
  if (client !== undefined) return name === 'messages' ? claudeCodeCall(model) : codexCall(model);
  if (name === 'embeddings') return { path, headers: [], body: { model, input: PROMPT } };
  const input =
    name === 'responses' ? { input: PROMPT } : { messages: [{ role: 'user', content: PROMPT }] };
  const limit = name === 'chat' ? provider.outputLimit : (endpoint.outputLimits[0] as string);
  const headers = name === 'messages' ? ANTHROPIC_VERSION : [];
  return { path, headers, body: { model, ...input, [limit]: OUTPUT_TOKENS, stream: true } };
}

function claudeCodeCall(model: string): Probe {
  const cached = [{ type: 'text', text: 'Be brief.', cache_control: { type: 'ephemeral' } }];
  const tool = { description: 'Does nothing.', input_schema: NO_ARGUMENTS };
  return {
    path: '/messages',
    headers: [...ANTHROPIC_VERSION, 'anthropic-beta', CLAUDE_CODE_BETAS.join(',')],
    body: {
      model,
      system: cached,
      messages: [
        { role: 'user', content: [{ type: 'text', text: PROMPT }] },
        { role: 'system', content: cached, output_config: { effort: 'low' } },
      ],
      tools: [
        { name: 'loaded', ...tool },
        { name: 'deferred', ...tool, defer_loading: true },
      ],
      max_tokens: OUTPUT_TOKENS,
      thinking: { type: 'adaptive', display: 'omitted' },
      context_management: { edits: [{ type: 'clear_thinking_20251015', keep: 'all' }] },
      output_config: { effort: 'low' },
      stream: true,
    },
  };
}

function codexCall(model: string): Probe {
  const tool = { type: 'function', name: 'wait', description: '', parameters: NO_ARGUMENTS };
  const tools = [{ type: 'namespace', name: 'functions', description: '', tools: [tool] }];
  return {
    path: '/responses',
    headers: ['x-openai-internal-codex-responses-lite', 'true'],
    body: {
      model,
      input: [
        { type: 'additional_tools', role: 'developer', tools },
        { type: 'message', role: 'user', content: [{ type: 'input_text', text: PROMPT }] },
      ],
      tool_choice: 'auto',
      parallel_tool_calls: false,
      reasoning: { effort: 'low', context: 'all_turns' },
      include: ['reasoning.encrypted_content'],
      text: { verbosity: 'low' },
      max_output_tokens: OUTPUT_TOKENS,
      store: false,
      stream: true,
    },
  };
}
