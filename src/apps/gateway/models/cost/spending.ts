/**
 * Sizes the first hold of a model call, which reserves its cost on the caller's budgets, and
 * settles all of its holds with the actual charge when it ends.
 *
 * With `holds: maximum`, a call holds its worst case. With `holds: metered`, it holds an estimate,
 * and a streamed call takes further holds step by step (`meter.ts`).
 */
import type { Budgets, Hold, HoldItem } from '#client/gateway.js';
import type { BudgetAmount } from '#client/usage/usage-batch.js';
import type { Grant, Needs } from '../../admission/admission.js';
import type { GatewayConfig, Model } from '../../config/config.js';
import { LIMITS } from '../../limits.js';
import type { ModelRequest } from '../request/model-request.js';
import { type Charge, estimatedCharge, largestOutput, maximumCharge } from './charge.js';

/** How long a hold lasts: the longest call, plus time to deliver its usage. */
export const HOLD_TTL_SECONDS = LIMITS.callMs / 1000 + 300;
/** Output tokens per metered hold. Fixed, as growing steps would let runaway calls overspend. */
export const STEP_TOKENS = 4_096;

/** The output that is assumed for an unstreamed call: a page or two of text. */
const LIKELY_OUTPUT_TOKENS = 1_024;

/**
 * Returns the hold to request, and the charge that it covers, at the price of the most expensive
 * attempt. `hold` is undefined for a free endpoint.
 */
export function firstHold(
  request: ModelRequest,
  candidates: readonly Model[] | undefined,
  { holds, likelyHolds }: Pick<GatewayConfig, 'holds' | 'likelyHolds'>,
): { readonly held: Charge; readonly hold: Needs['hold'] } {
  const isMetered = holds === 'metered';
  const { isStream, bounds } = request;
  const priced = candidates?.map(({ price = request.price }) => ({ ...request, price })) ?? [
    request,
  ];
  const fallbacks = request.fallbacks.map(({ price, tier }) => ({
    ...request,
    price,
    bounds: { ...bounds, tier },
  }));
  const attempts = [...priced, ...fallbacks];
  const estimate = (output: number) => highest(attempts.map((one) => estimatedCharge(one, output)));
  // Only a streamed response can be stopped, so only it holds one step at a time.
  const output = Math.min(largestOutput(request), isStream ? STEP_TOKENS : Infinity);
  const held = isMetered ? estimate(output) : highest(priced.map(maximumCharge));
  const isFree = attempts.every(({ price }) => price.isFree);
  if (request.endpoint.isFree) return { held, hold: undefined };
  const { microusd, tokens, requests } = held;
  // Omit the cost of a free model: a subject above its limit is denied even a hold of zero.
  const amounts = isFree ? { tokens, requests } : { microusd, tokens, requests };
  const metered = isMetered || undefined;
  const hold = {
    model: request.model.name,
    amounts,
    ttlSeconds: HOLD_TTL_SECONDS,
    metered,
  } as const;
  // With `likelyHolds`, an unstreamed call may hold its likely cost instead of its whole limit.
  const likelyOutput = LIKELY_OUTPUT_TOKENS * request.choices;
  if (!isMetered || !likelyHolds || isStream || output <= likelyOutput) return { held, hold };
  const charge = estimate(likelyOutput);
  const likely = { microusd: charge.microusd, tokens: charge.tokens, calls: likelyHolds };
  return { held, hold: { likely, ...hold } };
}

function highest(charges: readonly Charge[]): Charge {
  return charges.reduce((most, one) => (one.microusd > most.microusd ? one : most));
}

/** The usage that ends one of a call's holds, or that a call without a hold adds. */
interface Settlement {
  readonly hold: string | undefined;
  readonly usage: readonly BudgetAmount[];
}

/**
 * Settles the call's holds. The usage is saved before this returns or, inside `Admissions.record`,
 * with the call's record.
 */
export function settle(
  budgets: Budgets,
  grant: Grant,
  charge: Charge,
  further: readonly Hold[] = [],
): void {
  for (const { hold: id, usage } of settlementsOf(grant, charge, further)) {
    if (id === undefined) budgets.report(usage);
    else budgets.settle({ id }, usage);
  }
}

/**
 * Divides the charge among a call's holds. For a calendar period, the first hold takes all of it,
 * so that the call belongs to the period in which it began.
 *
 * For a rolling period, each `further` hold keeps the share that it covered. That share has counted
 * against the window since the hold was taken. If it moved to the first hold, it would count again
 * as new usage.
 */
export function settlementsOf(
  { hold, unheld = [], budgets }: Grant,
  charge: Charge,
  further: readonly Hold[],
): Settlement[] {
  const chargedTo = ({ budget, subject, unit = 'microusd' }: HoldItem) => ({
    budget,
    subject,
    amount: charge[unit],
  });
  if (hold === undefined) {
    return [{ hold: undefined, usage: unheld.map(chargedTo).filter(({ amount }) => amount > 0) }];
  }
  const firstUsage = hold.items.map(chargedTo);
  const takeShare = ({ budget, subject, amount: held }: BudgetAmount): BudgetAmount => {
    const at = firstUsage.findIndex((use) => use.budget === budget && use.subject === subject);
    const use = firstUsage[at];
    const isRolling = budgets.some(({ name, rolling }) => rolling && name === budget);
    if (use === undefined || !isRolling) return { budget, subject, amount: 0 };
    const amount = Math.max(0, Math.min(held, use.amount - (hold.items[at]?.amount ?? 0)));
    use.amount -= amount;
    return { budget, subject, amount };
  };
  const others = further.map(({ id, items }) => ({ hold: id, usage: items.map(takeShare) }));
  return [{ hold: hold.id, usage: firstUsage }, ...others];
}
