/**
 * The administrators’ routes that show a budget’s usage. For one subject (a user, team or key that
 * the budget counts separately), they also set another limit and correct the usage.
 */
import { array, nullable, optional, type Struct } from 'superstruct';
import { HttpProblem } from '#http/problems/problem-details.js';
import { BY_KEY, cursorInvalid, paging } from '#http/routes/paging.js';
import { asAdmin, defineRoute } from '#http/routes/route.js';
import { infoOf, type ResponseInfo } from '#http/schema/info.js';
import { fields, instant, integerBetween, name, nameWithText, word } from '#http/schema/schema.js';
import { fieldProblem } from '#http/schema/validation.js';
import type { Ask } from '#runtime/actors/contract.js';
import { DAY_MS } from '#runtime/time/units.js';
import {
  type BudgetSubject,
  budgets,
  HISTORY_DAYS,
  type LimitWriter,
  type RankSubjects,
  type SubjectInfo,
} from '../contract.js';
import { budgetProblems } from '../problems.js';
import {
  AMOUNT_MAX,
  adjustedUsage,
  budget,
  budgetHistory,
  budgetList,
  date,
  explainedSubject,
} from '../schemas.js';
import { budgetsFile } from '../settings.js';

const pages = paging('Subjects', BY_KEY);
const { budgets_awaited } = budgetProblems;
type Explained = typeof explainedSubject.schema;
const explainedShape = Object.fromEntries(
  Object.entries(explainedSubject.schema).map(([field, one]) => [
    field,
    optional(one as unknown as Struct<unknown, unknown>),
  ]),
) as {
  [Field in keyof Explained]: Struct<
    Explained[Field]['TYPE'] | undefined,
    Explained[Field]['schema']
  >;
};
const byName = fields({ name: budget.schema.name });
const bySubject = fields({ ...byName.schema, subject: explainedSubject.schema.subject });
const reason = name('Human-readable reason.');

const listBudgets = defineRoute({
  operationId: 'listBudgets',
  summary: 'List the budgets of the active policy',
  method: 'GET',
  path: '/api/v1/budgets',
  callers: ['viewer'],
  answers: [
    {
      status: 200,
      description: 'The budgets defined in `budgets.yaml`.',
      body: budgetList,
    },
  ],
  problems: [budgets_awaited],
  caching: 'entity-tag',
  handle: async (_, { ask }) => ({
    status: 200,
    info: { items: await ask(budgets).list() },
  }),
});

const getBudget = defineRoute({
  operationId: 'getBudget',
  summary: 'List a budget’s usage per subject, or explain one subject with `explain`',
  method: 'GET',
  path: '/api/v1/budgets/{name}',
  callers: ['viewer'],
  sample: { name: 'spend' },
  pathParameters: byName,
  query: fields({
    explain: optional(nameWithText('The subject to explain.')),
    sort: optional(word(['name', 'used'], 'By name (default), or highest usage first.')),
    ...pages.query,
  }),
  answers: [
    {
      status: 200,
      description: 'The budget, with a page of subjects or with the explained subject.',
      body: fields({
        budget,
        ...explainedShape,
        items: optional(array(explainedSubject)),
        ...pages.next,
      }),
    },
  ],
  problems: [budgets_awaited, budgetProblems.budget_unknown],
  caching: 'entity-tag',
  handle: async (call, { ask }) => {
    const { explain } = call.query;
    const { name } = call.path;
    const budget = (await ask(budgets).list()).find((one) => one.name === name);
    if (budget === undefined) throw new HttpProblem(budgetProblems.budget_unknown);
    if (explain !== undefined) {
      const subject = await ask(budgets).explain({ budget: name, subject: explain });
      return { status: 200, info: { budget, ...subjectInfo(subject) } };
    }
    const { limit, after = '' } = pages.parse(call.query);
    if (call.query.sort === 'used') {
      const request = { budget: name, after: parseRankCursor(after), limit: limit + 1 };
      const ranked = await ask(budgets).ranked(request);
      const { items, next } = pages.pageOf(
        ranked,
        limit,
        (one) => `${one.rankedAs} ${one.subject}`,
      );
      return { status: 200, info: { budget, items: items.map(subjectInfo), next } };
    }
    const found = await ask(budgets).subjects({ budget: name, after, limit: limit + 1 });
    const { items, next } = pages.pageOf(found, limit, ({ subject }) => subject);
    return { status: 200, info: { budget, items: items.map(subjectInfo), next } };
  },
});

/** Parses the cursor of a ranking: the usage and the name of the previous page's last subject. */
function parseRankCursor(after: string): RankSubjects['after'] {
  if (after === '') return undefined;
  const [, used, subject] = /^(\d{1,16}) (.+)$/.exec(after) ?? [];
  if (subject === undefined) throw cursorInvalid();
  return { used: Number(used), subject };
}

const getBudgetHistory = defineRoute({
  operationId: 'getBudgetHistory',
  summary: 'Get a budget’s daily totals, for one subject or for all',
  method: 'GET',
  path: '/api/v1/budgets/{name}/history',
  callers: ['viewer'],
  sample: { name: 'spend' },
  pathParameters: byName,
  query: fields({
    subject: optional(nameWithText('The subject. If omitted, all subjects are added up.')),
    from: optional(date('The first day. By default, the range has 30 days.')),
    to: optional(date('The last day. Default: today.')),
  }),
  answers: [{ status: 200, description: 'One entry per day, oldest first.', body: budgetHistory }],
  problems: [budgets_awaited, budgetProblems.budget_unknown],
  caching: 'entity-tag',
  handle: async ({ path, query }, { ask }) => {
    const days = (dateMs('to', query.to) - dateMs('from', query.from)) / DAY_MS + 1;
    if (days < 1 || days > HISTORY_DAYS) {
      throw fieldProblem('query', '/to', `must end a range of 1 to ${HISTORY_DAYS} days`);
    }
    return { status: 200, info: await ask(budgets).history({ budget: path.name, ...query }) };
  },
});

