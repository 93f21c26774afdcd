/**
 * The routes with which gateways enforce budgets: they check whether a call fits, reserve its
 * likely cost (a hold), and report its actual usage. The administrators’ routes are in `admin/`.
 */
import { array, boolean, enums, nullable, optional, type Struct } from 'superstruct';
import { administrator, defineRoute, type RouteCaller } from '#http/routes/route.js';
import { quickCheck } from '#http/schema/quick-check.js';
import {
  asGiven,
  count,
  fields,
  instantMs,
  integerBetween,
  listOf,
  name,
  word,
} from '#http/schema/schema.js';
import { DAY_SECONDS } from '#runtime/time/units.js';
import {
  type BudgetCaller,
  budgets,
  HOLD_PROBLEMS,
  USAGE_ERROR_CODES,
  type UsageRecord,
} from './contract.js';
import { budgetProblems } from './problems.js';
import { rateLimitHeaders } from './rate-limit.js';
import { release } from './release.js';
import {
  AMOUNT_MAX,
  budgetAmount,
  checkedBudget,
  holdItem,
  madeHold,
  usageRecord,
} from './schemas.js';

const ITEMS_MAX = 32;
/**
 * The maximum number of holds in a request. With their items, they stay below the actor’s rows per
 * commit.
 */
const HOLDS_MAX = 100;
/**
 * The maximum number of usage records in a request. They lock about half of the actor’s rows per
 * commit.
 */
const RECORDS_MAX = 1_000;
/** The largest body of a batch, which fits all its usage records with the longest ASCII names. */
const BATCH_BYTES_MAX = 1024 * 1024;
const TTL_SECONDS_DEFAULT = 900;
const TTL_SECONDS_MAX = DAY_SECONDS;

/** This error is possible on every route that needs the budget definitions. */
const { budgets_awaited } = budgetProblems;
const { budget, subject } = budgetAmount.schema;

const checkBudget = defineRoute({
  operationId: 'checkBudget',
  summary: 'Check whether an amount fits the budget, without reserving it',
  method: 'POST',
  path: '/api/v1/budgets/{name}/check',
  callers: ['gateway', 'admin'],
  sample: { name: 'spend' },
  repeat: 'safe',
  fencing: 'none',
  verifiesGatewayToken: true,
  isFrequent: true,
  pathParameters: fields({ name: budget }),
  body: {
    struct: fields({
      subject,
      amount: optional(nullable(integerBetween(0, AMOUNT_MAX, 'In the budget’s unit.', 1))),
    }),
    example: { subject: 'ann' },
  },
  answers: [
    {
      status: 200,
      description: 'The subject’s budget status.',
      headers: {
        ratelimit:
          'Remaining quota and seconds until it resets (draft-ietf-httpapi-ratelimit-headers).',
        'ratelimit-policy': 'The limit, its unit and the length of a rolling period in seconds.',
      },
      body: checkedBudget,
    },
  ],
  asks: 'read',
  problems: [budgets_awaited, budgetProblems.budget_unknown],
  handle: async ({ path, body: { subject, amount }, caller }, { ask }) => {
    const { gateway, gatewayToken } = budgetCaller(caller);
    const query = { gateway, gatewayToken, budget: path.name, subject, amount: amount ?? 1 };
    const checked = await ask(budgets).check(query);
    const { allowed, limit, used, resetAtMs } = checked;
    const remaining = Math.max(0, limit - used);
    const headers = rateLimitHeaders(path.name, checked);
    return { status: 200, headers, info: { allowed, limit, used, resetAtMs, remaining } };
  },
});

const holdBody = {
  id: name('A unique ID for each hold. Repeating an ID refers to the same hold.'),
  items: listOf(holdItem, 1, ITEMS_MAX),
  ttlSeconds: optional(
    nullable(
      integerBetween(
        1,
        TTL_SECONDS_MAX,
        'How long to wait for usage. Amounts still held after that stay charged.',
        TTL_SECONDS_DEFAULT,
      ),
    ),
  ),
  metered: optional(
    nullable(
      word(
        ['start', 'continue'],
        '`start` is allowed while usage is below the limit, even if the hold exceeds it. ' +
          '`continue`, for a running call, can also use an allowance of 10% beyond the limit.',
      ),
    ),
  ),
};
const holdExample = { id: 'call-1', items: [{ budget: 'spend', subject: 'ann', amount: 20_000 }] };

