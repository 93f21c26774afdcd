/** The table of a caller's limits in a terminal, for `halo limits` and `halod status`. */
import type { Received } from '#command-line/api/read-response.js';
import { below, type Column, factsText, tableText } from '#command-line/program/console.js';
import { roundedText } from '#runtime/text/dollars.js';
import type { effectiveLimits } from './limit-schemas.js';
import {
  amountText,
  coveredText,
  hasUsage,
  minuteText,
  modelsText,
  originText,
  RESTRICTED_FURTHER,
  scopeText,
} from './limit-text.js';

type Limits = Received<typeof effectiveLimits>;
type Limit = Limits['budgets'][number];

export function limitsTable(limits: Limits): string {
  const { teams, payingTeam, budgets, modelLists, denial } = limits;
  const named = teams.map((team) => (team === payingTeam ? `${team} (pays)` : team));
  const facts = factsText([
    ...(denial === undefined ? [] : [['denied', denial] as const]),
    ['teams', named.join(', ') || 'none'],
    ['models', `${modelsText(modelLists)}. ${RESTRICTED_FURTHER}`],
  ]);
  const columns: Column<Limit>[] = [
    { heading: 'BUDGET', value: ({ name }) => name },
    below({ heading: 'MODELS', value: coveredText }),
    { heading: 'LIMIT', value: amountText },
    { heading: 'USED', value: usedText },
    below({ heading: 'RESETS', value: ({ resetAt }) => (resetAt ? minuteText(resetAt) : '-') }),
    below({ heading: 'ORIGIN', value: (one) => originText(one, limits) }),
    below({ heading: 'APPLIES', value: scopeText }),
  ];
  return `${facts}\n${budgets.length === 0 ? 'No budget applies.\n' : tableText(columns, budgets)}`;
}

function usedText(row: Limit): string {
  const { used, held = 0, limit, unit } = row;
  if (!hasUsage(row)) return '-';
  return roundedText(used, unit) + (used - held >= limit ? ' (used up)' : '');
}
