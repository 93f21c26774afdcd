/**
 * Previews a change of teams or budgets as the difference between what each known caller may use
 * before and after it. Callers with the same change form one group.
 */

import { budgets, type EffectiveLimits, type ReadLimits } from '#actors/budgets/contract.js';
import { amountText, modelsText } from '#actors/budgets/limit-text.js';
import { usualLengthMs } from '#actors/budgets/period-lengths.js';
import { catalogs } from '#actors/catalog/contract.js';
import {
  allowsModel,
  allowsNoServedModel,
  listedNames,
  type ServedModels,
} from '#client/admissions/model-lists.js';
import type { Ask } from '#runtime/actors/contract.js';
import { type Consequence, marked, textOf } from './consequence.js';
import { knownCallers } from './known-callers.js';
import { naming } from './known-users.js';

export type LimitSettings = NonNullable<ReadLimits['under']>;
type Limit = EffectiveLimits['budgets'][number];
type Lists = EffectiveLimits['modelLists'];

/** The order in which changes are listed. */
const KINDS = ['denial', 'rise', 'loss', 'other'] as const;
/** Callers per call of the budgets actor, which admits model calls between two of them. */
const PAGE = 250;
/** The most groups of each kind that are listed. */
const GROUPS_MAX = 8;
const SENTENCE_LENGTH_MAX = 600;

interface Change {
  readonly kind: (typeof KINDS)[number];
  readonly text: string;
  /** Set if `text` reveals an own limit or usage, which a repository's readers must not see. */
  readonly isPrivate?: boolean;
  /** Set if administrators easily cause it without meaning to. */
  readonly isWarning?: boolean;
}

export interface LimitChange extends Change {
  readonly callers: string[];
}

export async function limitChanges(
  ask: Ask,
  before: LimitSettings,
  after: LimitSettings,
): Promise<LimitChange[]> {
  const known = await knownCallers(ask, [before, after]);
  const modelChanges = modelComparison(await ask(catalogs).list());
  const groups = new Map<string, LimitChange>();
  for (let from = 0; from < known.length; from += PAGE) {
    const page = known.slice(from, from + PAGE);
    const callers = page.map(({ caller }) => caller);
    const olds = await ask(budgets).limitsOf({ callers, under: before });
    const nexts = await ask(budgets).limitsOf({ callers, under: after });
    for (const [at, { label }] of page.entries()) {
      const old = olds[at] as EffectiveLimits;
      const next = nexts[at] as EffectiveLimits;
      for (const change of [...callerChanges(old, next), ...modelChanges(old, next)]) {
        const key = `${change.isPrivate} ${change.text}`;
        const group = groups.get(key) ?? { ...change, callers: [] };
        groups.set(key, group);
        group.callers.push(label);
      }
    }
  }
  const rank = ({ kind }: Change): number => KINDS.indexOf(kind);
  return [...groups.values()].sort(
    (one, other) => rank(one) - rank(other) || other.callers.length - one.callers.length,
  );
}

/** A bounded number of sentences, one for each of the first groups. */
export function changeSentences(changes: readonly LimitChange[]): Consequence[] {
  // A private and a public group can have the same text.
  const merged = new Map<string, LimitChange>();
  for (const one of changes) {
    merged.set(one.text, {
      ...one,
      callers: [...(merged.get(one.text)?.callers ?? []), ...one.callers],
    });
  }
  const byKind = KINDS.map((kind) => [...merged.values()].filter((one) => one.kind === kind));
  const shown = byKind
    .flatMap((all) => all.slice(0, GROUPS_MAX))
    .flatMap(({ kind, text, callers, isWarning }) => {
      const sentences = naming(text, callers);
      if (isWarning) return marked('warning', sentences);
      return kind === 'denial' ? marked('denial', sentences) : sentences;
    });
  const others = new Set(
    byKind.flatMap((all) => all.slice(GROUPS_MAX)).flatMap(({ callers }) => callers),
  );
  return [...shown, ...naming('Other limits change for', [...others])];
}

/** The sentences for a pull request. They count the changes of own limits without showing them. */
export function publicSentences(changes: readonly LimitChange[]): string[] {
  const hidden = new Set(changes.flatMap(({ isPrivate, callers }) => (isPrivate ? callers : [])));
  const sentences = changeSentences(changes.filter(({ isPrivate }) => !isPrivate)).map(textOf);
  return [
    ...sentences.map((one) =>
      one.length > SENTENCE_LENGTH_MAX
        ? `${one.slice(0, SENTENCE_LENGTH_MAX).toWellFormed()}…`
        : one,
    ),
    ...(hidden.size > 0 ? [`Callers whose own limits or usage are affected: ${hidden.size}.`] : []),
  ];
}

