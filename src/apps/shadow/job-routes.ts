/**
 * The HTTP API of `halo-shadow`: job submission for gateways, and aggregate results. The job token
 * grants both, but no access to the content of requests or responses.
 *
 * A job is a production request with its response. The worker replays it on candidate models, and
 * stores each result together with production's as a pair.
 */
import { array, enums, nullable, optional, unknown } from 'superstruct';
import { budgetProblems } from '#actors/budgets/problems.js';
import { NOT_TAKEN, shadowBudget } from '#actors/shadow-budget/contract.js';
import { HttpProblem } from '#http/problems/problem-details.js';
import { httpProblems } from '#http/problems/problems.js';
import { defineRoute, type OperationsOf } from '#http/routes/route.js';
import { asGiven, count, fields, integerBetween, jsonObject, name } from '#http/schema/schema.js';
import { DAY_MS } from '#runtime/time/units.js';
import { Comparison } from './comparison.js';
import type { Killed } from './killed.js';
import { storedPairs } from './stored-pairs.js';
import type { Worker } from './worker.js';

/** Fits the longest request that models accept, plus its response. */
const JOB_BYTES_MAX = 4 * 1024 * 1024;

const jobPair = fields({
  candidate: name('The candidate name.'),
  pair: optional(name('The ID of the resulting pair.')),
  reserved: optional(count('The reserved maximum cost, in microusd.')),
  reason: optional(enums([...NOT_TAKEN])),
});

export function jobRoutes(worker: Pick<Worker, 'take'>, killed: Pick<Killed, 'isKnown'>) {
  const pairs = fields({ pairs: array(jobPair) });
  return [
    defineRoute({
      operationId: 'shadowJob',
      summary: 'Replay a production request on the candidates (idempotent by ID)',
      method: 'POST',
      path: '/api/v1/shadow-jobs',
      callers: ['admin'],
      fencing: 'none',
      isFrequent: true,
      body: {
        struct: fields({
          id: name('A unique ID for each request.'),
          request: jsonObject('The body of a chat completion request.'),
          production: fields({
            response: asGiven(unknown()),
            usage: optional(
              nullable(jsonObject('Token usage reported by the model, such as `prompt_tokens`.')),
            ),
            latencyMs: integerBetween(
              0,
              DAY_MS,
              'Time from the request to the end of the response.',
            ),
          }),
        }),
        example: {
          id: 'request-1',
          request: { messages: [{ role: 'user', content: 'Hello' }] },
          production: { response: 'Hello!', latencyMs: 700 },
        },
        bytesMax: JOB_BYTES_MAX,
      },
      answers: [
        { status: 202, description: 'At least one candidate will be called.', body: pairs },
        {
          status: 200,
          description: 'No candidate will be called; includes the reasons.',
          body: pairs,
        },
      ],
      problems: [httpProblems.not_ready, budgetProblems.store_full],
      handle: async ({ body }) => {
        if (!killed.isKnown) {
          throw new HttpProblem(httpProblems.not_ready, { reasons: [KILL_LIST_AWAITED] });
        }
        const pairs = await worker.take(body);
        return {
          status: pairs.some(({ pair }) => pair !== undefined) ? 202 : 200,
          body: { pairs },
        };
      },
    }),
    standingRoute,
    comparisonRoute,
  ];
}

const standingRoute = defineRoute({
  operationId: 'shadowBudget',
  summary: 'Get the status of the budget shared by all workers, in microusd',
  method: 'GET',
  path: '/api/v1/shadow-budget',
  callers: ['viewer'],
  answers: [
    {
      status: 200,
      description: 'The budget.',
      body: fields({
        scope: name('The worker’s `--budget-scope`.'),
        limit: count('The limit in this worker’s configuration.'),
        used: count('The total amount charged.'),
        held: count('The part that is not yet settled.'),
      }),
    },
  ],
  handle: async (_call, { ask }) => ({
    status: 200,
    body: await ask(shadowBudget).standing(undefined),
  }),
});

const comparisonRoute = defineRoute({
  operationId: 'shadowComparison',
  summary: 'Compare each candidate with production on the requests it received',
  method: 'GET',
  path: '/api/v1/shadow-comparison',
  callers: ['viewer'],
  answers: [
    {
      status: 200,
      description: 'The comparison for each candidate.',
      body: fields({ candidates: array(unknown()) }),
    },
  ],
  handle: async (_call, { ask }) => {
    const comparison = new Comparison();
    const list = ask(shadowBudget).pairs;
    for await (const found of storedPairs((after, limit) => list({ after, limit }))) {
      comparison.add(found);
    }
    return { status: 200, body: { candidates: comparison.result() } };
  },
});

export const KILL_LIST_AWAITED = 'the kill list is not loaded yet';

declare module '#client/api/operations.js' {
  interface Operations extends OperationsOf<ReturnType<typeof jobRoutes>[number]> {}
}
