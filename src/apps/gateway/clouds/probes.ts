/** The requests with which `halo-gateway check` tests a provider. Pure. */

import { CODING_AGENTS, type CodingAgent } from '#coding-agents/names.js';
import type { Probe } from '#coding-agents/parts/gateway.js';
import { GATEWAY_PARTS } from '#coding-agents/registry/gateway.js';
import { agentsCalling, PRODUCTS } from '#coding-agents/registry/product.js';
import type { Dialect } from '#pricing/usage.js';
import type { GatewayConfig, Model, Provider } from '../config/config.js';
import { offered } from '../config/model.js';
import { ENDPOINTS, type Endpoint } from '../models/endpoints.js';

const PROMPT = 'Reply with OK.';
/** The lowest limit that the Responses API accepts. */
const OUTPUT_TOKENS = 16;
const ANTHROPIC_VERSION = ['anthropic-version', '2023-06-01'];

/** The model to test a provider with. */
export interface Target {
  /** The provider's name for the model. */
  readonly model: string;
  readonly endpoint: Endpoint;
  /** The client whose default model it is, if any. */
  readonly client: CodingAgent | undefined;
  /** False if the configuration does not send this model to the provider. */
  readonly isServed: boolean;
}

/** Chooses a coding agent's default model if the provider serves it, or else a configured one. */
export function targetOf({ models }: GatewayConfig, provider: Provider): Target {
  const [agent = CODING_AGENTS[0]] = agentsCalling(provider.dialect);
  const usual = PRODUCTS[agent].defaultModel;
  const servedHere = (model: Model | undefined): Model[] =>
    (model ? offered(model) : [])
      .flatMap((one) => one.candidates ?? one)
      .filter((one) => one.provider === provider);
  const [preferred] = servedHere(models.get(usual));
  const named = [...models.values()].flatMap(servedHere).findLast(({ pattern }) => !pattern);
  const chosen = preferred ?? named;
  const model = chosen?.cloudId ?? chosen?.providerModel ?? chosen?.name ?? usual;
  const client = chosen === preferred ? agent : undefined;
  const name = endpointName(provider.dialect, model, client);
  const endpoint = ENDPOINTS.find((one) => one.name === name) as Endpoint;
  return { model, endpoint, client, isServed: chosen !== undefined };
}

function endpointName(dialect: Dialect, model: string, client: string | undefined) {
  if (dialect === 'anthropic') return 'messages';
  if (model.includes('embed')) return 'embeddings';
  return client !== undefined || model.includes('codex') ? 'responses' : 'chat';
}

/** Builds a request without input. It is rejected after authentication, and costs nothing. */
export function emptyProbe({ model, endpoint: { name, path } }: Target): Probe {
  const headers = name === 'messages' ? ANTHROPIC_VERSION : [];
  if (name === 'messages') return { path, headers, body: { model, messages: [], max_tokens: 1 } };
  return { path, headers, body: { model, [name === 'chat' ? 'messages' : 'input']: [] } };
}

/**
 * Builds a small real call. A client's default model gets that client's flags, headers and fields.
 */
export function realProbe({ model, endpoint, client }: Target, provider: Provider): Probe {
  const { name, path } = endpoint;
  const sample = client && GATEWAY_PARTS[client].sampleCall?.(model, PROMPT, OUTPUT_TOKENS);
  if (sample !== undefined) return sample;
  if (name === 'embeddings') return { path, headers: [], body: { model, input: PROMPT } };
  const input =
    name === 'responses' ? { input: PROMPT } : { messages: [{ role: 'user', content: PROMPT }] };
  const limit = name === 'chat' ? provider.outputLimit : (endpoint.outputLimits[0] as string);
  const headers = name === 'messages' ? ANTHROPIC_VERSION : [];
  return { path, headers, body: { model, ...input, [limit]: OUTPUT_TOKENS, stream: true } };
}
