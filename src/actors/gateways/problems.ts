import { problems } from '#runtime/problem.js';

export const gatewayProblems = problems({
  gateway_not_found: {
    status: 404,
    title: 'Gateway not found',
    detail: 'No gateway has this ID.',
    meaning: 'No gateway has this ID, or the gateway was removed.',
    usualCause: 'The ID was truncated when it was copied, or comes from another server.',
  },
  gateways_full: {
    status: 409,
    title: 'Too many gateways',
    meaning: 'The maximum number of gateways exists, so none was created. Remove some first.',
    usualCause: 'A deployment that creates a gateway on every start and never removes one.',
  },
});
