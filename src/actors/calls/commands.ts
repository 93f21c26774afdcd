/** The commands `halo spend`, which reports spend, and `halo calls`, which lists call records. */

import { operation, type QueryOf, type ResponseOf } from '#client/api/operations.js';
import { type Api, ApiError } from '#command-line/api/api.js';
import { fetchItems, LIMIT, limitOf, listingText, moreText } from '#command-line/api/pages.js';
import { readAs, type Widened } from '#command-line/api/read-response.js';
import type { GivenOptions } from '#command-line/options/option-table.js';
import { parseDurationMs, parseMomentMs } from '#command-line/options/option-values.js';
import type { CommandSpec, Output } from '#command-line/program/command.js';
import { printable } from '#command-line/program/console.js';
import { UsageError } from '#command-line/program/exit-codes.js';
import { screenful } from '#command-line/program/screenful.js';
import { delay, systemClock } from '#runtime/time/clock.js';
import { keepProcessAlive } from '#runtime/time/keep-alive.js';
import { DAY_MS } from '#runtime/time/units.js';
import {
  callLine,
  callsCsv,
  callsText,
  reachText,
  type ShownCall,
  spendCsv,
  spendText,
} from './cli-output.js';
import { resolveKey } from './keys/key-label.js';
import { DIMENSIONS, TOTALS_DAYS } from './records/call-store.js';
import { callReach, listedCall, spendReport } from './schemas.js';
import { seatsCsv, seatsText } from './seats/cli-output.js';
import { SEAT_GROUPINGS, seatReport } from './seats/schemas.js';
import { isDay } from './totals/days.js';
import { TOP_MAX } from './totals/report-scope.js';

type Query = QueryOf<'GET /api/v1/calls'>;
type Range = Pick<QueryOf<'GET /api/v1/spend'>, 'month' | 'days' | 'from' | 'to'>;
type OnPage = (page: Widened<ResponseOf<'GET /api/v1/calls'>>) => void;

const GROUPINGS = ['day', ...DIMENSIONS];
const SEAT_FILTERS = DIMENSIONS.filter(
  (name): name is Extract<typeof name, (typeof SEAT_GROUPINGS)[number]> =>
    SEAT_GROUPINGS.some((one) => one === name),
);
const PAGE_MAX = 500;
const FOLLOW_PERIOD_MS = 1_000;
/** Records arrive out of order, so each poll looks back this far from the newest one. */
const FOLLOW_OVERLAP_MS = 30_000;
/** Records per poll. */
const FOLLOW_MAX = 10_000;
const FOLLOW_BOUNDS = { minMs: 100, maxMs: DAY_MS };
const CSV = { name: 'csv', help: 'Print CSV' };
const KEY_FILTER = {
  name: 'key',
  value: 'ID',
  help: 'Only the API key with this ID, name or displayed label',
};

const filterOption = (name: string) => ({ name, value: 'NAME', help: `Only this ${name}` });

function filtersOf<Name extends string>(given: GivenOptions<string>, names: readonly Name[]) {
  const entries = names.map((name) => [name, given.text(name)]);
  return Object.fromEntries(entries) as Record<Name, string | undefined>;
}

function wantsCsv(given: GivenOptions<string>, output: Output): boolean {
  if (given.on('csv') && output.isJson) throw new UsageError('specify either --csv or --json');
  return given.on('csv');
}

/** Parses the period. A number of days is sent as is, because dates depend on the server's zone. */
function rangeOf(given: GivenOptions<string>): Range {
  const [month, otherMonth] = ['this', 'last'].filter((one) => given.on(`${one}-month`));
  if (otherMonth !== undefined) throw new UsageError('specify either --this-month or --last-month');
  if (month !== undefined) {
    if ((given.text('since') ?? given.text('until')) === undefined) return { month };
    throw new UsageError(`--${month}-month cannot be combined with --since or --until`);
  }
  const since = given.text('since') ?? '30d';
  const to = given.text('until');
  if (to !== undefined && !isDay(to)) {
    throw new UsageError('--until must be a date such as 2026-01-31');
  }
  if (isDay(since)) return { from: since, to };
  const days = Number(/^(\d+)d$/.exec(since)?.[1]);
  if (days >= 1 && days <= TOTALS_DAYS) return { days, to };
  throw new UsageError(`--since must be a date such as 2026-01-01, or 1d to ${TOTALS_DAYS}d`);
}

