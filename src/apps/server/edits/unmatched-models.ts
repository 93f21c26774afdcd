import { catalogs } from '#actors/catalog/contract.js';
import { coversModel } from '#client/admissions/hold-plan.js';
import type { Ask } from '#runtime/actors/contract.js';
import { type Consequence, marked } from './consequence.js';
import { naming } from './known-users.js';

/** A warning about patterns that are probably misspelled. */
export async function unmatchedModels(
  ask: Ask,
  patterns: readonly string[],
): Promise<Consequence[]> {
  const served = (await ask(catalogs).list()).flatMap(({ models }) => models);
  if (served.length === 0) return [];
  const unmatched = patterns.filter((one) => !served.some(({ name }) => coversModel(one, name)));
  return marked('warning', naming('No gateway lists a model that matches', unmatched));
}
