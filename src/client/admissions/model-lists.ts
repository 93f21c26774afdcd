/** Applies the lists of models of a caller's teams and API key. */
import type { ModelList } from './admission-types.js';
import { coversModel, matches } from './hold-plan.js';

const HOW_TO_SWITCH = 'Request one of them instead; in a coding agent, select it with /model.';

/** What each gateway has published. A name that ends in `*` stands for further models. */
export type ServedModels = readonly { readonly models: readonly { readonly name: string }[] }[];

type Patterns = Pick<ModelList, 'models'>;

export function allowsModel(lists: readonly Patterns[], model: string): boolean {
  return lists.every(({ models }) => models.some((one) => coversModel(one, model)));
}

/** Whether the lists leave a caller without any model. It is false while no gateway lists one. */
export function allowsNoServedModel(lists: readonly Patterns[], gateways: ServedModels): boolean {
  const served = [...new Set(gateways.flatMap(({ models }) => models.map(({ name }) => name)))];
  const known = served.filter((name) => !name.endsWith('*'));
  if (served.length === 0 || known.some((name) => allowsModel(lists, name))) return false;
  // A pattern without any known model, as for a self-hosted provider, may serve any listed name.
  const open = served.filter(
    (one) => one.endsWith('*') && !known.some((name) => matches(one, name)),
  );
  const listed = lists.flatMap(({ models }) => models);
  return !listed.some(
    (name) =>
      allowsModel(lists, name) && open.some((one) => matches(one, name) || matches(name, one)),
  );
}

/** Why the caller may not use the model. Undefined if every list allows it. */
export function modelDenial(
  lists: readonly ModelList[] | undefined,
  model: string,
): string | undefined {
  const list = lists?.find(({ models }) => !models.some((one) => coversModel(one, model)));
  if (list === undefined) return undefined;
  const holder = `${list.of === 'key' ? 'API key' : 'team'} ${list.name}`;
  const allowed = list.models.join(', ');
  return `The ${holder} may not use ${model}. Its models are ${allowed}. ${HOW_TO_SWITCH}`;
}
