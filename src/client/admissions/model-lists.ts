/**
 * Applies model lists, which limit a team or an API key to certain models. A model must be on every
 * list of its caller. Lists are compared with a model's real name, not with a gateway's own name
 * for it.
 */
import type { ModelList } from './admission-types.js';
import { coversModel, matches } from './hold-plan.js';

const HOW_TO_SWITCH = 'Request one of them instead; in a coding agent, select it with /model.';

export interface ServedModel {
  /** The name that clients request. If it ends in `*`, it stands for further models. */
  readonly name: string;
  /** The model that it runs, if `name` is the gateway's own. */
  readonly realName?: string | undefined;
}

/** What each gateway has published. */
export type ServedModels = readonly { readonly models: readonly ServedModel[] }[];

type Patterns = Pick<ModelList, 'models'>;

export function allowsModel(lists: readonly Patterns[], model: string): boolean {
  return lists.every(({ models }) => models.some((one) => coversModel(one, model)));
}

/** Returns the name that lists are compared with, so that renaming a model does not allow it. */
export function listedName({ name, realName = name }: ServedModel): string {
  return realName;
}

/** Returns the `listedName` of every model that a gateway serves, without duplicates. */
export function listedNames(gateways: ServedModels): string[] {
  return [...new Set(gateways.flatMap(({ models }) => models.map(listedName)))];
}

/** Returns a warning for each entry of a list that covers only a gateway's own name for a model. */
export function ownNameWarnings(list: readonly string[], gateways: ServedModels): string[] {
  const denied = gateways
    .flatMap(({ models }) => models)
    .filter(({ realName }) => realName !== undefined && !allowsModel([{ models: list }], realName));
  if (denied.length === 0) return [];
  const names = listedNames(gateways);
  return list.flatMap((entry) => {
    const meant = denied.find(({ name }) => coversModel(entry, name));
    if (meant === undefined || names.some((name) => coversModel(entry, name))) return [];
    return ownNameText(meant);
  });
}

export function ownNameText({ name, realName }: ServedModel): string {
  return `${name} is only a gateway’s name for ${realName}. To allow it, list ${realName}.`;
}

/** Whether the lists leave a caller without any model. It is false while no gateway lists one. */
export function allowsNoServedModel(lists: readonly Patterns[], gateways: ServedModels): boolean {
  const served = listedNames(gateways);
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

/** Returns why the caller may not use the model, or undefined if every list allows it. */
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
