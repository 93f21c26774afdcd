import { problems } from '#runtime/problem.js';

export const findingProblems = problems({
  finding_not_found: {
    status: 404,
    title: 'No finding allows this change',
    meaning: 'No finding with this ID allows the change, or the finding belongs to another user.',
    usualCause:
      'It has been closed already, or it is only hidden. `halo finding` lists the open ones.',
  },
  finding_not_markable: {
    status: 409,
    title: 'The value cannot be marked yet',
    meaning: 'Halos has no fingerprint of this value, so gateways could not recognize it.',
    usualCause:
      'It was last reported before an upgrade or a key rotation. Have the agent read it again.',
  },
  harmless_values_full: {
    status: 409,
    title: 'Too many harmless values',
    meaning: 'At most 200 values from one user’s calls can be marked as harmless.',
    usualCause: '`halo finding list --harmless` lists them, and `halo finding unmark` removes one.',
  },
});
