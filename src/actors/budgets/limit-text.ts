/** Puts a caller's effective limits into words, for `halo`, `halod`, the console and previews. */
import type { Received } from '#command-line/api/read-response.js';
import { roundedText } from '#runtime/text/dollars.js';
import type { effectiveLimits } from './limit-schemas.js';

type Limits = Received<typeof effectiveLimits>;
type Limit = Limits['budgets'][number];
type Amount = Pick<Limit, 'limit' | 'unit' | 'period'>;

export const RESTRICTED_FURTHER = 'Policy rules and gateways can restrict calls further.';

const PERIOD_NAMES: Readonly<Record<string, string>> = {
  '1m': 'minute',
  '1h': 'hour',
  '1d': '24 hours',
};

/** Such as `$50.00 per month`. */
export function amountText({
  limit,
  unit,
  period,
}: Pick<Amount, 'limit' | 'period'> & { readonly unit: string }): string {
  const name = PERIOD_NAMES[period] ?? period.replace(/d$/, ' days');
  return `${roundedText(limit, unit)} ${period === 'total' ? 'in total' : `per ${name}`}`;
}

export function modelsText(
  lists: readonly Pick<Limits['modelLists'][number], 'of' | 'name' | 'models'>[],
): string {
  const each = lists.map(({ of, name, models }) => `${models.join(', ')} (${of} ${name})`);
  return lists.length === 0 ? 'any model' : each.join(', and of those only ');
}

/** Whose usage a limit counts. */
export function scopeText({ per, subject }: Limit): string {
  if (per === undefined) return 'if a gateway applies it';
  if (per === 'all') return 'shared by all callers';
  if (per === 'key') return 'for this key';
  if (per === 'team') return `for the whole team ${subject}`;
  if (per === 'user' || per === 'prompt') return `for ${subject ?? 'each member'}`;
  if (subject !== undefined) return `for the ${per} ${subject}`;
  return `for each ${per === 'root' ? 'agent run' : per}`;
}

export function coveredText({ models }: Limit): string {
  return models?.join(', ') ?? 'All';
}

/** Whether `used` says how much of the limit is left. */
export function hasUsage({ per, subject }: Limit): boolean {
  return per !== 'prompt' && subject !== undefined;
}

/** Where a limit was set, such as `Team payments`. */
export function originText({ origin, until, setFor }: Limit, { payingTeam }: Limits): string {
  const origins: Readonly<Record<string, string>> = { team: `Team ${payingTeam}`, own: 'Override' };
  const end = until ? ` until ${minuteText(until)}` : '';
  const outdated = setFor ? `; the earlier ${amountText(setFor)} needs a new amount` : '';
  return `${origins[origin] ?? 'Default'}${end}${outdated}`;
}

export function minuteText(time: string): string {
  return `${time.slice(0, 16).replace('T', ' ')} UTC`;
}
