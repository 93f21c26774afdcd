/** The report of seat usage: for all users, for the signed-in user, and for a team's lead. */
import { optional } from 'superstruct';
import { httpProblems } from '#http/problems/problems.js';
import { defineRoute } from '#http/routes/route.js';
import { fields, integerBetween, textLike } from '#http/schema/schema.js';
import { calls } from '../contract.js';
import { callProblems } from '../problems.js';
import {
  ledScope,
  period,
  type RequireLead,
  type Scope,
  scopeOf,
  TOP_MAX,
} from '../totals/report-scope.js';
import type { SeatQuery } from './contract.js';
import { SEAT_GROUPINGS, seatFilters, seatReport } from './schemas.js';

const GROUPING = `(${SEAT_GROUPINGS.join('|')})`;

function getSeatUsage<Path extends string>(scope: Scope<Path>, requireLead?: RequireLead) {
  const { agent: _, ...filters } = scope.filters;
  return defineRoute({
    operationId: `get${scope.id}SeatUsage`,
    summary: `Report ${scope.whose}self-reported usage of subscription seats, at list price`,
    method: 'GET',
    path: `${scope.path}/seat-usage`,
    callers: scope.callers('viewer'),
    sample: { team: 'shop' },
    repeat: 'slow',
    query: fields({
      ...period,
      by: optional(
        textLike(
          new RegExp(`^${GROUPING}(,${GROUPING}){0,${SEAT_GROUPINGS.length}}$`),
          `a comma-separated list of ${SEAT_GROUPINGS.join(', ')}`,
          'What to group by. Default: nothing.',
        ),
      ),
      top: optional(integerBetween(1, TOP_MAX, 'Keeps only the costliest items.')),
      ...filters,
      ...seatFilters,
    }),
    answers: [{ status: 200, description: 'Sorted by day, then by cost.', body: seatReport }],
    problems: [
      callProblems.range_invalid,
      callProblems.report_too_large,
      httpProblems.stale,
      ...(requireLead ? [httpProblems.role_missing] : []),
    ],
    caching: 'private-entity-tag',
    handle: async ({ query: { from, to, days, month, by, top, ...given }, caller }, { ask }) => {
      await requireLead?.(ask, caller, given.team ?? '');
      const groups = [...new Set(by?.split(','))] as SeatQuery['by'];
      const query = {
        from,
        to,
        days,
        month,
        top,
        by: groups,
        filter: scope.limited(given, caller),
      };
      return { status: 200, body: await ask(calls).seatReport(query) };
    },
  });
}

export function teamSeatRoute(requireLead: RequireLead) {
  return getSeatUsage(ledScope(), requireLead);
}

export const seatRoutes = [getSeatUsage(scopeOf(false)), getSeatUsage(scopeOf(true))];