const makeHold = defineRoute({
  operationId: 'makeHold',
  summary: 'Create a hold: charge all amounts atomically now and settle them later',
  method: 'POST',
  path: '/api/v1/holds',
  callers: ['gateway', 'admin'],
  repeat: 'safe',
  fencing: 'none',
  verifiesGatewayToken: true,
  isFrequent: true,
  body: {
    struct: fields(holdBody),
    example: holdExample,
  },
  answers: [
    {
      status: 200,
      description: 'Whether the hold was created and, if not, which budgets lack capacity.',
      body: madeHold,
    },
  ],
  problems: [
    budgets_awaited,
    budgetProblems.budget_unknown,
    budgetProblems.hold_mismatch,
    budgetProblems.unit_mismatch,
    budgetProblems.store_full,
  ],
  handle: async ({ body, caller }, { ask }) => {
    const { id, items, ttlSeconds, metered } = body;
    const { gateway, gatewayToken } = budgetCaller(caller);
    const hold = { gateway, gatewayToken, id, items, ttlMs: ttlMsOf(ttlSeconds), metered };
    return { status: 200, info: await ask(budgets).hold(hold) };
  },
});

const makeHolds = defineRoute({
  operationId: 'makeHolds',
  summary: 'Create several independent holds',
  method: 'POST',
  path: '/api/v1/hold-batches',
  callers: ['gateway', 'admin'],
  repeat: 'safe',
  fencing: 'none',
  verifiesGatewayToken: true,
  isFrequent: true,
  body: {
    struct: fields({ holds: listOf(fields(holdBody), 1, HOLDS_MAX) }),
    example: { holds: [holdExample, { ...holdExample, id: 'call-2' }] },
    bytesMax: BATCH_BYTES_MAX,
  },
  answers: [
    {
      status: 200,
      description: 'The result of each hold, in request order.',
      body: fields({
        holds: array(
          fields({
            id: holdBody.id,
            ...madeHold.schema,
            problem: optional(enums([...HOLD_PROBLEMS])),
          }),
        ),
      }),
    },
  ],
  problems: [budgets_awaited, budgetProblems.store_full],
  handle: async ({ body, caller }, { ask }) => {
    const holds = body.holds.map(({ id, items, ttlSeconds, metered }) => {
      return { id, items, ttlMs: ttlMsOf(ttlSeconds), metered };
    });
    const { gateway, gatewayToken } = budgetCaller(caller);
    const made = await ask(budgets).holdEach({ gateway, gatewayToken, holds });
    return { status: 200, info: { holds: made } };
  },
});

const releaseHold = defineRoute({
  operationId: 'releaseHold',
  summary: 'Release the unsettled amounts of a hold',
  method: 'DELETE',
  path: '/api/v1/holds/{id}',
  callers: ['gateway', 'admin'],
  sample: { id: 'stuck' },
  repeat: 'safe',
  fencing: 'none',
  verifiesGatewayToken: true,
  isFrequent: true,
  pathParameters: fields({ id: name('The hold ID.') }),
  answers: [
    {
      status: 200,
      description: 'Whether anything was released.',
      body: fields({ released: boolean() }),
    },
  ],
  problems: [budgets_awaited],
  handle: async (call, { ask }) => {
    const key = { ...budgetCaller(call.caller), id: call.path.id };
    return { status: 200, body: { released: await release(ask, key) } };
  },
});

const RECORD = {
  budget: 'spend',
  subject: 'ann',
  amount: 12_345,
  at: '2026-01-31T12:00:00.000Z',
  hold: 'call-1',
};
const isUsageRecord = quickCheck(usageRecord as unknown as Struct<unknown, unknown>);

