/**
 * The routes through which gateways report how an experiment's or a rollout's candidate performs:
 * cumulative metrics per arm, and for which users it works or fails.
 */

import { REPORTERS } from '#client/releases/assignment.js';
import { GAP_KINDS, GAPS_MAX, USER_GROUPS } from '#client/releases/run-observations.js';
import { defineRoute } from '#http/routes/route.js';
import {
  count,
  fields,
  integerBetween,
  jsonObject,
  listOf,
  name,
  textLike,
  word,
  yesOrNo,
} from '#http/schema/schema.js';
import { fieldProblem } from '#http/schema/validation.js';
import { budgetProblems } from '../budgets/problems.js';
import { type ReportedArm, reports } from './contract.js';
import { reportProblems } from './problems.js';

/** These bounds keep totals over 10,000 rows precise enough, and their squares finite. */
const COUNT_MAX = 1e11;
const SUM_MAX = 1e18;

const arm = fields({
  count: integerBetween(0, COUNT_MAX, 'Requests since the instance started.'),
  sums: jsonObject('The sum of each metric over those requests, by name.'),
});

function checked(
  label: string,
  given: { count: number; sums: Record<string, unknown> },
): ReportedArm {
  const limit = given.count === 0 ? 0 : SUM_MAX;
  if (Object.values(given.sums).every((sum) => typeof sum === 'number' && Math.abs(sum) <= limit)) {
    return given as ReportedArm;
  }
  const expected = 'must be numbers from -1e18 to 1e18, and 0 if the count is 0';
  throw fieldProblem('body', `/arms/${label}/sums`, expected);
}

const putReport = defineRoute({
  operationId: 'putReport',
  summary: 'Report cumulative outcomes for one reporter of a run; the highest sequence counts',
  method: 'PUT',
  path: '/api/v1/reports/{run}/{reporter}',
  // One forged count could force or block a rollback, so devices cannot report.
  callers: ['gateway'],
  sample: { reporter: '7' },
  repeat: 'safe',
  fencing: 'none',
  verifiesGatewayToken: true,
  isFrequent: true,
  pathParameters: fields({
    run: name('The run ID.'),
    reporter: textLike(
      /^([1-5]?\d|6[0-3])$/,
      `an integer from 0 to ${REPORTERS - 1}`,
      'The reporter of the units.',
    ),
  }),
  body: {
    struct: fields({
      instance: name('A new ID each time the process starts counting from zero.'),
      sequence: count('Increases with each report of this instance.'),
      arms: fields({ current: arm, candidate: arm }),
    }),
    example: {
      instance: 'process-1',
      sequence: 1,
      arms: {
        current: { count: 90, sums: { errors: 1 } },
        candidate: { count: 10, sums: { errors: 0 } },
      },
    },
  },
  answers: [
    {
      status: 200,
      description: 'The report or a newer one is stored.',
      body: fields({
        applied: yesOrNo('False if the same or a higher sequence was already stored.'),
      }),
    },
  ],
  problems: [...Object.values(reportProblems), budgetProblems.store_full],
  handle: async ({ caller, path, body: { instance, sequence, arms } }, { ask }) => {
    if (caller.kind !== 'gateway') throw new Error('the route accepts callers other than gateways');
    const applied = await ask(reports).put({
      gateway: caller.id,
      gatewayToken: caller.tokenDigest,
      run: path.run,
      reporter: Number(path.reporter),
      instance,
      sequence,
      current: checked('current', arms.current),
      candidate: checked('candidate', arms.candidate),
    });
    return { status: 200, body: { applied } };
  },
});

const user = integerBetween(0, USER_GROUPS - 1, 'A hash of the user, the same on every gateway.');
const failures = fields({
  user,
  calls: integerBetween(
    1,
    COUNT_MAX,
    'Candidate calls that failed while the current value worked.',
  ),
});
const gap = fields({
  kind: word(GAP_KINDS, 'A value that cannot be served, or a metric that is not measured.'),
  name: name('The value or metric.'),
});

const addObservations = defineRoute({
  operationId: 'addRunObservations',
  summary: 'Report for which users a candidate works or fails, and what a gateway lacks',
  method: 'POST',
  path: '/api/v1/runs/{run}/observations',
  callers: ['gateway'],
  repeat: 'safe',
  fencing: 'none',
  verifiesGatewayToken: true,
  isFrequent: true,
  pathParameters: fields({ run: name('The run ID.') }),
  body: {
    struct: fields({
      id: textLike(/^[\w-]{1,64}$/, 'up to 64 letters, digits, _ or -', 'The same for a repeat.'),
      worked: listOf(user, 0, USER_GROUPS),
      failed: listOf(failures, 0, USER_GROUPS),
      gaps: listOf(gap, 0, GAPS_MAX),
    }),
    example: { id: 'report-1', worked: [7], failed: [{ user: 512, calls: 3 }], gaps: [] },
  },
  answers: [
    {
      status: 200,
      description: 'The observations are stored.',
      body: fields({ applied: yesOrNo('False if this ID was already stored.') }),
    },
  ],
  problems: [reportProblems.run_over, budgetProblems.store_full],
  handle: async ({ caller, path, body }, { ask }) => {
    if (caller.kind !== 'gateway') throw new Error('the route accepts callers other than gateways');
    const from = { gateway: caller.id, gatewayToken: caller.tokenDigest };
    const applied = await ask(reports).observe({ ...body, ...from, run: path.run });
    return { status: 200, body: { applied } };
  },
});

export const reportRoutes = [putReport, addObservations];
