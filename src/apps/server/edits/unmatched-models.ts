import { catalogs } from '#actors/catalog/contract.js';
import { coversModel } from '#client/admissions/hold-plan.js';
import { listedName } from '#client/admissions/model-lists.js';
import type { Ask } from '#runtime/actors/contract.js';
import { type Consequence, marked } from './consequence.js';
import { naming } from './known-users.js';

/**
 * Returns a preview's warning about model patterns that match no model that a gateway serves, and
 * so are probably misspelled.
 */
export async function unmatchedModels(
  ask: Ask,
  patterns: readonly string[],
): Promise<Consequence[]> {
  const served = (await ask(catalogs).list()).flatMap(({ models }) => models);
  if (served.length === 0) return [];
  const names = served.flatMap((model) => [model.name, listedName(model)]);
  const unmatched = patterns.filter((one) => !names.some((name) => coversModel(one, name)));
  return marked('warning', naming('No gateway lists a model that matches', unmatched));
}
