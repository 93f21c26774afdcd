/**
 * Notices admitted model calls that cost money but that no money budget limits, for the overview's
 * problem `spend_unlimited`.
 */
import { catalogs } from '#actors/catalog/contract.js';
import { unlimitedFile } from '#actors/catalog/settings.js';
import type { AdmissionRequest, CallCost, Caller } from '#client/admissions/admission-types.js';
import { coversModel } from '#client/admissions/hold-plan.js';
import type { HoldItem } from '#client/budgets/hold-types.js';
import type { RouteContext } from '#http/routes/route.js';
import { MINUTE_MS } from '#runtime/time/units.js';
import type { AcceptedSettings } from '#storage/writes/accepted-settings.js';

/**
 * The most calls to note per thread and window. A few examples suffice, and a company without
 * budgets has thousands.
 */
const NOTED_MAX = 20;
const WINDOW_MS = MINUTE_MS;

interface Window {
  readonly endMs: number;
  readonly noted: Set<string>;
}

/** Each thread's current window. The key is its settings object, which outlasts its requests. */
const windows = new WeakMap<AcceptedSettings, Window>();

export function hasMoneyItem(items: readonly HoldItem[]): boolean {
  return items.some(({ unit }) => unit === 'microusd');
}

export function isMeantUnlimited(
  settings: AcceptedSettings,
  { model, aliases = [] }: Pick<CallCost, 'model' | 'aliases'>,
): boolean {
  const { models } = settings.of(unlimitedFile);
  return models.some((one) => [model, ...aliases].some((name) => coversModel(one, name)));
}

/**
 * Reports the call if it has no money budget. `items` are those of the call's hold. It returns
 * immediately, and a failed write is dropped.
 */
export function noteIfUnbudgeted(
  { ask, clock, log, settings }: Pick<RouteContext, 'ask' | 'clock' | 'log' | 'settings'>,
  gateway: string,
  caller: Caller,
  { hold, budgets = [] }: AdmissionRequest,
  items: readonly HoldItem[],
): void {
  // A gateway sends no cost for a free model.
  if (!hold?.amounts.microusd || hasMoneyItem(items)) return;
  const nowMs = clock.monotonicMs();
  let window = windows.get(settings);
  if (window === undefined || nowMs >= window.endMs) {
    window = { endMs: nowMs + WINDOW_MS, noted: new Set() };
    windows.set(settings, window);
  }
  if (window.noted.size >= NOTED_MAX) return;
  const { model, aliases, prompt } = hold;
  const key = `${gateway} ${caller.user} ${caller.agent} ${caller.key} ${model}`;
  if (window.noted.has(key) || isMeantUnlimited(settings, hold)) return;
  window.noted.add(key);
  // Only the first team pays.
  const payer = { ...caller, teams: caller.teams.slice(0, 1) };
  ask(catalogs)
    .noteUnbudgeted({ gateway, caller: payer, model, aliases, prompt, budgets })
    .catch(({ code }) => log.debug({ code }, 'A call without a money budget was not noted.'));
}
