/** Routes for call records and spend reports. Each query also exists below `/me`. */

import { array, boolean, optional, string } from 'superstruct';
import { CALL_RECORDS_MAX, SAFETY_STOP } from '#client/calls/call-record.js';
import { httpProblems } from '#http/problems/problems.js';
import { type CursorFormat, paging } from '#http/routes/paging.js';
import { defineRoute } from '#http/routes/route.js';
import {
  asGiven,
  count,
  fields,
  instant,
  instantMs,
  integerBetween,
  listOf,
  name,
  nameWithText,
  textLike,
  time,
  word,
} from '#http/schema/schema.js';
import { budgetProblems } from '../budgets/problems.js';
import { secretFindings } from '../findings/contract.js';
import { calls } from './contract.js';
import { withKeyNames } from './keys/key-names.js';
import { callProblems } from './problems.js';
import { type CallPosition, DIMENSIONS, type Grouping } from './records/call-store.js';
import { splitFilter } from './records/displayed-filter.js';
import { searchCalls, withApprovals, withSummaries } from './records/review.js';
import { callFault, parseCall } from './records/sent-calls.js';
import {
  callReach,
  callSession,
  dimensions,
  listedCall,
  ruleId,
  sentCall,
  spendReport,
} from './schemas.js';
import { seatRoutes } from './seats/routes.js';
import {
  ledScope,
  period,
  type RequireLead,
  type Scope,
  scopeOf,
  TOP_MAX,
} from './totals/report-scope.js';

/**
 * The largest body. It holds a full batch with long reasons; typical records need a tenth of it.
 */
const BATCH_BYTES_MAX = 2 * 1024 * 1024;
const SESSIONS_MAX = 20;
const GROUPINGS = ['day', ...DIMENSIONS];
const GROUPING = `(${GROUPINGS.join('|')})`;
const DIMENSION = `(${DIMENSIONS.join('|')})`;

const addCalls = defineRoute({
  operationId: 'addCalls',
  summary: 'Add call records; a batch is counted once, even if it is retried',
  method: 'POST',
  path: '/api/v1/calls',
  callers: ['gateway'],
  repeat: 'safe',
  fencing: 'none',
  isReceipt: true,
  isFrequent: true,
  body: {
    struct: fields({
      batchId: name('A globally unique ID for each batch. It is retained for 8 days.'),
      records: listOf(asGiven(sentCall), 1, CALL_RECORDS_MAX),
    }),
    example: {
      batchId: 'batch-1',
      records: [
        { requestId: 'req_1', at: '2026-01-31T12:00:00.000Z', kind: 'model', outcome: 'ok' },
      ],
    },
    bytesMax: BATCH_BYTES_MAX,
  },
  answers: [
    {
      status: 200,
      description: 'Whether this request counted the batch.',
      body: fields({
        applied: boolean(),
        refused: count('Invalid records, which are skipped.'),
        firstRefused: optional(
          fields({ index: count('Its position in `records`.'), detail: string() }),
        ),
      }),
    },
  ],
  problems: [budgetProblems.store_full, httpProblems.stale],
  handle: async ({ body, caller }, { ask }) => {
    const gateway = caller.kind === 'gateway' ? caller.id : undefined;
    const parsed = body.records.map((sent) => parseCall(sent, gateway));
    const records = parsed.filter((record) => record !== undefined);
    const by = { type: 'gateway', id: gateway ?? '' };
    for (const { outcome, user, agent, session, provider, requestId, atMs } of records) {
      if (outcome !== SAFETY_STOP) continue;
      const stop = { user, agent, session, provider, requestId, atMs };
      await ask(secretFindings).noteStop({ stop, by });
    }
    const applied = await ask(calls).add({ batchId: body.batchId, records });
    const index = parsed.indexOf(undefined);
    const fault = index >= 0 && { firstRefused: { index, detail: callFault(body.records[index]) } };
    return { status: 200, body: { applied, refused: parsed.length - records.length, ...fault } };
  },
});