const SPEND: CommandSpec = {
  usage: 'spend',
  description: 'Report spend on models by user, team, key, model, repository, client, day and more',
  options: [
    { name: 'by', value: 'LIST', help: `Group by any of ${GROUPINGS.join(', ')} (default user)` },
    { name: 'since', value: 'DAY', help: 'The first day, or a number of days (default 30d)' },
    { name: 'until', value: 'DAY', help: 'The last day (default: today)' },
    { name: 'this-month', help: 'Report this calendar month so far' },
    { name: 'last-month', help: 'Report the previous calendar month' },
    ...DIMENSIONS.map((name) => (name === 'key' ? KEY_FILTER : filterOption(name))),
    {
      name: 'seats',
      help: 'Report only subscription seats’ self-reported usage; allows --by session',
    },
    CSV,
  ],
  prepare: ({ given }) => {
    const by = [...new Set((given.text('by') ?? 'user').split(',').map((one) => one.trim()))];
    const used = [...by, ...DIMENSIONS.filter((name) => given.text(name) !== undefined)];
    const fitsSeats = used.every((name) => SEAT_GROUPINGS.some((one) => one === name));
    if (given.on('seats') && !fitsSeats) {
      throw new UsageError(`--seats groups and filters only by ${SEAT_GROUPINGS.join(', ')}`);
    }
    if (!given.on('seats') && !by.every((name) => GROUPINGS.includes(name))) {
      throw new UsageError(`--by must be a comma-separated list of ${GROUPINGS.join(', ')}`);
    }
    const period = { by: by.join(), ...rangeOf(given) };
    const filters = filtersOf(given, DIMENSIONS);
    const seatQuery = { ...period, ...filtersOf(given, SEAT_FILTERS) };
    return async (api, output) => {
      const isCsv = wantsCsv(given, output);
      if (given.on('seats')) {
        const value = readAs(
          seatReport,
          await api.call('GET /api/v1/seat-usage', { query: seatQuery }),
        );
        warnOfDeletedDays(value.keptSince, output);
        if (isCsv) return { value, text: seatsCsv(value, by) };
        return {
          value,
          text: screenful(value.items.length, (shown) => seatsText(value, by, shown)),
        };
      }
      const key = filters.key === undefined ? undefined : await resolveKey(api, filters.key);
      const query = { ...period, ...filters, key };
      const value = readAs(spendReport, await api.call('GET /api/v1/spend', { query }));
      warnOfDeletedDays(value.keptSince, output);
      if (isCsv) return { value, text: spendCsv(value, by) };
      const seats = fitsSeats && !output.isJson ? await fetchSeats(api, seatQuery, by) : NO_SEATS;
      const rows = Math.max(value.items.length, seats.rows);
      const text = screenful(rows, (shown) => spendText(value, by, shown) + seats.textOf(shown));
      return { value, text };
    };
  },
};

function warnOfDeletedDays(keptSince: string | undefined, output: Output): void {
  if (keptSince === undefined) return;
  output.err(`halo: days before ${printable(keptSince)} are no longer kept, and are not counted\n`);
}

/** The section on subscription seats that `halo spend` prints below the spend. */
interface SeatsSection {
  readonly rows: number;
  textOf(shown: number): string;
}

const NO_SEATS: SeatsSection = { rows: 0, textOf: () => '' };

/** Fetches the seats section. It is empty without usage, and names the error after a failure. */
async function fetchSeats(
  api: Api,
  query: QueryOf<'GET /api/v1/seat-usage'>,
  by: readonly string[],
): Promise<SeatsSection> {
  try {
    const report = readAs(
      seatReport,
      await api.call('GET /api/v1/seat-usage', { query: { ...query, top: TOP_MAX } }),
    );
    if (report.items.length === 0) return NO_SEATS;
    return { rows: report.items.length, textOf: (shown) => `\n${seatsText(report, by, shown)}` };
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    const text = `\nSeat usage is unavailable: ${printable(error.message)}\n`;
    return { rows: 0, textOf: () => text };
  }
}

const CALL_FILTERS = ['user', 'team', 'agent', 'model', 'session'];

