/**
 * For the preview of a policy edit: compares which models a caller may use before and after it, and
 * which of those a money budget covers.
 */

import type { EffectiveLimits, LimitedCaller } from '#actors/budgets/contract.js';
import { modelsText } from '#actors/budgets/limit-text.js';
import type { KnownBudgets } from '#actors/budgets/subjects.js';
import type { CallerBudget } from '#client/admissions/admission-types.js';
import { planHold } from '#client/admissions/hold-plan.js';
import {
  allowsModel,
  allowsNoServedModel,
  listedName,
  type ServedModel,
} from '#client/admissions/model-lists.js';
import { newestFirst } from '#policy/names/model-family.js';
import { sentenceCase } from '#runtime/text/sentence-case.js';
import { shortList } from '#runtime/text/short-list.js';
import { type Change, plainChange } from './caller-changes.js';

type Lists = EffectiveLimits['modelLists'];

interface PricedModel extends ServedModel {
  readonly price?: { readonly input: number; readonly output: number } | undefined;
}

type Gateways = readonly { readonly models: readonly PricedModel[] }[];

/**
 * What happens to a call of one model:
 * - `unlisted`: the caller's model lists deny it.
 * - `unchargeable`: a budget covers it but cannot charge this caller, so it is denied.
 * - `limited`: a budget is charged.
 * - `unlimited`: no budget covers it.
 */
type Access = 'unlisted' | 'unchargeable' | 'limited' | 'unlimited';

/** Stands for the models that no budget names, while no gateway lists any. */
const OTHER_MODELS = 'other models';
const NAMED_MODELS_MAX = 3;
/**
 * The scopes whose counters start again with a new prompt or token, so that they bound no spend.
 */
const RESTARTING: readonly CallerBudget['per'][] = ['prompt', 'root'];

/**
 * Compares callers under the budgets `before` and `after` an edit, for the paid models that the
 * gateways serve. Many callers share their lists and budgets, so each combination is evaluated
 * once.
 */
export class ModelComparison {
  private readonly paidModels: readonly ServedModel[];
  private readonly results = new Map<string, Change[]>();

  constructor(
    private readonly gateways: Gateways,
    private readonly before: KnownBudgets,
    private readonly after: KnownBudgets,
  ) {
    const served = gateways.flatMap(({ models }) => models);
    const patterns = [...before.values(), ...after.values()].flatMap(({ models = [] }) => models);
    const all: readonly PricedModel[] =
      served.length > 0 ? served : [...patterns, OTHER_MODELS].map((name) => ({ name }));
    const paidModels = all.filter(({ price }) => price?.input !== 0 || price.output !== 0);
    this.paidModels = [...new Map(paidModels.map((model) => [model.name, model])).values()];
  }

  changesOf(caller: LimitedCaller, old: EffectiveLimits, next: EffectiveLimits): Change[] {
    const isWorkload = caller.agent !== undefined;
    const key = JSON.stringify([isWorkload, ...[old, next].map(signatureOf)]);
    return this.results.getOrInsertComputed(key, () => [
      ...this.listChanges(old.modelLists, next.modelLists),
      ...this.coverageChanges(isWorkload, old, next),
    ]);
  }

  private listChanges(old: Lists, next: Lists): Change[] {
    // A key's own list does not change here, and would make each key a group of its own.
    const [from = [], to = []] = [old, next].map((all) => all.filter(({ of }) => of === 'team'));
    if (modelsText(from) === modelsText(to)) return [];
    const sorted = (lists: Lists): string =>
      modelsText(lists.map((list) => ({ ...list, models: list.models.toSorted() })));
    const noun = sorted(from) === sorted(to) ? 'preferred' : 'allowed';
    const change: Change = {
      mark: to.length === 0 ? 'rise' : undefined,
      text: `The ${noun} models change from ${modelsText(from)} to ${modelsText(to)}`,
      cell: `${sentenceCase(noun)} models: ${modelsText(from)} → ${modelsText(to)}`,
    };
    if (next.length === 0 || !allowsNoServedModel(next, this.gateways)) return [change];
    const text = 'No model that gateways serve will be allowed for';
    return [{ mark: 'denial', text, cell: 'No model that gateways serve is allowed' }, change];
  }

  private coverageChanges(
    isWorkload: boolean,
    old: EffectiveLimits,
    next: EffectiveLimits,
  ): Change[] {
    const accessBefore = this.accessOf(old, chargedOf(this.before, old, isWorkload));
    const accessAfter = this.accessOf(next, chargedOf(this.after, next, isWorkload));
    const modelsBecoming = (access: Access, from: readonly Access[]): string => {
      const found = this.paidModels.filter(
        (_, at) => accessAfter[at] === access && from.some((one) => one === accessBefore[at]),
      );
      return found.length === this.paidModels.length ? 'any model' : namesText(found);
    };
    const unlimited = modelsBecoming('unlimited', ['unlisted', 'unchargeable', 'limited']);
    const denied = modelsBecoming('unchargeable', ['limited', 'unlimited']);
    const changes: Change[] = [];
    if (this.paidModels.length === 0) return changes;
    if (unlimited !== '') {
      changes.push(plainChange(`No budget will limit spend on ${unlimited}`, 'unlimited'));
    }
    // A caller's own denial covers every model, and has its own row.
    if (denied !== '' && next.denial === undefined) {
      const text = `Calls to ${denied} will be denied, because no budget can be charged`;
      changes.push(plainChange(text, 'denial'));
    }
    return changes;
  }

  private accessOf({ modelLists }: EffectiveLimits, charged: readonly CallerBudget[]): Access[] {
    return this.paidModels.map((model) => {
      const real = listedName(model);
      if (!allowsModel(modelLists, real)) return 'unlisted';
      const cost = { model: model.name, aliases: [real], amounts: { microusd: 1 } };
      const { items, lacking } = planHold(charged, cost);
      if (lacking !== undefined) return 'unchargeable';
      return items.length > 0 ? 'limited' : 'unlimited';
    });
  }
}

function signatureOf({ budgets, modelLists, denial }: EffectiveLimits): unknown {
  const lists = modelLists.map(({ of, name, models }) => [of === 'team' && name, models]);
  return [budgets.map(({ name }) => name), lists, denial];
}

/**
 * Returns the budgets as a gateway's call would meet them. A budget that is absent from the
 * caller's `limits` gets no `subject`, which means that it cannot charge this caller.
 */
function chargedOf(
  defined: KnownBudgets,
  limits: EffectiveLimits,
  isWorkload: boolean,
): CallerBudget[] {
  return [...defined.values()].flatMap(({ name, unit, per, models, callers }) => {
    if (per === undefined || RESTARTING.includes(per) || (callers && !isWorkload)) return [];
    const hasRow = limits.budgets.some((one) => one.name === name);
    return { name, unit, per, ...(models && { models }), ...(hasRow && { subject: name }) };
  });
}

/**
 * Names the first few models. The newest versions come first, because those are the ones in use.
 */
function namesText(models: readonly ServedModel[]): string {
  const names = models.map(({ name }) => name).sort(newestFirst);
  return shortList(names, NAMED_MODELS_MAX);
}
