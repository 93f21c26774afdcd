/** The model APIs that the gateway forwards, and what differs between them. */
import type { Dialect } from '#pricing/usage.js';

export interface Endpoint {
  readonly name:
    | ('chat' | 'responses' | 'compact' | 'input_tokens' | 'embeddings' | 'search')
    | ('messages' | 'count_tokens');
  /** The path below `/v1` at the gateway, and below the base URL at the provider. */
  readonly path: string;
  readonly dialect: Dialect;
  /** Request fields that limit the output. Empty if the route has none. */
  readonly outputLimits: readonly string[];
  /** Set if the provider does not bill the route. */
  readonly isFree?: true;
  /** Set if the route generates nothing, and only runs this provider-run tool once. */
  readonly tool?: string;
}

/**
 * Returns whether the route only counts tokens or runs a tool. Such a route has its own quota and
 * permission, so it says nothing about a model's health.
 */
export function isAuxiliary({ isFree, tool }: Endpoint): boolean {
  return isFree === true || tool !== undefined;
}

/**
 * The only routes forwarded: others could read or change what other callers stored at the provider.
 */
export const ENDPOINTS: readonly Endpoint[] = [
  {
    name: 'chat',
    path: '/chat/completions',
    dialect: 'openai',
    outputLimits: ['max_completion_tokens', 'max_tokens'],
  },
  { name: 'responses', path: '/responses', dialect: 'openai', outputLimits: ['max_output_tokens'] },
  { name: 'compact', path: '/responses/compact', dialect: 'openai', outputLimits: [] },
  {
    name: 'input_tokens',
    path: '/responses/input_tokens',
    dialect: 'openai',
    outputLimits: [],
    isFree: true,
  },
  { name: 'embeddings', path: '/embeddings', dialect: 'openai', outputLimits: [] },
  // Codex's newer models search here, instead of with a tool of the Responses API.
  {
    name: 'search',
    path: '/alpha/search',
    dialect: 'openai',
    outputLimits: [],
    tool: 'web_search',
  },
  { name: 'messages', path: '/messages', dialect: 'anthropic', outputLimits: ['max_tokens'] },
  {
    name: 'count_tokens',
    path: '/messages/count_tokens',
    dialect: 'anthropic',
    outputLimits: [],
    isFree: true,
  },
];