const CALLS: CommandSpec = {
  usage: 'calls [request-id]',
  description: 'List model calls, tool calls and tunnels, and why they were denied',
  options: [
    ...CALL_FILTERS.map(filterOption),
    { name: 'run', value: 'ID', help: 'Only this CI run, job or pod' },
    { name: 'outcome', value: 'CODE', help: 'Only this outcome: ok, failed or an error code' },
    {
      name: 'text',
      value: 'TEXT',
      help: 'Only calls whose masked command or target contains this',
    },
    { name: 'since', value: 'TIME', help: 'Only calls since this time, date or age, such as 1h' },
    LIMIT,
    { name: 'follow', letter: 'f', help: 'Keep printing new calls, one per line' },
    { name: 'for', value: 'DURATION', help: 'Stop following after this duration (default: never)' },
    CSV,
  ],
  prepare: ({ words: [requestId], given }) => {
    const since = given.text('since');
    const forText = given.text('for');
    const limit = limitOf(given);
    if (forText !== undefined && !given.on('follow'))
      throw new UsageError('--for requires --follow');
    const forMs =
      forText === undefined ? Infinity : parseDurationMs('--for', forText, FOLLOW_BOUNDS);
    const query = {
      ...filtersOf(given, [...CALL_FILTERS, 'run', 'outcome', 'text']),
      requestId,
      since: since && new Date(parseMomentMs('--since', since, systemClock)).toISOString(),
    };
    return async (api, output) => {
      const isCsv = wantsCsv(given, output);
      let unsearched = 0;
      const value = await fetchCalls(api, query, limit, (page) => {
        unsearched += Number(page['unsearched'] ?? 0);
      });
      if (unsearched > 0) {
        output.err(
          `halo: warning: not searched: ${unsearched} calls whose text was erased, is too large, ` +
            'or is in an audit archive\n',
        );
      }
      const { items, more } = value;
      if (given.on('follow')) {
        if (isCsv) await output.write(callsCsv([]));
        const lineOf = (one: ShownCall) =>
          output.isJson ? `${JSON.stringify(one)}\n` : callLine(one, isCsv);
        return follow({ api, query, output, forMs, lineOf }, value);
      }
      if (isCsv) output.err(moreText(more, limit));
      const isForUsers =
        !isCsv && !output.isJson && (requestId === undefined || items.length === 0);
      const reach = isForUsers ? await fetchReach(api) : '';
      const text = isCsv
        ? callsCsv(items)
        : listingText(value, limit, (calls) => callsText(calls, requestId), reach);
      return { value, text, hasFailed: requestId !== undefined && items.length === 0 };
    };
  },
};

function fetchCalls(api: Api, query: Query, limit: number, onPage?: OnPage) {
  const request = operation('GET /api/v1/calls', { query });
  return fetchItems(api, request, listedCall, { limit, pageLimitMax: PAGE_MAX, onPage });
}

/** Returns a line on how far back the records reach. */
async function fetchReach(api: Api): Promise<string> {
  return reachText(readAs(callReach, await api.call('GET /api/v1/calls/reach')));
}

interface Following {
  readonly api: Api;
  readonly query: Query;
  readonly output: Output;
  readonly forMs: number;
  readonly lineOf: (call: ShownCall) => string;
}

/** Polls for new calls, and prints each once, oldest first. Transient errors are retried. */
async function follow(
  { api, query, output, forMs, lineOf }: Following,
  first: { readonly items: readonly ShownCall[]; readonly more: boolean },
): Promise<undefined> {
  const shown = new Map<string, number>();
  // Start after the calls that `--limit` left out, so that they are not printed as new.
  const oldest = first.more ? first.items.at(-1)?.at : undefined;
  let sinceMs = oldest ? Date.parse(oldest) + 1 : Date.parse(query['since'] ?? '') || 0;
  const endMs = systemClock.monotonicMs() + forMs;
  using _alive = keepProcessAlive();
  for (let { items } = first; ;) {
    for (const one of items.toReversed()) {
      if (!shown.has(one.requestId + one.at)) await output.write(lineOf(one));
      shown.set(one.requestId + one.at, Date.parse(one.at));
      sinceMs = Math.max(sinceMs, Date.parse(one.at) - FOLLOW_OVERLAP_MS);
    }
    for (const [key, atMs] of shown) if (atMs < sinceMs) shown.delete(key);
    const leftMs = endMs - systemClock.monotonicMs();
    if (leftMs <= 0) return undefined;
    output.progress('Waiting for new calls');
    await delay(systemClock, Math.min(FOLLOW_PERIOD_MS, leftMs));
    const since = new Date(sinceMs).toISOString();
    ({ items } = await fetchCalls(api, { ...query, since }, FOLLOW_MAX).catch((error) => {
      const problem = error instanceof ApiError ? error.problem : undefined;
      if (!problem || (!problem.retryable && problem.status !== undefined)) throw error;
      output.err(`halo: ${printable(error.message)}; retrying\n`);
      return { items: [] };
    }));
  }
}

export const CALL_COMMANDS: readonly CommandSpec[] = [SPEND, CALLS];
