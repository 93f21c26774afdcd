/** Keeps calls with Anthropic's web search away from fallbacks on Bedrock, which lacks the tool. */
import type { Model } from '../config/config.js';
import type { JsonObject } from '../http/json-object.js';
import { inspectContent } from './request-content.js';

const TOOL = 'web_search';

/**
 * The model with only the providers that this request may go to. The first provider always stays,
 * because skipping it would send calls elsewhere, perhaps to another geography, without a failure.
 */
export function withCapableProviders(model: Model, body: JsonObject): Model {
  const { candidates, provider } = model;
  if (candidates === undefined || provider.dialect !== 'anthropic') return model;
  const capable = candidates.filter(
    (one, at) => at === 0 || one.provider.cloud?.type !== 'bedrock',
  );
  // Searching the bytes spares most calls a second walk through their content.
  if (capable.length === candidates.length || !body.bytes.includes(TOOL)) return model;
  if (!inspectContent(body).providerTools.has(TOOL)) return model;
  return { ...model, candidates: capable.length > 1 ? capable : undefined };
}
