/** Applies the lists of models of a caller's teams and API key. */
import type { ModelList } from './admission-types.js';
import { coversModel } from './hold-plan.js';

/** Why the caller may not use the model. Undefined if every list allows it. */
export function modelDenial(
  lists: readonly ModelList[] | undefined,
  model: string,
): string | undefined {
  const list = lists?.find(({ models }) => !models.some((one) => coversModel(one, model)));
  if (list === undefined) return undefined;
  const holder = `${list.of === 'key' ? 'API key' : 'team'} ${list.name}`;
  return `The ${holder} may not use ${model}. Its models are ${list.models.join(', ')}.`;
}
