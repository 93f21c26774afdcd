/**
 * For the preview of a policy edit: presents the changes of callers' limits as a table, as
 * sentences, and in Markdown for a pull request.
 *
 * A `LimitChange` is one change with the group of callers that it affects. Its mark flags it for
 * attention, such as a new denial. A private change reveals an individual's limit or usage.
 */
import type { changeRow } from '#actors/edits/schemas.js';
import { code } from '#delivery/pull-requests/proposal.js';
import type { Info } from '#http/schema/info.js';
import { MARKS, plainChange } from './caller-changes.js';
import { type Consequence, LISTED_MAX, marked } from './consequence.js';
import { naming } from './known-users.js';
import type { LimitChange } from './limit-changes.js';

type Row = Info<typeof changeRow>;

/** The most groups of each mark that are listed. The others share one row, or one sentence. */
const ROWS_MAX = 25;
const SENTENCES_MAX = 12;
/** With `ROWS_MAX`, this keeps a pull request's description within a forge's 65,536 characters. */
const CELL_LENGTH_MAX = 150;

const MARK_WORDS = { denial: 'Denied', unlimited: 'No budget', rise: 'Large rise' };

/**
 * Merges the groups that have the same change, and orders them by mark. Beyond `max` groups of one
 * mark, the rest become a single "Other limits change".
 */
function groupsToShow(changes: readonly LimitChange[], max: number): LimitChange[] {
  const same = Map.groupBy(changes, ({ text, cell }) => `${text} ${cell}`);
  const groups = [...same.values()].map((all) => ({ ...(all[0] as LimitChange), ...unionOf(all) }));
  return [...MARKS, undefined].flatMap((mark) => {
    const all = groups.filter((one) => one.mark === mark);
    if (all.length <= max) return all;
    const { callers, teams } = unionOf(all.slice(max));
    const others = {
      ...plainChange('Other limits change', mark),
      callers: [...new Set(callers)],
      teams,
    };
    return [...all.slice(0, max), others];
  });
}

function unionOf(all: readonly LimitChange[]): Pick<LimitChange, 'callers' | 'teams'> {
  return {
    callers: all.flatMap((one) => one.callers),
    teams: new Set(all.flatMap((one) => [...one.teams])),
  };
}

export function changeRows(changes: readonly LimitChange[]): Row[] {
  return groupsToShow(changes, ROWS_MAX).map(({ mark, budget, cell, callers, teams }) => ({
    group: groupText(teams),
    callers: callers.length,
    names: callers.toSorted().slice(0, LISTED_MAX),
    change: cell,
    ...(mark && { mark }),
    ...(budget !== undefined && { budget }),
  }));
}

function groupText(teams: LimitChange['teams']): string {
  const named = [...teams].filter((team) => team !== undefined).sort();
  if (named.length === 0) return 'No team';
  const text = named.length > 2 ? `${named.length} teams` : named.join(', ');
  return teams.has(undefined) ? `${text} and others` : text;
}

export function changeSentences(changes: readonly LimitChange[]): Consequence[] {
  return groupsToShow(changes, SENTENCES_MAX).flatMap(({ mark, text, callers }) => {
    const sentences = naming(text, callers);
    if (mark === undefined) return sentences;
    return marked(mark === 'denial' ? 'denial' : 'warning', sentences);
  });
}

/** The table in Markdown. It names no caller, and only counts changes of individuals' limits. */
export function publicTable(changes: readonly LimitChange[]): string {
  const rows = changeRows(changes.filter(({ isPrivate }) => !isPrivate)).map((row) => [
    row.mark ? `**${MARK_WORDS[row.mark]}**` : '',
    cellOf(row.group),
    row.callers,
    row.budget === undefined ? '' : cellOf(row.budget),
    cellOf(row.change),
  ]);
  const head = ['Check', 'Group', 'Callers', 'Budget', 'Change'];
  const lines = [head, head.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`);
  const hidden = new Set(changes.flatMap(({ isPrivate, callers }) => (isPrivate ? callers : [])));
  return [
    ...(rows.length > 0 ? [lines.join('\n')] : []),
    ...(hidden.size > 0 ? [`Callers whose own limits or usage are affected: ${hidden.size}.`] : []),
  ].join('\n\n');
}

/**
 * Formats text as a code span in a table. A bar would end the cell even within a code span, and
 * forges differ in how it is escaped.
 */
function cellOf(text: string): string {
  const isLong = text.length > CELL_LENGTH_MAX;
  const short = isLong ? `${text.slice(0, CELL_LENGTH_MAX).toWellFormed()}…` : text;
  return code(short.replaceAll('|', '¦'));
}
