/** What a model call holds on its budgets, and how it is settled. */
import type { Budgets } from '#client/gateway.js';
import type { BudgetAmount } from '#client/usage/usage-batch.js';
import type { Grant, Needs } from '../admission/admission.js';
import type { Model } from '../config/config.js';
import { LIMITS } from '../limits.js';
import { type Charge, estimatedCharge, maximumCharge } from './charge.js';
import type { ModelRequest } from './model-request.js';

/** The longest call, plus time to deliver its usage. */
export const HOLD_TTL_SECONDS = LIMITS.callMs / 1000 + 300;
/** Output tokens per metered hold. Fixed, as growing steps would let runaway calls overspend. */
export const STEP_TOKENS = 4_096;

/** The first hold's charge. Only a streamed response can be stopped, so only it holds one step. */
function heldCharge(request: ModelRequest, isMetered: boolean): Charge {
  if (!isMetered) return maximumCharge(request);
  const { outputTokens } = request.bounds;
  return estimatedCharge(
    request,
    Math.min(outputTokens, request.isStream ? STEP_TOKENS : Infinity),
  );
}

/** Uses the most expensive provider's price. `hold` is undefined for a free endpoint. */
export function firstHold(
  request: ModelRequest,
  candidates: readonly Model[] | undefined,
  isMetered: boolean,
): { readonly held: Charge; readonly hold: Needs['hold'] } {
  let held = heldCharge(request, isMetered);
  let isFree = request.price.isFree;
  for (const { price = request.price } of candidates ?? []) {
    const other = heldCharge({ ...request, price }, isMetered);
    if (other.microusd > held.microusd) held = other;
    isFree &&= price.isFree;
  }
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
  return { held, hold };
}

/** Saves the usage before returning or, inside `Admissions.record`, with the call's record. */
export function settle(budgets: Budgets, grant: Grant, charge: Charge): void {
  const usage = usageOf(grant, charge);
  if (grant.hold !== undefined) budgets.settle(grant.hold, usage);
  else budgets.report(usage);
}

/** What the charge adds to each budget. A hold's items are listed even if that is nothing. */
export function usageOf({ hold, unheld = [] }: Grant, charge: Charge): BudgetAmount[] {
  const usage = (hold?.items ?? unheld).map(({ budget, subject, unit = 'microusd' }) => ({
    budget,
    subject,
    amount: charge[unit],
  }));
  return hold === undefined ? usage.filter(({ amount }) => amount > 0) : usage;
}
