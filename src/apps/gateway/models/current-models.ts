/**
 * Selects and orders the models that `/v1/models` offers. Clients often choose the first of the
 * list, while the price catalog keeps retired models without marking them, and learns of new ones
 * late.
 */
import { PRODUCTS } from '#coding-agents/registry/product.js';
import { generationOf, newestFirst } from '#policy/names/model-family.js';
import type { Model } from '../config/model.js';
import type { ModelTable } from '../config/model-table.js';

/** Anthropic's and OpenAI's names, in which the first number is the generation. */
const NUMBERED = /^(?:claude-|gpt-|o\d)/;
/** The newest generation, and the one before it. */
const GENERATIONS_LISTED = 2;

/** Returns the configured models, the coding agents' defaults, and then others, newest first. */
export function currentModels(table: ModelTable): Model[] {
  const all = [...table.values()];
  const named = all.filter(({ pattern }) => pattern === undefined);
  const defaults = Object.values(PRODUCTS)
    .flatMap(({ defaultModel }) => table.get(defaultModel) ?? [])
    .filter(({ price }) => price !== undefined);
  const matched = all.filter(({ pattern }) => pattern !== undefined);
  const current = withoutRetired(matched).sort((one, other) => newestFirst(one.name, other.name));
  return [...new Map([...named, ...defaults, ...current].map((one) => [one.name, one])).values()];
}

/** Returns the model's context window. A new model most likely has that of its nearest relative. */
export function contextWindowOf(model: Model, table: ModelTable): number | undefined {
  const { contextWindow, relative } = model;
  return contextWindow ?? (relative ? table.get(relative)?.contextWindow : undefined);
}

/**
 * Drops Anthropic's and OpenAI's older generations, and their entries without a context window,
 * which are retired or are not language models.
 */
function withoutRetired(models: readonly Model[]): Model[] {
  const newest = new Map<string, number>();
  for (const { family, version } of models.flatMap(({ name }) => generationOf(name) ?? [])) {
    newest.set(family, Math.max(newest.get(family) ?? 0, version[0] ?? 0));
  }
  return models.filter(({ name, contextWindow }) => {
    if (!NUMBERED.test(name)) return true;
    if (contextWindow === undefined) return false;
    // The version of `gpt-4o` ends with a letter.
    const { family = '', version = [] } = generationOf(name.replace(/^(gpt-\d)o/, '$1')) ?? {};
    return (version[0] ?? Infinity) > (newest.get(family) ?? 0) - GENERATIONS_LISTED;
  });
}
