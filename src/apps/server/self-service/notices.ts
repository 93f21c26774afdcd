/**
 * The messages that a coding agent shows when its user sends a prompt. The server lists all that
 * apply now, and the device shows each `id` once until it expires. None quotes a requester's
 * reason, because a client may pass the text to its model. A denial quotes its approver's.
 */

import { agents } from '#actors/agents/contract.js';
import { isRateLimit } from '#actors/budgets/period-lengths.js';
import { rollingMs } from '#actors/budgets/periods.js';
import { SIGN_IN_WARNING_MS } from '#actors/directory/sign-in-due.js';
import { type RequestInfo, requests } from '#actors/requests/contract.js';
import type { Info } from '#http/schema/info.js';
import type { Ask } from '#runtime/actors/contract.js';
import { roundedText } from '#runtime/text/dollars.js';
import { durationText } from '#runtime/text/duration-text.js';
import { DAY_MS, HOUR_MS } from '#runtime/time/units.js';
import { type OwnBudget, ownBudgets, type Spender } from './own-budgets.js';
import type { notice } from './schemas.js';

export type Notice = Info<typeof notice>;

/** A last warning, after the one at the budget's `alertAt`. */
const LAST_WARNING_AT = 0.95;
/** How long a warning of a `total` budget is not repeated. */
const TOTAL_WARNING_MS = 90 * DAY_MS;
/** A user's newest requests, among which recent decisions are. */
const OWN_REQUESTS_MAX = 20;
/** How long a denied request is explained, in a notice and by `halod budget`. */
const DENIAL_LISTED_MS = 7 * DAY_MS;
const LAST_HOURS_MS = 4 * HOUR_MS;
const SIGN_IN = '/auth/login?return=/console/me';
const BUDGETS_SCREEN = '/console/me/budgets';

/**
 * Returns the user's notices, in this order: a due sign-in, decided requests, nearly used budgets,
 * and requests that wait for this user as a lead.
 */
export async function noticesFor(ask: Ask, spender: Spender, nowMs: number): Promise<Notice[]> {
  const { user } = spender;
  const [budgets, ownRequests, waiting, signInDueAtMs] = await Promise.all([
    ownBudgets(ask, spender),
    ask(requests).list({ user, after: '', limit: OWN_REQUESTS_MAX }),
    waitingFor(ask, user),
    ask(agents).signInDue(user),
  ]);
  return [
    ...signInNotices(signInDueAtMs, nowMs),
    ...ownRequests.flatMap((request) => decisionNotice(request, nowMs) ?? []),
    ...budgets.flatMap((usage) => budgetNotice(usage, nowMs) ?? []),
    ...waiting,
  ];
}

/** Warns that the user must sign in again: once a day, and once more in the last hours. */
export function signInNotices(dueAtMs: number | null, nowMs: number): Notice[] {
  if (dueAtMs === null || dueAtMs <= nowMs || dueAtMs - nowMs > SIGN_IN_WARNING_MS) return [];
  const leftMs = dueAtMs - nowMs;
  const step = leftMs <= LAST_HOURS_MS ? 0 : Math.ceil(leftMs / DAY_MS);
  const left = durationText(leftMs);
  const text = `Your devices and own API keys stop working in ${left}, unless you sign in again:`;
  return [{ id: `sign-in ${dueAtMs} ${step}`, text, path: SIGN_IN, expiresAtMs: dueAtMs }];
}

/** Warns of the highest threshold that settled usage has reached. A new limit warns again. */
export function budgetNotice(usage: OwnBudget, nowMs: number): Notice | undefined {
  const { budget, subject, limit, used, held, resetAtMs } = usage;
  // Neither a cap per prompt nor a rate limit is an allowance that runs out.
  if (budget.per === 'prompt' || isRateLimit(budget) || limit === 0) return undefined;
  const settled = used - held;
  // The denial explains a full budget. A late notice of it could follow an approved raise.
  if (settled >= limit) return undefined;
  const thresholds = [Math.max(LAST_WARNING_AT, budget.alertAt), budget.alertAt];
  const threshold = thresholds.find((share) => settled > 0 && settled >= limit * share);
  if (threshold === undefined) return undefined;
  const lengthMs = rollingMs(budget);
  const [spent, most] = [settled, limit].map((amount) => roundedText(amount, budget.unit));
  const state = `${Math.floor((100 * settled) / limit)}% used`;
  const verb = lengthMs === undefined ? 'It resets' : 'Its oldest usage expires';
  const reset = resetAtMs === undefined ? '' : ` ${verb} in ${durationText(resetAtMs - nowMs)}.`;
  return {
    id: JSON.stringify(['budget', budget.name, subject, limit, threshold]),
    text: `${titleOf(usage)} is ${state}: ${spent} of ${most}.${reset} Ask for more:`,
    path: BUDGETS_SCREEN,
    expiresAtMs:
      lengthMs === undefined ? (resetAtMs ?? nowMs + TOTAL_WARNING_MS) : nowMs + lengthMs,
  };
}

function titleOf({ budget: { name, per, subjects }, subject }: OwnBudget): string {
  if (subjects === 'user') return `Your budget “${name}”`;
  if (per === 'all') return `The shared budget “${name}”`;
  return `The budget “${name}” of ${per === 'device' ? 'this device' : `the ${per} ${subject}`}`;
}

function decisionNotice(request: RequestInfo, nowMs: number): Notice | undefined {
  const { id, raise, decision, status } = request;
  if (raise === undefined || decision === undefined || status !== decision.status) return undefined;
  const expiresAtMs = decision.atMs + (status === 'denied' ? DENIAL_LISTED_MS : DAY_MS);
  if (expiresAtMs <= nowMs || request.suspended) return undefined;
  const reason = status === 'denied' ? ` (“${decision.reason}”)` : '';
  const text = `${decision.by} ${status} your request for ${raiseText(request)}${reason}:`;
  return { id: `decided ${id}`, text, path: `/console/approvals/requests/${id}`, expiresAtMs };
}

/** The user's latest request for each budget, if it was denied recently. */
export async function deniedRaises(ask: Ask, user: string, nowMs: number): Promise<RequestInfo[]> {
  const ownRequests = await ask(requests).list({ user, after: '', limit: OWN_REQUESTS_MAX });
  const raises = ownRequests.filter(({ raise }) => raise !== undefined);
  return raises.filter(
    (request) =>
      request === raises.find(({ item }) => item === request.item) &&
      request.status === 'denied' &&
      nowMs - (request.decision?.atMs ?? 0) < DENIAL_LISTED_MS,
  );
}

function raiseText({ item, raise }: RequestInfo): string {
  return `${roundedText(raise?.amount ?? 0, raise?.unit ?? '')} more in “${item}”`;
}

/** Tells a lead about the members' requests that wait for a decision. */
async function waitingFor(ask: Ask, lead: string): Promise<Notice[]> {
  const noticesPerTeam = (await ask(agents).ledTeams(lead)).map(async (team) => {
    const pending = await ask(requests).pendingForLead({ lead, teams: [team] });
    return pending.map((request) => ({
      id: `waiting ${request.id}`,
      text: `${request.user} asks you for ${raiseText(request)}:`,
      path: `/console/me/teams/${encodeURIComponent(team)}`,
      expiresAtMs: request.expiresAtMs ?? 0,
    }));
  });
  return (await Promise.all(noticesPerTeam)).flat();
}
