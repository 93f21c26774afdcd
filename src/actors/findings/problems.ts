import { problems } from '#runtime/problem.js';

export const findingProblems = problems({
  finding_not_found: {
    status: 404,
    title: 'No such open finding',
    meaning: 'No open finding of a secret has this ID, or it belongs to another user.',
    usualCause: 'It has been closed already. `halo finding` lists the open ones.',
  },
});