const reportUsage = defineRoute({
  operationId: 'reportUsage',
  summary: 'Report usage; a batch is counted once, even if it is retried',
  method: 'POST',
  path: '/api/v1/usage',
  callers: ['gateway', 'admin'],
  repeat: 'safe',
  fencing: 'none',
  verifiesGatewayToken: true,
  isFrequent: true,
  body: {
    struct: fields({
      batchId: name('A unique ID for each batch. It is retained for 8 days.'),
      records: listOf(asGiven(usageRecord), 1, RECORDS_MAX),
    }),
    example: { batchId: 'batch-1', records: [RECORD] },
    bytesMax: BATCH_BYTES_MAX,
  },
  answers: [
    {
      status: 200,
      description:
        'Whether this request counted the batch. All records that are not rejected count.',
      body: fields({
        applied: boolean(),
        late: optional(array(name('The ID of a hold that was settled after it expired.'))),
        refused: optional(
          array(
            fields({
              index: integerBetween(0, RECORDS_MAX, 'The record’s index in the batch.'),
              code: enums([...USAGE_ERROR_CODES]),
            }),
          ),
        ),
      }),
    },
  ],
  problems: [budgets_awaited, budgetProblems.usage_mismatch, budgetProblems.store_full],
  handle: async ({ body: { batchId, records }, caller }, { ask }) => {
    const { gateway, gatewayToken } = budgetCaller(caller);
    const usage = { gateway, gatewayToken, batchId, records: records.map(parseRecord) };
    const { applied, late, refused } = await ask(budgets).addUsage(usage);
    const lateHolds = late.length === 0 ? {} : { late };
    return {
      status: 200,
      body: { applied, ...lateHolds, ...(refused.length === 0 ? {} : { refused }) },
    };
  },
});

const acknowledgeUsage = defineRoute({
  operationId: 'acknowledgeUsage',
  summary: 'Confirm that batches will not be sent again, so that they take less storage',
  method: 'POST',
  path: '/api/v1/usage/acknowledgments',
  callers: ['gateway', 'admin'],
  repeat: 'safe',
  fencing: 'none',
  verifiesGatewayToken: true,
  isFrequent: true,
  body: {
    struct: fields({ batchIds: listOf(name('The ID of a counted batch.'), 1, HOLDS_MAX) }),
    example: { batchIds: ['01a22ef2-e460-7a10-b267-f7d60864a000'] },
  },
  answers: [
    {
      status: 200,
      description: 'Only numbered IDs, as the SDK generates them, are affected.',
      body: fields({ compacted: count('The number of batches that were affected.') }),
    },
  ],
  problems: [budgets_awaited],
  handle: async ({ body: { batchIds }, caller }, { ask }) => {
    const { gateway, gatewayToken } = budgetCaller(caller);
    const compacted = await ask(budgets).acknowledgeUsage({ gateway, gatewayToken, batchIds });
    return { status: 200, body: { compacted } };
  },
});

/** Gives each administrator an ID namespace separate from the gateways'. */
function budgetCaller(caller: RouteCaller): BudgetCaller {
  if (caller.kind !== 'gateway') {
    const { type, id } = administrator(caller);
    return { gateway: `${type}:${encodeURIComponent(id)}` };
  }
  return { gateway: caller.id, gatewayToken: caller.tokenDigest };
}

function ttlMsOf(seconds: number | null | undefined): number {
  return (seconds ?? TTL_SECONDS_DEFAULT) * 1_000;
}

/**
 * Validates a usage record. It preserves the order of fields, because a retried batch is recognized
 * by its digest.
 */
function parseRecord(given: unknown): UsageRecord | null {
  const record = withoutNullHold(given);
  if (!isUsageRecord(record)) return null;
  const { at, ...use } = record as Omit<UsageRecord, 'atMs'> & { readonly at: string };
  return Object.assign(use, { atMs: instantMs(at) });
}

function withoutNullHold(record: unknown): unknown {
  if ((record as { readonly hold?: unknown } | null)?.hold !== null) return record;
  const { hold: _, ...rest } = record as Readonly<Record<string, unknown>>;
  return rest;
}

export const budgetRoutes = [
  checkBudget,
  makeHold,
  makeHolds,
  releaseHold,
  reportUsage,
  acknowledgeUsage,
];
