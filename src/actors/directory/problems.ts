import { problems } from '#runtime/problem.js';

export const directoryProblems = problems({
  user_inactive: {
    status: 403,
    title: 'User is deprovisioned',
    detail: 'The user is deprovisioned. Reinstate them first.',
    meaning: 'The user was deprovisioned, and nothing is issued to them until they are reinstated.',
    usualCause: 'The user left, or a script keeps enrolling their devices.',
  },
  user_not_in_directory: {
    status: 409,
    title: 'User is not provisioned',
    detail: 'Only users in the SCIM directory are allowed. Provision the user first.',
    meaning:
      'SCIM provisioning is required (`PUT /api/v1/directory`), and the user is not provisioned.',
    usualCause: 'The user is not assigned to Halos at the identity provider.',
  },
});