const BY_TIME: CursorFormat<CallPosition> = {
  lengthMax: 256,
  write: ({ atMs, requestId }) => Buffer.from(`${atMs} ${requestId}`).toString('base64url'),
  read: (text) => {
    const [, atMs, requestId] =
      /^(\d{1,15}) ([!-~]+)$/.exec(Buffer.from(text, 'base64url').toString()) ?? [];
    return requestId === undefined ? undefined : { atMs: Number(atMs), requestId };
  },
};
const pages = paging('Calls', BY_TIME);

const { key, provider, tier, repository, client } = dimensions;

/** The report for team leads, which must have the filter `team`. */
export function teamSpendRoute(requireLead: RequireLead) {
  return getSpend(ledScope(), requireLead);
}

const getSpend = <Path extends string>(scope: Scope<Path>, requireLead?: RequireLead) =>
  defineRoute({
    operationId: `get${scope.id}Spend`,
    summary: `Report ${scope.whose}spend on models, in any grouping`,
    method: 'GET',
    path: `${scope.path}/spend`,
    callers: scope.callers('viewer'),
    sample: { team: 'shop' },
    repeat: 'slow',
    query: fields({
      ...period,
      by: optional(
        textLike(
          new RegExp(`^${GROUPING}(,${GROUPING}){0,${DIMENSIONS.length}}$`),
          `a comma-separated list of ${GROUPINGS.join(', ')}`,
          'What to group by. Default: nothing.',
        ),
      ),
      top: optional(
        integerBetween(1, TOP_MAX, 'Keeps the costliest values of the first dimension in `by`.'),
      ),
      without: optional(
        textLike(
          new RegExp(`^${DIMENSION}(,${DIMENSION}){0,${DIMENSIONS.length}}$`),
          `a comma-separated list of ${DIMENSIONS.join(', ')}`,
          'Only calls that have none of these, such as `user`. A filter on one takes precedence.',
        ),
      ),
      ...scope.filters,
      key,
      provider,
      tier,
      repository,
      client,
    }),
    answers: [{ status: 200, description: 'Sorted by day, then by cost.', body: spendReport }],
    problems: [
      callProblems.range_invalid,
      callProblems.report_too_large,
      httpProblems.stale,
      ...(requireLead ? [httpProblems.role_missing] : []),
    ],
    caching: 'private-entity-tag',
    handle: async (
      { query: { from, to, days, month, by, top, without, ...given }, caller },
      { ask },
    ) => {
      await requireLead?.(ask, caller, given.team ?? '');
      const groups = [...new Set(by?.split(','))] as Grouping[];
      const absent = Object.fromEntries(without?.split(',').map((name) => [name, '']) ?? []);
      const filter = scope.limited({ ...absent, ...given }, caller);
      const request = { from, to, days, month, top, by: groups, filter };
      return { status: 200, body: await withKeyNames(await ask(calls).longSpend(request), ask) };
    },
  });

/** The filters that no index serves. */
const searchFilters = {
  run: optional(
    name(
      'Only the calls of this CI run, with or without its attempt, or of this job or pod. As ' +
        'with `text`, a page may be short. `agent` or `since` makes the search faster.',
    ),
  ),
  text: optional(
    nameWithText(
      'Only calls whose masked command, path, URL, target, recorded arguments or name contain ' +
        'this, in any letter case. A page may then be short or empty and still have a next page.',
    ),
  ),
  key: optional(name('Only the calls of the API key with this ID. Pages are as with `text`.')),
};

