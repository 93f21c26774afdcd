/**
 * The arithmetic behind spend reports. `dailyTotals` runs when calls are stored, and sums them by
 * day and by dimensions such as user and model. `spendReport` runs for a report: it resolves the
 * period, sums those totals in slices of a month, and can keep only the costliest values.
 */

import { isBilled } from '#client/calls/call-record.js';
import { problemError } from '#runtime/problem.js';
import type { RecordedCall, ReportRequest, SpendReport } from './contract.js';
import { callProblems } from './problems.js';
import {
  addMeasures,
  type CallStore,
  type DailyTotal,
  digestOf,
  type Measures,
  type NewTotal,
  namesOf,
  noMeasures,
  ORIGINS,
  promptKeyOf,
  type SpendQuery,
  type SpendRow,
  TOTALS_DAYS,
} from './records/call-store.js';
import { addDays, type Days, earlier, firstOfMonth, isDay } from './totals/days.js';

const DAYS_DEFAULT = 30;
/** The most rows in a report. Serializing more would block an HTTP thread for too long. */
export const ROWS_MAX = 10_000;
/** The most distinct values that `top` can rank. Only the top ones are serialized. */
export const RANKED_MAX = 100_000;
/** Days in one query: about 150,000 totals of 1,000 engineers. A month needs only one. */
const SLICE_DAYS = 31;

/** Sums stored daily totals into groups. */
type Sum = CallStore['spend'];
type Range = Pick<SpendReport, 'from' | 'to' | 'keptSince'>;

export function firstKeptDay(today: string): string {
  return addDays(today, 1 - TOTALS_DAYS);
}

/**
 * Returns the amounts to add to the stored totals. A user’s prompt can cause many calls, so each
 * total lists its prompts in `promptKeys`, and storage counts those that it has not seen.
 */
export function dailyTotals(records: readonly RecordedCall[], days: Days): NewTotal[] {
  const totals = new Map<string, DailyTotal & { promptKeys: string[] }>();
  const prompts = new Set<string>();
  for (const call of records) {
    if (!isBilled(call)) continue;
    const { user = '', team = '', agent = '', model = '', provider = '' } = call;
    const { repository = '', client = '', key: apiKey = '', tier = '', microusd = 0 } = call;
    const day = days.at(call.atMs);
    const dimensions = { user, team, agent, model, provider, repository, client, apiKey, tier };
    const names = namesOf(dimensions);
    let total = totals.get(day + names);
    if (total === undefined) {
      total = { day, key: digestOf(names), ...dimensions, ...noMeasures(), promptKeys: [] };
      totals.set(day + names, total);
    }
    const prompt = promptKeyOf(call);
    if (prompt !== undefined) {
      total.promptMicrousd += microusd;
      if (!prompts.has(prompt)) total.promptKeys.push(prompt);
      prompts.add(prompt);
    }
    total.calls += call.kind === 'total' ? (call.calls ?? 1) : 1;
    total.inputTokens += call.inputTokens ?? 0;
    total.cachedTokens += call.cachedTokens ?? 0;
    total.cacheWriteTokens += call.cacheWriteTokens ?? 0;
    total.cacheWrite1hTokens += call.cacheWrite1hTokens ?? 0;
    total.outputTokens += call.outputTokens ?? 0;
    total.microusd += microusd;
    total.toolMicrousd += call.toolMicrousd ?? 0;
    if (call.estimated) total.estimatedMicrousd += microusd;
    if (call.fallback) total.fallbackMicrousd += microusd;
  }
  return [...totals.values()];
}

/**
 * Builds a spend report. Items are sorted by day if they have one, and then by cost, highest first.
 */
export async function spendReport(
  sum: Sum,
  request: ReportRequest,
  today: string,
): Promise<Omit<SpendReport, 'zone'>> {
  const { by, filter, top } = request;
  const range = keptPart(rangeOf(request, today), firstKeptDay(today));
  const query = { from: range.keptSince ?? range.from, to: range.to, by, filter, limit: ROWS_MAX };
  const rows = await topRows((whole) => sumInSlices(sum, whole, today), query, top);
  const total = noMeasures();
  const hasRatios = ORIGINS.some((name) => by.includes(name) || filter[name] !== undefined);
  const shown = hasRatios || request.withPrompts ? withRatios : withoutPrompts;
  const items = rows.map(({ group, ...measures }) => {
    addMeasures(total, measures);
    const named = by.flatMap((name, at) => (group[at] ? [[name, group[at]]] : []));
    return {
      ...Object.fromEntries(named),
      ...(group.includes(null) && { other: true }),
      ...shown(measures),
    };
  });
  return { ...range, items, total: shown(total) };
}

