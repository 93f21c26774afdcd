/**
 * Checks a model call against the lists of models to which the caller's teams and API key are
 * limited. It compares the models that would really run, so that a gateway's own name for a model
 * cannot bypass a list.
 */
import { allowsModel, modelDenial, ownNameText } from '#client/admissions/model-lists.js';
import type { Pass } from '../admission/pass.js';
import { forApi, type Model } from '../config/model.js';
import { Rejection } from '../errors.js';
import type { RoutedCall } from './call-stages.js';
import type { ModelRequest } from './request/model-request.js';

export function isAllowed({ identified }: Pass, { name, realName = name }: Model): boolean {
  return modelDenial(identified.modelLists, realName) === undefined;
}

/**
 * Returns a rejection if a list forbids the model, or one that `request` adds, such as an advisor.
 */
export function modelRejection(
  call: RoutedCall,
  request: Pick<ModelRequest, 'otherModels' | 'toolModels'>,
  model = call.model,
): Rejection | undefined {
  const { pass, models, endpoint } = call;
  const { modelLists } = pass.identified;
  if (modelLists === undefined) return undefined;
  const providers = (model.candidates ?? [model]).map(({ provider }) => provider.name);
  const realNamesOf = (written: string): string[] => {
    const known = models.get(written);
    const other = known && forApi(known, endpoint.dialect);
    const served = other === undefined ? [] : (other.candidates ?? [other]);
    const reached = served.filter(({ provider }) => providers.includes(provider.name));
    return reached.map(({ name, realName = name }) => realName);
  };
  const names = [
    model.realName ?? model.name,
    ...request.toolModels,
    ...request.otherModels.flatMap(realNamesOf),
  ];
  const denial = names.map((name) => modelDenial(modelLists, name)).find(Boolean);
  if (denial === undefined) return undefined;
  const isMisnamed = allowsModel(modelLists, model.name) && !isAllowed(pass, model);
  return new Rejection(
    'model_not_allowed',
    isMisnamed ? `${ownNameText(model)} ${denial}` : denial,
  );
}
