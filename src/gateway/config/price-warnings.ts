/** Warns about what a configuration allows but the gateway cannot price or bound. */
import { isRegional } from '../clouds/cloud.js';
import { toolName } from '../models/request-content.js';
import type { Model } from './model.js';
import { isPattern } from './model-table.js';

/** Provider-run tools whose only cost is tokens, which every response reports. */
const TOKENS_ONLY = /^(advisor|web_fetch|mcp|tool_search|programmatic_tool_calling)/;
/** Provider-run tools with a fee per call. Responses report these calls too. */
const FEE_PER_CALL = /^(web_search|file_search|code_interpreter|image_generation)/;
/** Endpoints whose tokens cost more than the list price, at least for current models. */
const REGIONAL_HOST = /^[a-z]{2}\.api\.openai\.com$/;

export function priceWarnings(models: readonly Model[], pricesFile = 'The catalog'): string[] {
  const warnings = new Set<string>();
  const withTools = new Set<string>();
  for (const { name, price, provider, providerTools, estimatedFrom } of models.flatMap(
    (one) => one.candidates ?? one,
  )) {
    if (price === undefined) {
      const lack = isPattern(name)
        ? `no fallback, so new models of ${name} are`
        : `no price for ${name}, so its calls are`;
      warnings.add(`${pricesFile} has ${lack} rejected.`);
      continue;
    }
    if (estimatedFrom !== undefined) {
      warnings.add(
        `${pricesFile} has no price for ${name}, so it is estimated from ${estimatedFrom}.`,
      );
    }
    const hasSurcharge =
      isRegional(provider.cloud) || REGIONAL_HOST.test(new URL(provider.url).hostname);
    if (provider.priceFactor === undefined && hasSurcharge) {
      warnings.add(`The provider ${provider.name} is regional. Set its priceFactor, such as 1.1.`);
    }
    if (providerTools.length > 0) withTools.add(name);
    const searches = /-search-(preview|api)/.test(name) ? ['web_search'] : [];
    for (const tool of [...providerTools.map(toolName), ...searches]) {
      const priced = FEE_PER_CALL.exec(tool)?.[1];
      if (priced !== undefined && !price.hasTool(priced)) {
        warnings.add(`${pricesFile} has no ${priced} price for ${name}, so it is not charged.`);
      } else if (priced === undefined && !TOKENS_ONLY.test(tool) && !price.isFree) {
        warnings.add(`Responses do not report the fees of ${tool}, so they are not charged.`);
      }
    }
  }
  if (withTools.size > 0) {
    const names = [...withTools].join(', ');
    warnings.add(`Provider-run tools of ${names} bypass policy and can exceed a hold.`);
  }
  return [...warnings];
}
