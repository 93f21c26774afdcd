import { REPORTERS } from '../../../client/assignment.js';
import { defineRoute, type Route } from '../../../http/routes/route.js';
import {
  count,
  fields,
  integerBetween,
  jsonObject,
  name,
  textLike,
  yesOrNo,
} from '../../../http/schema/schema.js';
import { fieldProblem } from '../../../http/schema/validation.js';
import { budgetProblems } from '../../spending/budgets/problems.js';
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

export const reportRoutes: readonly Route[] = [putReport];