function callerChanges(old: EffectiveLimits, next: EffectiveLimits): Change[] {
  const names = new Set([...old.budgets, ...next.budgets].map(({ name }) => name));
  const find = ({ budgets }: EffectiveLimits, name: string) =>
    budgets.find((one) => one.name === name);
  const changes = [...names].flatMap((name) => budgetChanges(find(old, name), find(next, name)));
  if (old.denial === undefined && next.denial !== undefined) {
    changes.push({ kind: 'denial', text: `${next.denial} Paid model calls will be denied` });
  } else if (old.denial !== undefined && next.denial === undefined) {
    changes.push({ kind: 'rise', text: 'Paid model calls will no longer be denied' });
  }
  if (old.payingTeam !== next.payingTeam) {
    const text =
      next.payingTeam === undefined
        ? 'These callers will have no paying team'
        : `The team ${next.payingTeam} will pay for these callers, and set their limits`;
    changes.push({ kind: 'other', text });
  }
  return changes;
}

function budgetChanges(old: Limit | undefined, next: Limit | undefined): Change[] {
  const isPrivate = [old, next].some((one) => one?.origin === 'own' || one?.setFor !== undefined);
  if (next === undefined) {
    const text = old && `The limit of ${described(old)} in ${old.name} ends`;
    return text ? [{ kind: 'rise', text, isPrivate }] : [];
  }
  if (old?.limit === 0 && next.limit === 0) return [];
  const changes: Change[] = [];
  if (next.limit === 0) {
    const text = `The budget ${next.name} will deny every call that it covers for`;
    changes.push({ kind: 'denial', text, isPrivate });
  } else if (old === undefined) {
    changes.push({
      kind: 'loss',
      text: `The budget ${next.name} sets a new limit of ${described(next)}`,
      isPrivate,
    });
  } else if (old.limit !== next.limit || described(old) !== described(next)) {
    const text = `The limit in ${next.name} changes from ${described(old)} to ${described(next)}`;
    changes.push({ kind: directionOf(old, next), text, isPrivate });
  }
  if (next.setFor !== undefined && old?.setFor === undefined) {
    changes.push({
      kind: 'loss',
      text: `An override in ${next.name} will need a new amount for`,
      isPrivate: true,
    });
  }
  if (isUsedUp(next) && !(old && isUsedUp(old))) {
    const text = `Already at or over the new limit in ${next.name}, and so denied`;
    changes.push({ kind: 'denial', text, isPrivate: true });
  }
  return changes;
}

function described(limit: Limit): string {
  const { per = 'user', subject, models } = limit;
  const team = per === 'team' ? ` for the team ${subject}` : '';
  const scope = ['team', 'user', 'prompt', 'key'].includes(per) ? '' : ` (per: ${per})`;
  return `${amountText(limit)}${team}${scope}${models ? ` on ${models.join(', ')}` : ''}`;
}

/** Compares what two limits allow per day. Limits that cannot be compared may be a rise. */
function directionOf(old: Limit, next: Limit): Change['kind'] {
  const isSamePeriod = old.period === next.period;
  const rateOf = ({ limit, period }: Limit): number =>
    isSamePeriod ? limit : limit / (usualLengthMs(period) ?? Number.NaN);
  const isSameScope =
    old.unit === next.unit && old.per === next.per && old.models?.join() === next.models?.join();
  if (isSameScope && rateOf(next) === rateOf(old)) return 'other';
  return isSameScope && rateOf(next) < rateOf(old) ? 'loss' : 'rise';
}

function isUsedUp({ used, limit, per }: Limit): boolean {
  return per !== 'prompt' && used > 0 && used >= limit;
}

/** Many callers share their lists, so each combination is compared with the served models once. */
function modelComparison(
  served: ServedModels,
): (old: EffectiveLimits, next: EffectiveLimits) => Change[] {
  const names = listedNames(served);
  const results = new Map<string, Change[]>();
  const compare = (old: Lists, next: Lists): Change[] => {
    // A key's own list does not change here, and would make each key a group of its own.
    const [from, to] = [old, next].map((lists) =>
      modelsText(lists.filter(({ of }) => of === 'team')),
    );
    const gains =
      next.length === 0 || names.some((name) => allowsModel(next, name) && !allowsModel(old, name));
    const isWarning = from !== to && next.every(({ of }) => of !== 'team');
    const text = `The allowed models change from ${from} to ${to}`;
    const changes: Change[] = [{ kind: gains ? 'rise' : 'loss', text, isWarning }];
    if (next.length === 0 || !allowsNoServedModel(next, served)) return changes;
    return [
      { kind: 'denial', text: 'No model that gateways serve will be allowed for' },
      ...changes,
    ];
  };
  const keyOf = (lists: Lists): string =>
    JSON.stringify(lists.map(({ of, name, models }) => [of === 'team' && name, models]));
  return ({ modelLists: old }, { modelLists: next }) => {
    if (keyOf(old) === keyOf(next)) return [];
    const key = keyOf(old) + keyOf(next);
    const changes = results.get(key) ?? compare(old, next);
    results.set(key, changes);
    return changes;
  };
}
