/** The route that returns the files of a past policy, so that an auditor can explain a decision. */

import { HttpProblem } from '#http/problems/problem-details.js';
import { defineRoute } from '#http/routes/route.js';
import { fields, name } from '#http/schema/schema.js';
import { decisions } from './contract.js';
import { decisionProblems } from './problems.js';
import { policyFiles } from './schemas.js';

const getPolicy = defineRoute({
  operationId: 'getPolicy',
  summary: 'Get the files of an accepted policy by the digest in its decisions',
  method: 'GET',
  path: '/api/v1/policies/{digest}',
  callers: ['auditor'],
  worksWithoutPolicy: true,
  pathParameters: fields({ digest: name('SHA-256 of all its files, in hexadecimal.') }),
  answers: [
    {
      status: 200,
      description: 'The files as they were loaded.',
      body: policyFiles,
    },
  ],
  problems: [decisionProblems.policy_unknown],
  handle: async ({ path: { digest } }, { ask }) => {
    const files = await ask(decisions).policy(digest);
    if (files === null) throw new HttpProblem(decisionProblems.policy_unknown);
    return { status: 200, body: { digest, files } };
  },
});

export const policyRoutes = [getPolicy];
