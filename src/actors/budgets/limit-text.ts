/** Puts a caller's effective limits into words, for `halo`, `halod`, the console and previews. */
import type { Received } from '#cli/api/read-response.js';
import { roundedText } from '#runtime/text/dollars.js';
import type { effectiveLimits } from './limit-schemas.js';

type Limits = Received<typeof effectiveLimits>;
type Amount = Pick<Limits['budgets'][number], 'limit' | 'unit' | 'period'>;
type Fact = readonly [label: string, text: string];

export const RESTRICTED_FURTHER = 'Policy rules and gateways can restrict calls further.';

/** Who shares a limit, for the budgets in which that is not the caller alone. */
const SCOPES: Readonly<Record<string, string>> = {
  team: ' for the whole team',
  all: ' for all callers',
  device: ' for each device',
  agent: ' for each agent',
  root: ' for each root token',
};

/** Such as `$50.00 per month`. */
export function amountText({
  limit,
  unit,
  period,
}: Pick<Amount, 'limit' | 'period'> & { readonly unit: string }): string {
  const periodText = period === 'total' ? 'in total' : `per ${period === '1m' ? 'minute' : period}`;
  return `${roundedText(limit, unit)} ${periodText}`;
}

export function modelsText(
  lists: readonly Pick<Limits['modelLists'][number], 'of' | 'name' | 'models'>[],
): string {
  const each = lists.map(({ of, name, models }) => `${models.join(', ')} (${of} ${name})`);
  return lists.length === 0 ? 'any model' : each.join(', and of those only ');
}

/** A budget's limit with its origin, such as `$50.00 per day, set for the team payments`. */
export function limitText(budget: Limits['budgets'][number], { payingTeam }: Limits): string {
  const { per, models, origin, until, setFor } = budget;
  const end = until ? ` until ${until.slice(0, 16).replace('T', ' ')} UTC` : '';
  const origins: Readonly<Record<string, string>> = {
    team: `set for the team ${payingTeam}`,
    own: 'set individually',
  };
  return [
    `${amountText(budget)}${SCOPES[per ?? ''] ?? ''}${models ? ` on ${models.join(', ')}` : ''}`,
    `${origins[origin] ?? 'the default'}${end}`,
    ...(setFor ? [`and an administrator must replace the earlier ${amountText(setFor)}`] : []),
  ].join(', ');
}

export function limitFacts(limits: Limits): Fact[] {
  const { teams, payingTeam, budgets, modelLists, denial } = limits;
  const named = teams.map((team) => (team === payingTeam ? `${team} (pays)` : team));
  return [
    ['teams', named.join(', ') || 'none'],
    ...budgets.map((budget): Fact => ['limit', `${budget.name}: ${limitText(budget, limits)}`]),
    ...(denial === undefined ? [] : [['denied', denial] as const]),
    ['models', `${modelsText(modelLists)}. ${RESTRICTED_FURTHER}`],
  ];
}
