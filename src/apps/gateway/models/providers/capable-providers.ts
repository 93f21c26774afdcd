/**
 * Keeps a call away from fallback providers that lack a feature which it needs, such as web search.
 */
import { type Feature, lackedFeatures, supports } from '../../clouds/features.js';
import type { Model, Provider } from '../../config/config.js';
import type { JsonObject } from '../../http/json-object.js';
import type { Endpoint } from '../endpoints.js';
import { inspectContent } from '../request/request-content.js';

/**
 * Returns whether any provider has OpenAI's search route. No cloud does, and Codex must not offer a
 * tool that always fails.
 */
export function servesSearchRoute(models: readonly Model[]): boolean {
  return models.some(
    ({ provider }) => provider.dialect === 'openai' && supports(provider, 'search_route'),
  );
}

/**
 * Returns the model with only the providers that this request may go to. The first provider always
 * stays, because skipping it would send calls elsewhere, perhaps to another geography, without a
 * failure.
 */
export function withCapableProviders(model: Model, endpoint: Endpoint, body: JsonObject): Model {
  const { candidates } = model;
  if (candidates === undefined) return model;
  const isCapable = ({ provider }: Model): boolean =>
    !lackedFeatures(provider).some((feature) => isNeeded(feature, provider, endpoint, body));
  const capable = candidates.filter((one, at) => at === 0 || isCapable(one));
  if (capable.length === candidates.length) return model;
  return { ...model, candidates: capable.length > 1 ? capable : undefined };
}

function isNeeded(
  feature: Feature,
  { dialect, dropFields }: Provider,
  endpoint: Endpoint,
  body: JsonObject,
): boolean {
  switch (feature) {
    case 'search_route':
      return endpoint.name === 'search';
    case 'web_search':
      // Searching the bytes spares most calls a second walk through their content.
      if (dialect !== 'anthropic' || !body.bytes.includes(feature)) return false;
      return inspectContent(body).providerTools.has(feature);
    case 'speed':
      return body.get(feature) === 'fast' && !dropFields?.includes(feature);
    default:
      // `prepareRequest` removes the others, or rejects the provider if that would lose history.
      return false;
  }
}