const listCalls = (scope: Scope) =>
  defineRoute({
    operationId: `list${scope.id}Calls`,
    summary: `List ${scope.whose}model calls, tool calls and tunnels, newest first`,
    method: 'GET',
    path: `${scope.path}/calls`,
    callers: scope.callers('auditor'),
    query: fields({
      ...scope.filters,
      session: sentCall.schema.session,
      outcome: optional(name('`ok`, an error code, or `failed` for every outcome but `ok`.')),
      requestId: optional(name('The request ID.')),
      rule: optional(ruleId('Only calls that this policy rule stopped, or would have stopped.')),
      ...(scope.isOwn ? ({} as typeof searchFilters) : searchFilters),
      since: optional(instant('Only calls that ended at or after this time.')),
      until: optional(instant('Only calls that ended before this time.')),
      ...pages.query,
    }),
    answers: [
      {
        status: 200,
        description: 'One page.',
        body: fields({
          items: array(listedCall),
          ...pages.next,
          searchedTo: optional(time('With `text` and `next`: no earlier call has been searched.')),
          unsearched: optional(
            count('With `text`: calls whose text was erased, is too large, or is archived.'),
          ),
        }),
      },
    ],
    problems: [httpProblems.stale],
    caching: 'private-entity-tag',
    handle: async ({ query, caller }, context) => {
      const { ask } = context;
      const { since, until, limit: size, cursor, text, run, key: keyId, ...given } = query;
      const { limit, after } = pages.parse({ limit: size, cursor });
      const sinceMs = since === undefined ? undefined : Math.ceil(instantMs(since) ?? 0);
      const untilMs = until === undefined ? Infinity : Math.ceil(instantMs(until) ?? 0);
      const isPastEnd = until !== undefined && (after?.atMs ?? Infinity) >= untilMs;
      const before = isPastEnd ? { atMs: untilMs, requestId: '' } : after;
      const filter = scope.limited(given, caller);
      const isWhole = filter.requestId !== undefined;
      const { keeps, ...indexed } = splitFilter(filter, { run, key: keyId });
      // A search adds summaries, which only auditors may see.
      if (text !== undefined || (keeps !== undefined && !scope.isOwn)) {
        const found = await searchCalls(
          context,
          { ...indexed, sinceMs, before, limit },
          text,
          keeps,
        );
        const { last, unsearched } = found;
        const items = found.items.map((one) => scope.shown(one, isWhole));
        const next = last && BY_TIME.write(last);
        const page = { items, next, searchedToMs: last?.atMs, unsearched };
        return { status: 200, info: await withKeyNames(page, ask) };
      }
      const found = await ask(calls).list({ filter, sinceMs, before, limit: limit + 1 });
      const { items, next } = pages.pageOf(found, limit, (one) => one);
      const all = await (scope.isOwn
        ? withApprovals(ask, items)
        : withSummaries(ask, items, isWhole));
      const page = { items: all.map((one) => scope.shown(one, isWhole)), next };
      return { status: 200, info: await withKeyNames(page, ask) };
    },
  });

const listSessions = (scope: Scope) =>
  defineRoute({
    operationId: `list${scope.id}CallSessions`,
    summary: `List ${scope.whose}most recently active or costliest client sessions`,
    method: 'GET',
    path: `${scope.path}/calls/sessions`,
    callers: scope.callers('auditor'),
    query: fields({
      ...scope.filters,
      session: sentCall.schema.session,
      sort: optional(word(['recent', 'cost'], 'Which sessions come first. Default: `recent`.')),
      limit: optional(integerBetween(1, SESSIONS_MAX, 'The number of sessions.', SESSIONS_MAX)),
    }),
    answers: [{ status: 200, description: 'Sorted.', body: fields({ items: array(callSession) }) }],
    problems: [httpProblems.stale],
    caching: 'private-entity-tag',
    handle: async ({ query: { limit = SESSIONS_MAX, sort, ...given }, caller }, { ask }) => {
      const query = { filter: scope.limited(given, caller), limit };
      const items = await ask(calls)[sort === 'cost' ? 'costliestSessions' : 'sessions'](query);
      return { status: 200, info: { items } };
    },
  });

const getReach = (scope: Scope) =>
  defineRoute({
    operationId: `get${scope.id}CallReach`,
    summary: 'Get how far back the call records of all users reach',
    method: 'GET',
    path: `${scope.path}/calls/reach`,
    callers: scope.callers('auditor'),
    repeat: 'slow',
    answers: [{ status: 200, description: 'Empty if there are no records.', body: callReach }],
    problems: [httpProblems.stale],
    handle: async (_call, { ask }) => {
      const { damagedFiles, ...reach } = await ask(calls).reach();
      return { status: 200, info: scope.isOwn ? reach : { damagedFiles, ...reach } };
    },
  });

export const callRoutes = [
  addCalls,
  ...seatRoutes,
  ...[scopeOf(false), scopeOf(true)].flatMap((scope) => [
    getSpend(scope),
    listCalls(scope),
    listSessions(scope),
    getReach(scope),
  ]),
];
