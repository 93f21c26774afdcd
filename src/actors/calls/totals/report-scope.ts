/**
 * What the routes of call reports share: their period parameters, and their scope. Most reports
 * exist in several variants (for all users, for the signed-in user under `/me`, and for a team’s
 * lead). One function defines all variants of a route, and a `Scope` supplies the differences.
 */

import { optional } from 'superstruct';
import type { RouteCaller } from '#http/routes/route.js';
import { integerBetween, userName, word } from '#http/schema/schema.js';
import type { Ask } from '#runtime/actors/contract.js';
import { shortText } from '#summaries/summary.js';
import type { RecordedCall } from '../contract.js';
import { TOTALS_DAYS } from '../records/call-store.js';
import { withStoredValues } from '../records/displayed-filter.js';
import { date, dimensions } from '../schemas.js';

export const TOP_MAX = 100;

export const period = {
  from: optional(date('The first day. Default: as `days` specifies.')),
  to: optional(date('The last day. Default: today.')),
  days: optional(integerBetween(1, TOTALS_DAYS, 'The number of days, without `from`.', 30)),
  month: optional(
    word(['this', 'last'], 'This or the previous calendar month, instead of a range of days.'),
  ),
};

const { team, agent, model } = dimensions;
const user = { user: optional(userName()) };

/**
 * Whose calls a route covers: all users', the caller's own, or those of a team that they lead.
 * `shown` removes from a call what the caller may not see, and `limited` confines a filter.
 */
export interface Scope<Path extends string = '/api/v1' | '/api/v1/me'> {
  readonly isOwn: boolean;
  /** Inserted into the operation’s ID, as `whose` is into its summary. */
  readonly id: string;
  readonly whose: string;
  readonly path: Path;
  readonly filters: typeof user & Pick<typeof dimensions, 'team' | 'agent' | 'model'>;
  readonly callers: <Role extends string>(role: Role) => readonly ['session' | Role];
  readonly shown: (call: RecordedCall, isWhole: boolean) => RecordedCall;
  readonly limited: <Filter extends object>(filter: Filter, caller: RouteCaller) => Filter;
}

/** The differences between a route for all users and its `/me` variant for the signed-in user. */
export function scopeOf(isOwn: boolean): Scope {
  return {
    isOwn,
    id: isOwn ? 'My' : '',
    whose: isOwn ? 'the caller’s ' : '',
    path: isOwn ? '/api/v1/me' : '/api/v1',
    filters: { ...(isOwn ? ({} as typeof user) : user), team, agent, model },
    callers: <Role extends string>(role: Role) => [isOwn ? 'session' : role] as const,
    shown: ({ command, ...call }: RecordedCall, isWhole: boolean): RecordedCall => {
      if (isOwn || command === undefined) return call;
      return { ...call, command: isWhole ? command : shortText(command) };
    },
    limited: <Filter extends object>(filter: Filter, caller: RouteCaller): Filter => {
      const stored = withStoredValues(filter);
      return isOwn ? { ...stored, user: caller.kind === 'person' ? caller.user : '' } : stored;
    },
  };
}

/** Rejects unless the caller leads the team. */
export type RequireLead = (ask: Ask, caller: RouteCaller, team: string) => Promise<void>;

/** Returns the scope for team leads. Its routes must also check a `RequireLead`. */
export function ledScope(): Scope<'/api/v1/me/team'> {
  const names = { id: 'Team', whose: 'a led team’s ', path: '/api/v1/me/team' } as const;
  return { ...scopeOf(false), ...names, callers: scopeOf(true).callers };
}
