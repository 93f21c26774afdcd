/** Keeps web searches away from the providers that lack them. */
import type { Model } from '../../config/config.js';
import type { JsonObject } from '../../http/json-object.js';
import type { Endpoint } from '../endpoints.js';
import { inspectContent } from '../request/request-content.js';

const TOOL = 'web_search';

/** No cloud has OpenAI's search route, and Codex must not offer a tool that always fails. */
export function servesSearchRoute(models: readonly Model[]): boolean {
  return models.some(
    ({ provider }) => provider.dialect === 'openai' && provider.cloud === undefined,
  );
}

/**
 * The model with only the providers that this request may go to. The first provider always stays,
 * because skipping it would send calls elsewhere, perhaps to another geography, without a failure.
 */
export function withCapableProviders(model: Model, endpoint: Endpoint, body: JsonObject): Model {
  const { candidates, provider } = model;
  if (candidates === undefined) return model;
  if (endpoint.tool === TOOL) {
    const direct = candidates.filter((one, at) => at === 0 || one.provider.cloud === undefined);
    return withCandidates(model, direct);
  }
  if (provider.dialect !== 'anthropic') return model;
  const capable = candidates.filter(
    (one, at) => at === 0 || one.provider.cloud?.type !== 'bedrock',
  );
  // Searching the bytes spares most calls a second walk through their content.
  if (capable.length === candidates.length || !body.bytes.includes(TOOL)) return model;
  if (!inspectContent(body).providerTools.has(TOOL)) return model;
  return withCandidates(model, capable);
}

function withCandidates(model: Model, candidates: readonly Model[]): Model {
  return { ...model, candidates: candidates.length > 1 ? candidates : undefined };
}
