import { administrator, defineRoute } from '#http/routes/route.js';
import { fields } from '#http/schema/schema.js';
import { leader } from './contract.js';
import { leaderProblems } from './problems.js';
import { endingTerm, leaseList, leaseName, termList } from './schemas.js';

const byLease = fields({ lease: leaseName });

const listLeases = defineRoute({
  operationId: 'listLeases',
  summary: 'List leases and their holders',
  method: 'GET',
  path: '/api/v1/leases',
  callers: ['viewer'],
  worksWithoutPolicy: true,
  answers: [
    {
      status: 200,
      description: 'The leases, sorted by name.',
      body: leaseList,
    },
  ],
  handle: async (_call, { ask }) => ({ status: 200, info: { items: await ask(leader).leases() } }),
});

const listTerms = defineRoute({
  operationId: 'listTerms',
  summary: 'List a lease’s past holders, newest term first',
  method: 'GET',
  path: '/api/v1/leases/{lease}/terms',
  callers: ['viewer'],
  worksWithoutPolicy: true,
  sample: { lease: 'controller' },
  pathParameters: byLease,
  answers: [
    {
      status: 200,
      description: 'The 50 most recent terms.',
      body: termList,
    },
  ],
  problems: [leaderProblems.lease_unknown],
  handle: async (call, { ask }) => ({
    status: 200,
    info: { items: await ask(leader).terms(call.path.lease) },
  }),
});

const stepDown = defineRoute({
  operationId: 'stepDown',
  summary: 'Ask a lease holder to step down so that another replica, if any, takes over',
  method: 'POST',
  path: '/api/v1/leases/{lease}/step-down',
  callers: ['admin'],
  fencing: 'none',
  worksWithoutPolicy: true,
  sample: { lease: 'controller' },
  pathParameters: byLease,
  answers: [
    {
      status: 200,
      description: 'The term whose holder was asked to step down.',
      body: endingTerm,
    },
  ],
  problems: [leaderProblems.lease_unknown, leaderProblems.lease_not_held],
  handle: async (call, { ask }) => ({
    status: 200,
    info: await ask(leader).stepDown({ lease: call.path.lease, by: administrator(call.caller) }),
  }),
});

export const leaseRoutes = [listLeases, listTerms, stepDown];