/**
 * Returns a date’s time, or NaN if the date is absent. Throws for one that the calendar lacks, such
 * as February 30.
 */
function dateMs(field: string, text: string | undefined): number {
  if (text === undefined) return Number.NaN;
  const ms = Date.parse(text);
  if (!Number.isNaN(ms) && new Date(ms).toISOString().startsWith(text)) return ms;
  throw fieldProblem('query', `/${field}`, 'must be a date that exists');
}

const limitBody = fields({
  period: optional(nullable(name('The period that the limit was set for. Default: the budget’s.'))),
  limit: integerBetween(0, AMOUNT_MAX, 'In the budget’s unit.'),
  until: optional(
    instant('When the override expires. If omitted, it applies until it is removed.'),
  ),
  reason,
});

type FindWriter = (ask: Ask, subject: string) => LimitWriter;

/**
 * Notes the amounts of `budgets.yaml` now, instead of in the background. Until they are noted, a
 * crash or another edit would make a lowered limit look newer than an override that follows it.
 */
async function noteLoadedAmounts(ask: Ask): Promise<void> {
  const lowered = await ask(budgets).unnotedAmounts();
  if (lowered !== null) await ask(budgets).noteAmountPeriods(lowered);
}

const setBudgetLimit = (writerOf: FindWriter) =>
  defineRoute({
    operationId: 'setBudgetLimit',
    summary: 'Override a subject’s limit (idempotent)',
    method: 'PUT',
    path: '/api/v1/budgets/{name}/limits/{subject}',
    callers: ['admin'],
    sample: { name: 'spend', subject: 'ann' },
    repeat: 'safe',
    fencing: 'mixed',
    versionedAs: 'limit',
    pathParameters: bySubject,
    body: {
      struct: limitBody,
      example: { limit: 100_000_000, reason: 'a demo' },
    },
    answers: [
      {
        status: 200,
        description: 'The subject’s status with the override.',
        body: explainedSubject,
      },
    ],
    problems: [budgetProblems.budget_unknown, budgetProblems.limit_already_expired],
    handle: async (call, { ask, settings }) => {
      const set = { ...asAdmin(call), ...subjectIn(call.path), ...infoOf(limitBody)(call.body) };
      if (settings.of(budgetsFile).get(set.budget)?.per === 'team') {
        // A failure is ignored, because a limit must get through an overload that rejects reads.
        await noteLoadedAmounts(ask).catch(() => undefined);
      }
      return { status: 200, info: subjectInfo(await writerOf(ask, set.subject).setLimit(set)) };
    },
  });

const removeBudgetLimit = (writerOf: FindWriter) =>
  defineRoute({
    operationId: 'removeBudgetLimit',
    summary: 'Remove all limit overrides of a subject, even in a budget that is gone',
    method: 'DELETE',
    path: '/api/v1/budgets/{name}/limits/{subject}',
    callers: ['admin'],
    sample: { name: 'spend', subject: 'ann' },
    repeat: 'safe',
    fencing: 'mixed',
    versionedAs: 'limit',
    pathParameters: bySubject,
    answers: [
      {
        status: 200,
        description:
          'The subject’s status under the default limit, or an API key’s own. All amounts are 0 ' +
          'if the policy no longer has the budget.',
        body: explainedSubject,
      },
    ],
    problems: [budgets_awaited, budgetProblems.budget_unknown],
    handle: async (call, { ask }) => ({
      status: 200,
      info: subjectInfo(
        await writerOf(ask, call.path.subject).removeLimit({
          ...asAdmin(call),
          ...subjectIn(call.path),
        }),
      ),
    }),
  });

const adjustBudget = defineRoute({
  operationId: 'adjustBudget',
  summary: 'Adjust a subject’s usage',
  method: 'POST',
  path: '/api/v1/budgets/{name}/adjust',
  callers: ['admin'],
  sample: { name: 'spend' },
  repeat: 'safe',
  fencing: 'none',
  pathParameters: byName,
  body: {
    struct: fields({
      subject: explainedSubject.schema.subject,
      amount: integerBetween(
        -AMOUNT_MAX,
        AMOUNT_MAX,
        'Amount to add. A negative amount reduces usage.',
      ),
      reason,
    }),
    example: { subject: 'ann', amount: -5_000, reason: 'a refund' },
  },
  answers: [
    {
      status: 200,
      description:
        'The applied adjustment. It is smaller than requested if usage would go below zero.',
      body: adjustedUsage,
    },
  ],
  problems: [budgets_awaited, budgetProblems.budget_unknown],
  handle: async (call, { ask }) => {
    const { subject, amount, reason } = call.body;
    const adjusted = { ...asAdmin(call), budget: call.path.name, subject, amount, reason };
    return { status: 200, info: await ask(budgets).adjust(adjusted) };
  },
});

function subjectIn({ name, subject }: Readonly<Record<'name' | 'subject', string>>): BudgetSubject {
  return { budget: name, subject };
}

function subjectInfo({ own, ...info }: SubjectInfo): ResponseInfo<typeof explainedSubject> {
  return { ...info, remaining: Math.max(0, info.limit - info.used), ownLimit: own };
}

export const budgetLimitRoutes = (writerOf: FindWriter) => [
  listBudgets,
  getBudget,
  getBudgetHistory,
  setBudgetLimit(writerOf),
  removeBudgetLimit(writerOf),
  adjustBudget,
];
