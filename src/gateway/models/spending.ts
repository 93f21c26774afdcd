/** What a model call holds on its budgets, and how it is settled. */
import type { Budgets } from '../../client/gateway.js';
import type { Grant, Needs } from '../admission/admission.js';
import { LIMITS } from '../limits.js';
import { type Charge, heldCharge } from './charge.js';
import type { ModelRequest } from './model-request.js';

/** The longest call, and time to deliver its usage. */
const HOLD_TTL_SECONDS = LIMITS.callMs / 1000 + 300;

/** Undefined for a call that no budget counts. */
export function holdFor(request: ModelRequest): Needs['hold'] {
  if (request.endpoint.name === 'count_tokens') return undefined;
  const { microusd, tokens, requests } = heldCharge(request);
  // A subject above its limit would be denied even a hold of zero.
  const amounts = request.price.isFree ? { tokens, requests } : { microusd, tokens, requests };
  return { model: request.model.name, amounts, ttlSeconds: HOLD_TTL_SECONDS };
}

/** The usage is on disk when this returns. */
export function settle(budgets: Budgets, { hold, unheld = [] }: Grant, charge: Charge): void {
  const usage = (hold?.items ?? unheld).map(({ budget, subject, unit = 'microusd' }) => ({
    budget,
    subject,
    amount: charge[unit],
  }));
  if (hold !== undefined) budgets.settle(hold, usage);
  else budgets.report(usage.filter(({ amount }) => amount > 0));
}