function withoutPrompts(measures: Measures): SpendReport['total'] {
  const { prompts: _, promptMicrousd: __, ...others } = measures;
  return others;
}

function withRatios(measures: Measures): SpendReport['total'] {
  const { prompts, promptMicrousd, inputTokens, cachedTokens } = measures;
  return {
    ...measures,
    ...(prompts > 0 && { microusdPerPrompt: Math.round(promptMicrousd / prompts) }),
    ...(inputTokens > 0 && { cachedShare: Number((cachedTokens / inputTokens).toFixed(4)) }),
  };
}

/**
 * Limits a range to the days that are still kept, so that a report claims no deleted ones. A range
 * without a kept day is unchanged.
 */
export function keptPart({ from, to }: Range, keptSince: string): Range {
  if (Date.parse(from) >= Date.parse(keptSince)) return { from, to };
  return { from: keptSince <= to ? keptSince : from, to, keptSince };
}

export function rangeOf(
  request: Pick<ReportRequest, 'from' | 'to' | 'days' | 'month'>,
  today: string,
): Range {
  const invalid = (detail: string) => problemError(callProblems.range_invalid, detail);
  if (request.month !== undefined) {
    if ((request.from ?? request.to ?? request.days) !== undefined) {
      throw invalid('"month" cannot be combined with "from", "to" or "days".');
    }
    const to = request.month === 'this' ? today : addDays(firstOfMonth(today), -1);
    return { from: firstOfMonth(to), to };
  }
  for (const name of ['from', 'to'] as const) {
    if (!isDay(request[name] ?? today)) throw invalid(`The day in "${name}" does not exist.`);
  }
  if (request.from !== undefined && request.days !== undefined) {
    throw invalid('Specify either "from" or "days".');
  }
  const { to = today, days = DAYS_DEFAULT, from = addDays(to, 1 - days) } = request;
  if (from > to) throw invalid('"from" is after "to", which defaults to today.');
  return { from, to };
}

/** Sums a period in slices. One long query would hold up new records, and could time out. */
async function sumInSlices(sum: Sum, query: SpendQuery, today: string): Promise<SpendRow[]> {
  const lastFrom = addDays(earlier(query.to, today), 1 - SLICE_DAYS);
  const groups = new Map<string, SpendRow>();
  for (let { from } = query; ; from = addDays(from, SLICE_DAYS)) {
    const to = from < lastFrom ? addDays(from, SLICE_DAYS - 1) : query.to;
    for (const row of await sum({ ...query, from, to })) {
      const key = JSON.stringify(row.group);
      const known = groups.get(key);
      if (known === undefined) groups.set(key, { ...row });
      else addMeasures(known, row);
    }
    if (to === query.to || groups.size > query.limit) return [...groups.values()];
  }
}

/** Returns the rows of the `top` costliest values, with all other values grouped as null. */
async function topRows(sum: Sum, query: SpendQuery, top?: number): Promise<SpendRow[]> {
  const dimension = query.by.find((name) => name !== 'day');
  if (top === undefined || dimension === undefined) return sortedRows(sum, query);
  const ranking = await sortedRows(sum, { ...query, by: [dimension], limit: RANKED_MAX });
  const kept = ranking.slice(0, top);
  if (query.by.length > 1) {
    const values = kept.map(({ group }) => group[0] ?? '');
    return sortedRows(sum, { ...query, only: { dimension, values } });
  }
  const other = { ...noMeasures(), group: [null] };
  for (const row of ranking.slice(top)) addMeasures(other, row);
  return ranking.length > top ? [...kept, other] : kept;
}

async function sortedRows(sum: Sum, query: SpendQuery): Promise<SpendRow[]> {
  const rows = await sum(query);
  if (rows.length > query.limit) throw problemError(callProblems.report_too_large);
  const dayAt = query.by.indexOf('day');
  const order = (one: string, other: string): number => Number(one > other) - Number(one < other);
  return rows.sort(
    (one, other) =>
      order(one.group[dayAt] ?? '', other.group[dayAt] ?? '') ||
      other.microusd - one.microusd ||
      order(JSON.stringify(one.group), JSON.stringify(other.group)),
  );
}
