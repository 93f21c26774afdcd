/**
 * The administrators’ routes that clean up budgets: they release open holds, and purge the counters
 * of idle subjects.
 *
 * A hold is a gateway’s reservation of budget for one call, and stays open if the gateway crashes.
 * A subject is whatever a budget counts separately, such as a user, and its counter stays forever
 * in a budget that never resets.
 */
import { array, optional } from 'superstruct';
import { BY_KEY, cursorInvalid, paging } from '#http/routes/paging.js';
import { asAdmin, defineRoute } from '#http/routes/route.js';
import { fields, integerBetween, name, nameWithText, word } from '#http/schema/schema.js';
import { budgets, type ListHolds } from '../contract.js';
import { budgetProblems } from '../problems.js';
import { budget, openHold, purgedCounters, RETAIN_DAYS_MAX, releasedHold } from '../schemas.js';

const pages = paging('Holds', BY_KEY);
/** Subjects that one request examines, under lock. */
const PURGE_PAGE = 1_000;
const reason = name('Human-readable reason.');
const { budgets_awaited } = budgetProblems;

const listHolds = defineRoute({
  operationId: 'listHolds',
  summary: 'List the holds that have unsettled items',
  method: 'GET',
  path: '/api/v1/holds',
  callers: ['viewer'],
  query: fields({
    budget: optional(name('Only holds on this budget.')),
    subject: optional(nameWithText('Only holds of this subject.')),
    gateway: optional(name('Only holds of the gateway with this ID.')),
    expired: optional(word(['true', 'false'], 'Only holds that have, or have not, expired.')),
    ...pages.query,
  }),
  answers: [
    {
      status: 200,
      description: 'One page, ordered by gateway and ID. Even an empty page may have `next`.',
      body: fields({ items: array(openHold), ...pages.next }),
    },
  ],
  problems: [budgets_awaited],
  handle: async ({ query }, { ask }) => {
    const { limit, after } = pages.parse(query);
    const { budget, subject, gateway } = query;
    const expired = query.expired === undefined ? undefined : query.expired === 'true';
    const request = { budget, subject, gateway, expired, limit, after: parseHoldCursor(after) };
    const { items, next } = await ask(budgets).openHolds(request);
    const cursor = pages.nextOf(next && `${next.gateway}/${next.id}`);
    return { status: 200, info: { items, next: cursor } };
  },
});

function parseHoldCursor(cursor: string | undefined): ListHolds['after'] {
  if (cursor === undefined) return undefined;
  const [, gateway, id = ''] = /^([^/\0]+)\/([^\0]*)$/.exec(cursor) ?? [];
  if (gateway === undefined) throw cursorInvalid();
  return { gateway, id };
}

const releaseAnyHold = defineRoute({
  operationId: 'releaseAnyHold',
  summary: 'Release the unsettled amounts of any gateway’s hold',
  method: 'POST',
  path: '/api/v1/holds/{id}/release',
  callers: ['admin'],
  sample: { id: 'stuck' },
  repeat: 'safe',
  fencing: 'none',
  pathParameters: fields({ id: openHold.schema.id }),
  body: {
    struct: fields({ gateway: openHold.schema.gateway, reason }),
    example: { gateway: 'gw_01a22ef2-e460-7250-a267-f7d60864ae59', reason: 'the gateway crashed' },
  },
  answers: [{ status: 200, description: 'The items that were still open.', body: releasedHold }],
  problems: [budgets_awaited, budgetProblems.hold_unknown],
  handle: async (call, { ask }) => {
    const key = { gateway: call.body.gateway, id: call.path.id };
    const items = await ask(budgets).heldItems(key);
    const request = { ...asAdmin(call), ...key, items, reason: call.body.reason };
    return { status: 200, info: { released: await ask(budgets).releaseAsAdmin(request) } };
  },
});

const purgeBudget = defineRoute({
  operationId: 'purgeBudget',
  summary: 'Delete idle counters of a `total` budget, even one that the policy no longer has',
  method: 'POST',
  path: '/api/v1/budgets/{name}/purge',
  callers: ['admin'],
  sample: { name: 'spend' },
  repeat: 'slow',
  fencing: 'grant',
  pathParameters: fields({ name: budget.schema.name }),
  body: {
    struct: fields({
      idleDays: integerBetween(
        0,
        RETAIN_DAYS_MAX,
        'Only counters that have not been used for this many days. 0 selects all.',
      ),
      reason,
      cursor: pages.query.cursor,
    }),
    example: { idleDays: 30, reason: 'finished runs' },
  },
  answers: [
    {
      status: 200,
      description: `The result for up to ${PURGE_PAGE} subjects. Send \`next\` as \`cursor\`.`,
      body: purgedCounters,
    },
  ],
  problems: [budgets_awaited],
  handle: async (call, { ask }) => {
    const { idleDays, reason } = call.body;
    const budget = call.path.name;
    const { after = '' } = pages.parse(call.body);
    if (after.includes('\0')) throw cursorInvalid();
    const subjects = await ask(budgets).subjectNames({ budget, after, limit: PURGE_PAGE });
    const request = { ...asAdmin(call), budget, subjects, idleDays, reason };
    const { last, ...counts } = await ask(budgets).purge(request);
    const isFull = counts.purged + counts.kept === PURGE_PAGE;
    return { status: 200, info: { ...counts, next: pages.nextOf(isFull ? last : undefined) } };
  },
});

export const budgetCleanupRoutes = [listHolds, releaseAnyHold, purgeBudget];
